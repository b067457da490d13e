import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { demoteIfLong, hasRaisedSession } from '../../../../base/tools/index.js';
import type { Reserve } from './space.js';

/** A request to the copier process: `open` begins a volume's copy, `pass` copies its changes, `build` finishes the tree. */
export type CopyRequest = { readonly directory: string } & (
  | { readonly verb: 'open'; readonly pool: string; readonly reserve: Reserve }
  | { readonly verb: 'pass'; readonly quietSinceMs?: number }
  | { readonly verb: 'build'; readonly target: string }
);

export type CopyReply = { readonly changed: string | null } | { readonly obstacle: string };

const DIED =
  'the process that makes the staging copy has died, perhaps for lack of memory. Keep the volume on btrfs, or set `backup.dump`';

/** Sends requests, one at a time, to the process that makes staging copies (`main.ts`). The first request starts it. */
export class Copier {
  private readonly signal: AbortSignal;
  private child: ChildProcess | undefined;
  private closed: Promise<void> = Promise.resolve();

  constructor(signal: AbortSignal) {
    this.signal = signal;
  }

  async ask(request: CopyRequest): Promise<CopyReply> {
    const { signal } = this;
    signal.throwIfAborted();
    const child = (this.child ??= this.start());
    child.send(request, () => {});
    return Promise.race([
      once(child, 'message', { signal }).then(([reply]) => reply as CopyReply),
      this.closed.then(() => ({ obstacle: DIED })),
    ]);
  }

  close(): Promise<void> {
    this.child?.kill('SIGKILL');
    return this.closed;
  }

  private start(): ChildProcess {
    const child = fork(new URL('./main.js', import.meta.url), {
      env: {},
      execArgv: [],
      stdio: 'ignore',
      detached: hasRaisedSession(),
    });
    demoteIfLong(child);
    this.closed = new Promise((resolve) => child.on('error', () => resolve()).on('exit', () => resolve()));
    return child;
  }
}
