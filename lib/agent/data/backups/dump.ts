import { Readable } from 'node:stream';
import type { TimerHandle, Timers } from '../../../base/primitives/index.js';
import type { NestedProcess } from '../../tasks/nested/process.js';

const SILENT_MINUTES = 30;
const QUOTED_CHARS = 300;

/** Returns the standard output of a dump command. The stream fails unless the command prints something and exits with 0. */
export function dumpOutput(command: NestedProcess, timers: Timers): Readable {
  return Readable.from(readOutput(command, timers), { objectMode: false });
}

async function* readOutput(command: NestedProcess, timers: Timers): AsyncGenerator<Uint8Array> {
  let [position, bytes, stderr] = [0, 0, ''];
  const failure = (what: string): Error => {
    const quote = stderr.replaceAll(/\p{Cc}+/gu, ' ').trim();
    return new Error(
      `the dump command ${what}${quote && ` (${quote})`}. Try \`backup.dump\` with \`tepui exec\``,
    );
  };
  const silence = new AbortController();
  const startTimer = (): TimerHandle => timers.after(SILENT_MINUTES * 60_000, () => silence.abort());
  let timer = startTimer();
  try {
    await command.write({ type: 'DATA', data: { type: 'STDIN' } }, silence.signal);
    for (;;) {
      const { chunks, wait_status: status, position: next } = await command.read(position, silence.signal);
      if (silence.signal.aborted) throw failure(`printed nothing for ${SILENT_MINUTES} minutes`);
      position = next;
      command.acknowledge(position);
      for (const { type, data = new Uint8Array(0) } of chunks) {
        if (type === 'STDERR') stderr = (stderr + Buffer.from(data).toString()).slice(-QUOTED_CHARS);
        if (type !== 'STDOUT') continue;
        // Stop the timer meanwhile: a wait for the repository must not count as the command's silence.
        timer.cancel();
        bytes += data.length;
        yield data;
        timer = startTimer();
      }
      if (status === undefined) continue;
      if (status !== 0)
        throw failure(status > 0xff ? `exited with ${status >> 8}` : `was ended by signal ${status}`);
      if (bytes === 0) throw failure('printed nothing to standard output');
      return;
    }
  } finally {
    timer.cancel();
  }
}
