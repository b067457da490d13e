import type { Given, Unary, api } from '../wire/index.js';

export const FILE_PART_BYTES: number = 1 << 20;
/** A call outlasts an election, and a master's check of a whole file. */
export const FILE_CALL_MS = 120_000;

/** Makes one call, and repeats it at another master if the first fails. */
export type FileCall = <Request, Reply>(
  method: Unary<Request, Reply>,
  request: Given<Request>,
  timeoutMs: number,
) => Promise<Reply>;

export interface Transfer {
  readonly call: FileCall;
  /** Only agents set it. */
  readonly attempt?: api.FileAttempt | undefined;
  /** Ends the transfer before its next part. */
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}
