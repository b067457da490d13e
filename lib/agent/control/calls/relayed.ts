import { setTimeout as sleep } from 'node:timers/promises';
import { ORCHESTRATOR_ID, TepuiError, type TaskId } from '../../../base/primitives/index.js';
import { fromSearchCall } from '../../../workloads/history/index.js';
import {
  agentReply,
  largeAgentRequest,
  refusalOf,
  ENCRYPTION_PROBE,
  IMAGE_PROBE,
  INIT_PROBE,
  NETWORK_PROBE,
  rewriteCall,
  volumeAnswer,
  volumeCall,
  required,
  type RelayedCall,
  type api,
  type Given,
} from '../../../protocol/wire/index.js';
import { initObstacle } from '../../images/runtime/options.js';
import { renderAgentMetrics } from '../host/metrics.js';
import { answerSocketQuestion, isSocketQuestion } from '../local-users/socket-question.js';
import { throwNoSandbox } from '../../tasks/logs/locator.js';
import { noOutput, readOutput } from '../../tasks/logs/output.js';
import type { CallContext } from './context.js';
import { find } from './nested.js';
import { findCallHandler } from './table.js';

const LIMITS = {
  /** The most calls that are being served or whose replies wait to be sent. */
  calls: 256,
  /** How long a call waits for output, an exit or buffer space for input. */
  waitMs: 1000,
  pollMs: 50,
} as const;

const NO_BYTES = new Uint8Array(0);

/** Sends the reply to a relayed call. Resolves when the reply has been sent or dropped. */
export type SendReply = (reply: RelayedCall) => Promise<void>;

/** Serves the calls that a master relays over one stream. Replies go one at a time, so an update waits behind at most one. */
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
    // So many replies are queued that the call is dropped without a refusal. The caller's master will time out.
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
      return agentReply.encode(
        (await serve(largeAgentRequest.decode(body), this.context, abort.signal)) as api.AgentReply,
      );
    } finally {
      clearTimeout(timer);
    }
  }
}

/** Wraps an error without a code as INTERNAL, so that a system error such as EMFILE fails the call and not the agent. */
export function codedError(error: unknown): TepuiError {
  return error instanceof TepuiError
    ? error
    : new TepuiError('INTERNAL', `the agent failed: ${String(error)}`);
}

async function serveVolumes(
  call: api.VolumeCall,
  context: CallContext,
  signal: AbortSignal,
): Promise<Given<api.VolumeAnswer>> {
  if (call.verb === 'LIST_IMAGE_VOLUMES')
    return { image_volumes: await context.declaredVolumes.list(call.image, call.image_role, signal) };
  if (call.verb === 'BACK_UP' || call.verb === 'PROBE_REPOSITORY')
    return { backup: await context.backups.serve(call, signal) };
  if (call.verb === 'ARCHIVE' && call.archive)
    return { archives: await context.backups.archivers.serve(call.archive) };
  if (call.verb === 'COPY') return { copy: await context.copies.serve(call.copy, signal) };
  if (call.verb === 'DRILL') return { drill: context.drills.serve(required(call.drill, 'drill')) };
  return context.transfers.serve(call, signal);
}

