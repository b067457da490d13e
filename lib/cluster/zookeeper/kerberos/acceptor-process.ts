import { fork, spawnSync, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { TepuiError } from '../../../base/primitives/index.js';
import type { AcceptorReply, AcceptorRequest, KerberosSettings } from './messages.js';

const MAIN = fileURLToPath(new URL('./acceptor-main.js', import.meta.url));
/** A small young generation keeps the process small. */
const NODE_FLAGS = ['--max-semi-space-size=1'];
const CHECK_MS = 60_000;

export interface AcceptorLimits {
  readonly waitingRequests: number;
  /** For one request, with the start of the process. */
  readonly requestMs: number;
  /** The pause after a failure of the process, so that clients cannot make the master start processes in a loop. */
  readonly restartMs: number;
}

const LIMITS: AcceptorLimits = { waitingRequests: 1_024, requestMs: 10_000, restartMs: 1_000 };

interface QueuedRequest {
  readonly request: AcceptorRequest;
  readonly isGone: () => boolean;
  readonly done: (reply: AcceptorReply) => void;
}

type State =
  | { readonly kind: 'stopped' }
  | { readonly kind: 'pausing'; readonly timer: NodeJS.Timeout }
  | { readonly kind: 'idle'; readonly child: ChildProcess }
  | {
      readonly kind: 'busy';
      readonly child: ChildProcess;
      readonly timer: NodeJS.Timeout;
      readonly done: QueuedRequest['done'];
    };

/** Throws CONFIG if the host lacks the library, the keytab lacks the service's key, or a rule is not valid. */
export function checkKerberos(settings: KerberosSettings): void {
  const { status, signal, error, stdout, stderr } = spawnSync(
    process.execPath,
    [MAIN, JSON.stringify(settings)],
    { encoding: 'utf8', timeout: CHECK_MS, killSignal: 'SIGKILL' },
  );
  if (status === 0) return;
  const crash = `zookeeper.kerberos: the check of ${settings.keytab} failed: ${error?.message ?? signal ?? stderr}`;
  throw new TepuiError('CONFIG', stdout || crash);
}

/**
 * Runs the Kerberos library in a child process, one request at a time. A thread would not do: a crash of the library
 * would end the master, and a blocked call could not be stopped. The process starts with the first request.
 */
export class AcceptorProcess {
  private readonly args: readonly string[];
  private readonly limits: AcceptorLimits;
  private readonly queue: QueuedRequest[] = [];
  private state: State = { kind: 'stopped' };

  constructor(settings: KerberosSettings, replayCache: string, limits: Partial<AcceptorLimits> = {}) {
    this.args = [JSON.stringify(settings), replayCache];
    this.limits = { ...LIMITS, ...limits };
  }

  /** Calls `done` in a later turn. A request whose client `isGone` before its turn is dropped without a call. */
  ask(request: AcceptorRequest, isGone: () => boolean, done: (reply: AcceptorReply) => void): void {
    const { waitingRequests } = this.limits;
    if (this.queue.length >= waitingRequests) {
      const reason = `${waitingRequests} other logins are waiting`;
      return void setImmediate(done, { kind: 'unavailable', reason });
    }
    this.queue.push({ request, isGone, done });
    this.advance();
  }

  /** Ends the process, and drops all requests. */
  stop(): void {
    this.queue.length = 0;
    this.leaveState({ kind: 'stopped' });
  }

  private advance(): void {
    const { state, queue } = this;
    if (state.kind === 'busy' || state.kind === 'pausing') return;
    while (queue[0]?.isGone() === true) queue.shift();
    const next = queue.shift();
    if (next === undefined) return;
    const { requestMs } = this.limits;
    try {
      const child = state.kind === 'idle' ? state.child : this.start();
      const timer = setTimeout(() => this.fail(`did not answer within ${requestMs / 1000} s`), requestMs);
      this.state = { kind: 'busy', child, timer, done: next.done };
      // A process that could not be started has no channel, and reports an error by itself.
      if (child.connected) child.send(next.request);
    } catch (error) {
      this.pause();
      setImmediate(next.done, unavailable(`could not be started: ${(error as Error).message}`));
    }
  }

  private start(): ChildProcess {
    const child = fork(MAIN, this.args, {
      execArgv: NODE_FLAGS,
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    const isCurrent = (): boolean => 'child' in this.state && this.state.child === child;
    child.on('message', (reply: AcceptorReply) => isCurrent() && this.receive(reply));
    child.on('error', (error) => isCurrent() && this.fail(`failed: ${error.message}`));
    child.on('exit', (code, signal) => isCurrent() && this.fail(`ended with ${signal ?? `status ${code}`}`));
    return child;
  }

  private receive(reply: AcceptorReply): void {
    const { state } = this;
    if (state.kind !== 'busy') return;
    clearTimeout(state.timer);
    this.state = { kind: 'idle', child: state.child };
    this.advance();
    state.done(reply);
  }

  private fail(what: string): void {
    const { state } = this;
    this.pause();
    if (state.kind === 'busy') state.done(unavailable(what));
  }

  private pause(): void {
    const timer = setTimeout(() => {
      this.state = { kind: 'stopped' };
      this.advance();
    }, this.limits.restartMs);
    this.leaveState({ kind: 'pausing', timer });
  }

  private leaveState(next: State): void {
    const { state } = this;
    this.state = next;
    if ('timer' in state) clearTimeout(state.timer);
    if ('child' in state) state.child.kill('SIGKILL');
  }
}

function unavailable(what: string): AcceptorReply {
  return { kind: 'unavailable', reason: `the Kerberos process ${what}` };
}
