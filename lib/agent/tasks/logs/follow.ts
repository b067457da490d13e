import { setTimeout as sleep } from 'node:timers/promises';
import type { agent } from '../../../protocol/wire/index.js';
import type { Sandbox } from '../../common/confined/index.js';
import { readOutput } from './output.js';

const POLL_MS = 200;

/**
 * Yields what a task writes to stdout and stderr from this call on. It ends when `isRunning` is false and all is read,
 * or when `signal` aborts.
 */
export function followOutput(
  sandbox: Sandbox,
  isRunning: () => boolean,
  signal: AbortSignal,
): AsyncIterable<Required<agent.ProcessIOData>> {
  const streams = (['STDOUT', 'STDERR'] as const).map((type) => {
    const stderr = type === 'STDERR';
    return { type, stderr, cursor: readOutput(sandbox, { stderr, cursor: '', tail_lines: 0 }).cursor };
  });
  async function* follow(): AsyncGenerator<Required<agent.ProcessIOData>> {
    while (!signal.aborted) {
      const ran = isRunning();
      let more = false;
      for (const stream of streams) {
        const piece = readOutput(sandbox, { stderr: stream.stderr, cursor: stream.cursor });
        stream.cursor = piece.cursor;
        more ||= piece.more;
        if (piece.data.length > 0) yield { type: stream.type, data: piece.data };
      }
      if (!ran && !more) return;
      await sleep(more ? 0 : POLL_MS);
    }
  }
  return follow();
}