async function serve(
  request: api.AgentRequest,
  context: CallContext,
  signal: AbortSignal,
): Promise<Given<api.AgentReply>> {
  const { task = null, call, tunnel, read_output, read_session, write_session } = request;
  const scope = { task, signal };
  const parent = request.without_root && task !== null ? context.locator.container(task) : undefined;
  if (parent !== undefined) context.containers.checkNotRoot(parent);
  if (call) return { response: (await findCallHandler(call).serve(call, context, scope)) ?? undefined };
  const search = request.search && fromSearchCall(request.search);
  if (search !== undefined) {
    const { answerSearch } = await import('../../tasks/logs/search/answer.js');
    const answer = await answerSearch(search, context.sandboxRecords, context.maxLogFiles, signal);
    return { output: wholeOutput(Buffer.from(JSON.stringify(answer))) };
  }
  if (request.diagnose !== undefined) return { output: await diagnose(request.diagnose, context) };
  if (request.probe) return { probe: await context.probes.serve(request.probe) };
  if (request.resolve_tag) {
    const resolved = await context.tags.resolve(request.resolve_tag, signal);
    return { resolved_tag: resolved, busy: resolved === undefined };
  }
  if (request.volume) {
    const answer = await serveVolumes(volumeCall.decode(request.volume), context, signal);
    return { output: wholeOutput(volumeAnswer.encode(answer as api.VolumeAnswer)) };
  }
  if (request.rewrite) {
    const rewrite = rewriteCall.decode(request.rewrite);
    if (rewrite.pull)
      return { busy: !(await context.earlyPulls.pull(rewrite.task_id, rewrite.pull, signal)) };
    if (rewrite.probe) {
      const ref = { frameworkId: ORCHESTRATOR_ID, taskId: rewrite.task_id as TaskId };
      if (await context.checks.listens(ref, rewrite.probe.ports, signal)) return {};
      throw new TepuiError(
        'BAD_SPEC',
        `the task does not listen on port ${rewrite.probe.ports.join(' or ')}`,
      );
    }
    const ids = { framework_id: ORCHESTRATOR_ID, task_id: rewrite.task_id, executor_id: '' };
    const container = context.locator.container({ ...ids, launch_revision: 0, terminal: false });
    if (rewrite.release) context.barrier.release(container, rewrite);
    else await context.rewrites.serve(container, rewrite);
    return {};
  }
  if (task === null) throw new TepuiError('INVALID_ARGUMENT', "this request needs 'task'");
  if (tunnel) return { tunnel: await context.tunnels.serve(task, tunnel, signal) };
  if (read_output) return { output: await awaitOutput(task, read_output, context, signal) };
  const container = find(
    { container_id: { value: (write_session ?? read_session!).container } },
    context,
    scope,
  );
  context.nested.renew(container);
  if (write_session) {
    const input = required(write_session.input, 'input');
    return { busy: !(await container.process.write(input, signal, write_session.sequence)) };
  }
  const { position } = read_session!;
  container.process.acknowledge(position);
  return { session: await container.process.read(position, signal) };
}

async function diagnose(question: string, context: CallContext): Promise<api.AgentReplyOutput> {
  if (question === IMAGE_PROBE)
    return wholeOutput(Buffer.from(JSON.stringify(context.containers.imageObstacle() ?? '')));
  if (question === INIT_PROBE) return wholeOutput(Buffer.from(JSON.stringify(initObstacle() ?? '')));
  if (isSocketQuestion(question))
    return wholeOutput(Buffer.from(await answerSocketQuestion(question, context.directory.root)));
  if (question === NETWORK_PROBE)
    return wholeOutput(Buffer.from(JSON.stringify((await context.network?.probe()) ?? null)));
  if (question === ENCRYPTION_PROBE) {
    const obstacle = await context.network?.encryptionObstacle(context.advertised.ip);
    return wholeOutput(Buffer.from(JSON.stringify(obstacle ?? '')));
  }
  if (context.monitor === undefined)
    throw new TepuiError('UNSUPPORTED', 'this agent does not watch its host');
  const answer = await context.monitor.diagnose(question, (withTasks) =>
    renderAgentMetrics(context, withTasks ? context : null),
  );
  return wholeOutput(Buffer.from(answer));
}

function wholeOutput(data: Uint8Array): api.AgentReplyOutput {
  return { data, cursor: '', more: false, ended: true, skipped: false };
}

async function awaitOutput(
  task: api.TaskTarget,
  request: api.AgentRequestReadOutput,
  { locator }: CallContext,
  signal: AbortSignal,
): Promise<api.AgentReplyOutput> {
  // Keep the record, since the agent removes it from its table after the task has ended.
  let record = locator.record(task);
  for (;;) {
    record ??= locator.record(task);
    const ended = task.terminal || record?.terminal === true;
    const sandbox = locator.sandbox({ ...task, terminal: ended });
    if (sandbox === null && ended) throwNoSandbox({ ...task, terminal: true });
    const output =
      sandbox === null
        ? noOutput(request)
        : readOutput(sandbox, request, ended || record?.restarts?.down === true);
    const isChange = output.data.length > 0 || output.more || output.cursor !== request.cursor;
    if (isChange || ended || !request.wait || signal.aborted) return { ...output, ended };
    await sleep(LIMITS.pollMs);
    // The task is unknown here, so do not wait. Its launch is on the way, or the master has yet to learn that it ended.
    if (record === undefined) return { ...output, ended };
  }
}
