import { TepuiError, formatSize } from '../../base/primitives/index.js';
import { receivePath, sendPath, type DirectoryListing, type Transfer } from '../../protocol/files/index.js';
import { SOFTWARE_CHECKSUM } from '../../protocol/wire/index.js';
import {
  checkAddresses,
  systemPorts,
  type ClientPorts,
  type ConnectionOptions,
} from '../connection/connection.js';
import { Endpoints } from '../connection/endpoints.js';
import { MasterRequests } from '../connection/requests.js';
import type { DownloadOptions, FileReference, UploadOptions } from './types.js';
import { Semaphore } from '../../base/tools/index.js';

/** How long one master has for a part. It doubles after each timeout, so a slow link still works. */
const ATTEMPT_MS = 15_000;
/** Further transfers wait, so that thousands of them do not use up the process's memory or file descriptors. */
const TRANSFERS_AT_ONCE = 16;
const LINE = { afterMs: 1000, everyMs: 200, erase: '\r\u001b[K' } as const;

/** Uploads and downloads on a connection of their own, so that they never delay a session's keep-alives. */
export class FileClient {
  private readonly ports: ClientPorts;
  private readonly endpoints: Endpoints;
  private readonly requests: MasterRequests;
  private readonly slots: Semaphore = new Semaphore(TRANSFERS_AT_ONCE);

  constructor(options: ConnectionOptions, ports: ClientPorts = systemPorts(options)) {
    checkAddresses(options.addresses);
    this.ports = ports;
    this.endpoints = new Endpoints(options.addresses, ports.dial, ports.world);
    this.requests = new MasterRequests(this.endpoints, ports.world, ATTEMPT_MS, { sharesProbes: true });
  }

  /** `onListed` is called before a directory's files are read. */
  upload(
    path: string,
    options: UploadOptions & { readonly onListed?: (listing: DirectoryListing) => void } = {},
  ): Promise<FileReference> {
    return this.transfer('uploading', path, options, (transfer) =>
      sendPath(transfer, path, {
        ignoring: true,
        gitIgnored: options.gitIgnored,
        onListed: options.onListed,
      }),
    );
  }

  async download(reference: FileReference, path: string, options: DownloadOptions = {}): Promise<void> {
    const { sha256 = '', size = -1 } = (reference as Partial<FileReference> | undefined) ?? {};
    if (!SOFTWARE_CHECKSUM.test(sha256) || !Number.isSafeInteger(size) || size < 0)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        "the first argument of `download` must be a reference, from `upload` or from a result's `outputs`",
      );
    await this.transfer('downloading', path, options, (transfer) =>
      receivePath(transfer, reference, path, options),
    );
  }

  close(): void {
    this.requests.close();
    this.endpoints.close();
  }

  private async transfer<T>(
    verb: string,
    path: string,
    { signal, onProgress }: DownloadOptions,
    work: (transfer: Transfer) => Promise<T>,
  ): Promise<T> {
    if (typeof path !== 'string') throw new TepuiError('INVALID_ARGUMENT', 'the path must be a string');
    const { clock } = this.ports.world;
    let [drawAtMs, isDrawn] = [clock.monotonicMs() + LINE.afterMs, false];
    const draw = (doneBytes: number, totalBytes: number): void => {
      if (!process.stderr.isTTY || clock.monotonicMs() < drawAtMs) return;
      [drawAtMs, isDrawn] = [clock.monotonicMs() + LINE.everyMs, true];
      const line = `${verb} ${formatSize(doneBytes)} of ${formatSize(totalBytes)}: ${JSON.stringify(path)}`;
      process.stderr.write(LINE.erase + line.slice(0, (process.stderr.columns || 80) - 1));
    };
    try {
      return await this.slots.run(() =>
        work({
          call: (method, request, timeoutMs) =>
            this.requests.send(method, request, true, timeoutMs, ATTEMPT_MS),
          signal,
          onProgress: onProgress ? (doneBytes, totalBytes) => onProgress({ doneBytes, totalBytes }) : draw,
        }),
      );
    } finally {
      if (isDrawn) process.stderr.write(LINE.erase);
    }
  }
}
