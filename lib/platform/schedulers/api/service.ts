import { TepuiError } from '../../../base/primitives/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import type { StateEvent } from '../../../consensus/state/index.js';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import { required, type SchedulersMethods, type api } from '../../../protocol/wire/index.js';
import { planOpen } from '../compat/open.js';
import { SchedulerRemover } from '../compat/remover.js';
import { headAt, requireScheduler, seesContent } from '../directory.js';
import { SchedulerEngine } from '../engine/engine.js';
import { HEAD_NAMESPACE, headKey, keyOfId, parseNamespace, readTask } from '../records.js';
import { checkSchedulerName, checkedSettings } from '../spec.js';
import { masterTransaction } from '../znodes.js';
import { originOf, takeSteps } from './calls.js';
import { listSchedulers, listTasks } from './list.js';
import { openScheduler, commitUntilResult, type SchedulerPlace } from './open.js';
import { inSlices, type ApiContext, type SchedulerServicePorts } from './ports.js';
import { planRemovalStart } from './remove.js';
import { readResult } from './results.js';
import { AttachedStream } from './stream.js';

const STREAMS = 10_000;

/** Serves the gRPC service `Schedulers` on one master. On the leader it also runs the schedulers' queues. */
export class SchedulersService {
  private readonly context: ApiContext;
  /** The open `Attach` streams of each scheduler, by the key of the scheduler's record. */
  private readonly streams: Map<string, Set<AttachedStream>> = new Map();
  private streamCount = 0;

  constructor(ports: SchedulerServicePorts) {
    this.context = { ...ports, slices: ports.budget.queue() };
  }

  /** Starts the service, and returns a function that stops it. Call it after the master's own `start`. */
  start(): () => void {
    const { context } = this;
    // Ends all streams, so that their clients reconnect: at a stop, and after a snapshot, which skips the watched tasks'
    // events.
    const sendAway = (code: 'OVERLOADED' | 'SHUTTING_DOWN', message: string): void => {
      for (const stream of [...this.streams.values()].flatMap((some) => [...some]))
        stream.fail(new TepuiError(code, message));
    };
    const stops = [
      context.replica.listen({
        applied: (events) => this.applied(events),
        reset: () => sendAway('OVERLOADED', "this master's state was replaced"),
      }),
      new SchedulerEngine(context).start(),
      new SchedulerRemover(context).start(),
      () => sendAway('SHUTTING_DOWN', 'this master is stopping'),
    ];
    return () => stops.forEach((stop) => stop());
  }

  handlers(): Handlers<SchedulersMethods> {
    const { context } = this;
    const { replica, random } = context;
    return {
      attach: (stream) => {
        if (this.streamCount >= STREAMS)
          throw new TepuiError('OVERLOADED', `${STREAMS} programs are attached at this master`);
        new AttachedStream(context, { follow: (place, one) => this.follow(place, one) }, stream).start();
      },
      updateScheduler: (request, caller) => this.update(request, caller),
      async listScheduledTasks(request, caller) {
        const state = await currentState(replica);
        const head = requireScheduler(state, caller.access, required(request.scheduler, 'scheduler'));
        return inSlices(context, caller, listTasks(state, caller.access, head, request));
      },
      async listSchedulers(request, caller) {
        return inSlices(context, caller, listSchedulers(await currentState(replica), caller.access, request));
      },
      async removeScheduler(request, { access }) {
        checkSchedulerName(request.name);
        let { czxid } = request;
        return commitUntilResult<api.RemoveSchedulerReply>(replica, (state) => {
          const planned = planRemovalStart(state, access, { ...request, czxid });
          // Remember the czxid, since the leader may finish the removal before this master reads the state again.
          czxid = planned?.czxid ?? czxid;
          return planned?.command ?? { index: state.revision };
        });
      },
      async openScheduler(request, { access }) {
        checkSchedulerName(request.name);
        return commitUntilResult<api.OpenSchedulerReply>(replica, (state) => {
          const step = planOpen(state, random, access.principal.name, request);
          return Array.isArray(step) ? masterTransaction(step) : step;
        });
      },
    };
  }

  private async update(
    request: api.UpdateSchedulerRequest,
    caller: Caller,
  ): Promise<api.UpdateSchedulerReply> {
    const { context } = this;
    const { access } = caller;
    const { steps } = request;
    const scheduler = required(request.scheduler, 'scheduler');
    const settings = request.settings && checkedSettings(request.settings);
    if (scheduler.id !== '') requireScheduler(await currentState(context.replica), access, scheduler);
    const { name, path } = await openScheduler(context, access, {
      scheduler,
      settings,
      replica_id: '',
      since_index: 0,
    });
    const head = headAt(context.replica.stateMachine, name, path);
    if (head === null) throw new TepuiError('OVERLOADED', `scheduler ${name} has just been removed`);
    const source = {
      origin: originOf(caller, '', ''),
      replica_id: '',
      since_index: 0,
      seen_index: 0,
      stream: '',
      run: '',
    };
    const answers = await takeSteps(context, caller, head, source, steps);
    const state = context.replica.stateMachine;
    const options = { seesContent: seesContent(access, head) };
    const withTask = async (answer: api.StepAnswer, i: number): Promise<api.StepAnswer> => {
      const { id, refusal } = answer;
      if (refusal !== undefined || (steps[i]!.watch === undefined && steps[i]!.submit?.watch !== true))
        return answer;
      return { ...answer, task: await readResult(context, head, id, readTask(state, head.id, id), options) };
    };
    return { index: state.revision, answers: await Promise.all(answers.map(withTask)) };
  }

  private follow({ name, path }: SchedulerPlace, stream: AttachedStream): () => void {
    const key = headKey(name, path);
    const streams = this.streams.get(key) ?? new Set();
    this.streams.set(key, streams.add(stream));
    this.streamCount++;
    return () => {
      streams.delete(stream);
      if (streams.size === 0) this.streams.delete(key);
      this.streamCount--;
    };
  }

  private applied(events: readonly StateEvent[]): void {
    if (this.streams.size === 0) return;
    for (const event of events) {
      if (event.kind !== 'record-changed') continue;
      const { namespace, key } = event;
      if (namespace === HEAD_NAMESPACE)
        for (const stream of this.streams.get(key) ?? []) stream.headChanged();
      const found = parseNamespace(namespace);
      if (found === null) continue;
      for (const stream of this.streams.get(keyOfId(found.schedulerId)) ?? [])
        stream.recordChanged(found.group, key);
    }
  }
}
