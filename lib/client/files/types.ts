/**
 * Names a file or directory in the masters' store, by its content. It is plain data, so it can be kept as JSON. It gives
 * no right: only a team that has uploaded or produced the content can use it.
 */
export interface FileReference {
  /** The SHA-256 of the stored bytes, in hexadecimal. */
  readonly sha256: string;
  /** The number of stored bytes. For a directory, that is the size of its archive. */
  readonly size: number;
  /** Whether it is a directory. */
  readonly directory: boolean;
  /** Whether it is a file with the executable bit. */
  readonly executable: boolean;
}

/** How far an upload or download is. */
export interface TransferProgress {
  /** The bytes that have arrived. */
  readonly doneBytes: number;
  /** The size of the file, or of the directory's archive. */
  readonly totalBytes: number;
}

/** The options of `upload`. */
export interface UploadOptions {
  /** Ends the transfer, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each MiB. By default, a transfer of more than a second shows a line if standard error is a terminal. */
  readonly onProgress?: ((progress: TransferProgress) => void) | undefined;
  /**
   * Whether to send or skip the files that Git ignores, other than `.env` and caches such as `node_modules`. By default
   * the upload rejects with INVALID_ARGUMENT and names them, unless `.tepuiignore` decides about each.
   */
  readonly gitIgnored?: 'send' | 'skip' | undefined;
}

/** The options of `download`. */
export interface DownloadOptions extends Omit<UploadOptions, 'gitIgnored'> {
  /** Whether a directory replaces one with other content, whose files are then deleted. Default: false. */
  readonly replace?: boolean | undefined;
}
