import { TepuiError, formatDuration, type TimerHandle } from '../../base/primitives/index.js';
import { operatorService, type api } from '../../protocol/wire/index.js';
import type { MasterConnection } from './master-connection.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** Receives the file that `Operator.saveSnapshot` downloads. */
export interface SnapshotSink {
  /** Called at the start of each attempt, with the master's address. Discard all bytes that were received before. */
  begin(address: string): void;
  /**
   * Called with the next bytes of the file. Store them before returning, because the next chunk is read only then.
   * Throwing aborts the transfer.
   */
  data(bytes: Uint8Array): void;
}

/**
 * How long a master may be silent before the transfer fails. It is long because the master waits for a state flush
 * before it sends the first chunk.
 */
const SILENCE_MS = 45_000;

/**
 * Downloads one snapshot from one master into `sink`. Rejects with the master's refusal, or with UNREACHABLE if the
 * transfer breaks off.
 */
export function receiveSnapshot(
  connection: MasterConnection,
  { timers }: SystemPorts,
  request: api.SaveSnapshotRequest,
  sink: SnapshotSink,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let silence: TimerHandle | null = null;
    const watch = (): void => {
      silence?.cancel();
      silence = timers.after(SILENCE_MS, () => {
        const reason = `silent for ${formatDuration(SILENCE_MS)}`;
        fail(new TepuiError('UNREACHABLE', `${connection.address}: ${reason}`, { fields: { reason } }));
      });
    };
    const stream = connection.open('generated', {
      message: (reply) => {
        const { data, last } = reply as api.SnapshotData;
        watch();
        try {
          sink.data(data);
        } catch (error) {
          return fail(error);
        }
        if (!last) return;
        silence?.cancel();
        stream.cancel();
        resolve();
      },
      drain: () => undefined,
      ended: (error) => fail(error),
    });
    const fail = (error: unknown): void => {
      silence?.cancel();
      stream.cancel();
      reject(error instanceof Error ? error : new Error(String(error)));
    };
    watch();
    stream.write({ method: operatorService.methods.saveSnapshot, request });
  });
}
