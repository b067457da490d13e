import { setTimeout as sleep } from 'node:timers/promises';
import { ORCHESTRATOR_ID, TepuiError } from '../../base/index.js';
import {
  agentReply,
  agentRequest,
  refusalOf,
  IMAGE_PROBE,
  NETWORK_PROBE,
  rewriteCall,
  volumeAnswer,
  volumeCall,
  type AgentReply,
  type AgentRequest,
  type ReadOutput,
  type RelayedCall,
  type TaskOutput,
  type TaskTarget,
  type api,
} from '../../wire/index.js';
import { exposeAgent } from '../host/metrics.js';
import { noSandbox } from '../logs/locator.js';
import { noOutput, readOutput } from '../logs/output.js';
import type { CallContext } from './context.js';
import { find } from './nested.js';
import { rowOf } from './table.js';

const LIMITS = {
  /** Being served, or with a reply that waits to be sent. */
  calls: 256,
  /** How long a call waits for output, an exit or room for input. */
  waitMs: 1000,
  pollMs: 50,
} as const;

const NO_REPLY: AgentReply = { response: null, output: null, session: null, busy: false };
const NO_BYTES = new Uint8Array(0);

/** Resolves when the reply has left, or is lost. */
export type SendReply = (reply: RelayedCall) => Promise<void>;

/** Serves the calls that one stream to a master brings. Replies go one at a time, so a status update waits behind one at most. */
export class RelayedCalls {
  private readonly context: CallContext;
  private readonly send: SendReply;
  private sending: Promise<void> = Promise.resolve();
  private open = 0;

  constructor(context: CallContext, send: SendReply) {
    this.context = context;
    this.send = send;
  }

  async serve(call: RelayedCall): Promise<void> {
    // Not even refusals can be sent: the caller's master gives up after its time limit.
    if (this.open >= 2 * LIMITS.calls) return;
    this.open++;
    const reply = await this.answer(call.body).then(
      (body) => ({ ...call, body }),
      (error: unknown) => ({ ...call, body: NO_BYTES, refused: refusalOf(codedError(error)) }),
    );
    await (this.sending = this.sending.then(() => this.send(reply)));
    this.open--;
  }

  private async answer(body: Uint8Array): Promise<Uint8Array> {
    if (this.open > LIMITS.calls)
      throw new TepuiError('OVERLOADED', `the agent is serving ${LIMITS.calls} calls`);
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(), LIMITS.waitMs);
    try {
      return agentReply.encode({
        ...NO_REPLY,
        ...(await serve(agentRequest.decode(body), this.context, abort.signal)),
      });
    } finally {
      clearTimeout(timer);
    }
  }
}

/** A failure of the system, such as a lack of file descriptors, fails the call and not the agent. */
export function codedError(error: unknown): TepuiError {
  return error instanceof TepuiError
    ? error
    : new TepuiError('INTERNAL', `the agent failed: ${String(error)}`);
}

async function serve(
  { task, request, withoutRoot }: AgentRequest,
  context: CallContext,
  signal: AbortSignal,
): Promise<Partial<AgentReply>> {
  const scope = { task, signal };
  const parent = withoutRoot && task !== null ? context.locator.container(task) : undefined;
  if (parent !== undefined) context.containers.checkNotRoot(parent);
  if (request.kind === 'call')
    return { response: await rowOf(request.value).serve(request.value, context, scope) };
  if (request.kind === 'diagnose') return { output: await diagnose(request.value, context) };
  if (request.kind === 'volume') {
    const answer = await context.transfers.serve(volumeCall.decode(request.value), signal);
    return { output: wholeOutput(volumeAnswer.encode(answer as api.VolumeAnswer)) };
  }
  if (request.kind === 'rewrite') {
    const call = rewriteCall.decode(request.value);
    const ids = { frameworkId: ORCHESTRATOR_ID, taskId: call.task_id, executorId: '' };
    const container = context.locator.container({ ...ids, launchRevision: 0, terminal: false });
    if (call.release) context.barrier.release(container, call);
    else await context.rewrites.serve(container, call);
    return {};
  }
  if (task === null) throw new TepuiError('INVALID_ARGUMENT', "this request needs 'task'");
  if (request.kind === 'tunnel') return { tunnel: await context.tunnels.serve(task, request, signal) };
  if (request.kind === 'readOutput') return { output: await awaitOutput(task, request, context, signal) };
  const container = find({ container_id: { value: request.container } }, context, scope);
  context.nested.renew(container);
  if (request.kind === 'writeSession')
    return { busy: !(await container.process.write(request.input, signal, request.sequence)) };
  container.process.acknowledge(request.position);
  return { session: await container.process.read(request.position, signal) };
}

async function diagnose(question: string, context: CallContext): Promise<TaskOutput> {
  if (question === IMAGE_PROBE)
    return wholeOutput(Buffer.from(JSON.stringify(context.containers.imageObstacle() ?? '')));
  if (question === NETWORK_PROBE)
    return wholeOutput(Buffer.from(JSON.stringify((await context.network?.probe()) ?? null)));
  if (context.monitor === undefined)
    throw new TepuiError('UNSUPPORTED', 'this agent does not watch its host');
  const answer = await context.monitor.diagnose(question, () => exposeAgent(context, null));
  return wholeOutput(Buffer.from(answer));
}

function wholeOutput(data: Uint8Array): TaskOutput {
  return { data, cursor: '', more: false, ended: true, skipped: false };
}

async function awaitOutput(
  task: TaskTarget,
  request: ReadOutput,
  { locator }: CallContext,
  signal: AbortSignal,
): Promise<TaskOutput> {
  // Stays the same object when the agent drops it after the task's end.
  let record = locator.record(task);
  for (;;) {
    record ??= locator.record(task);
    const ended = task.terminal || record?.terminal === true;
    const sandbox = locator.sandbox({ ...task, terminal: ended });
    if (sandbox === null && ended) noSandbox({ ...task, terminal: true });
    const output =
      sandbox === null
        ? noOutput(request)
        : readOutput(sandbox, request, ended || record?.restarts?.down === true);
    const isNews = output.data.length > 0 || output.more || output.cursor !== request.cursor;
    if (isNews || ended || !request.wait || signal.aborted) return { ...output, ended };
    await sleep(LIMITS.pollMs);
    // Its launch is on the way, or it has ended and the caller's master is about to hear of that.
    if (record === undefined) return { ...output, ended };
  }
}
