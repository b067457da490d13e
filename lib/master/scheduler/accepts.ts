import { TepuiError, type AgentId, type FrameworkId, type OfferId, type TaskId } from '../../base/index.js';
import { NO_RESOURCES, isPlainScalar } from '../../resources/index.js';
import {
  LEVEL_OF_ACCEPT,
  amountsOfResources,
  type Accept,
  type AcceptTask,
  type TaskLaunch,
} from '../../state/index.js';
import type { mesos } from '../../wire/index.js';
import { refuseMsOf } from '../allocator/filters.js';
import type { MasterContext } from '../context.js';
import { CALL_METHODS } from '../numbers.js';
import { decodeRejected, encodeAcceptCall, encodeDeclineCall } from '../offers/call-codec.js';
import { termOf } from '../offers/offer-id.js';
import { checkCallSize, checkedStamp, type CallOf, type Job, type SessionStamp } from './job.js';
import { droppedNotices, errorNotice, type TaskError } from './launch-faults.js';
import type { LaunchesUnderWay } from './launches-under-way.js';
import type { LeaderCalls } from './leader-calls.js';
import type { Notice } from './notices.js';
import type { OwnSession } from './own-session.js';
import { accepted, refusedBy, type Answer } from './replies.js';
import { acceptTaskOf } from './task-specs.js';

export interface AcceptsHost {
  readonly context: MasterContext;
  readonly leader: LeaderCalls;
  readonly launches: LaunchesUnderWay;
  readonly session: OwnSession;
  readonly notify: (frameworkId: FrameworkId, notice: Notice) => void;
}

type AcceptCall = CallOf<'ACCEPT'>['accept'];

/** ACCEPT and DECLINE on the member where they came in. The leader decides them, since it has the offers. */
export class Accepts {
  private readonly host: AcceptsHost;

  constructor(host: AcceptsHost) {
    this.host = host;
  }

  /** Throws a coded error when nothing was sent to the leader. */
  accept(job: Job, call: AcceptCall): void {
    const { tasksPerLaunch } = this.host.context.replica.machine.limits;
    const { launched, grouped } = tasksOf(call.operations ?? [], job.stamp === null);
    const count = launched.length + grouped.length;
    // Apply refuses them too, but a call has room for so many that encoding them would stall this master for seconds.
    if (count > tasksPerLaunch)
      throw new TepuiError('TOO_LARGE', `${count} tasks in one launch; the limit is ${tasksPerLaunch}`);
    if (count === 0) this.decline(job, call);
    else if (job.stamp === null) this.acceptEach(job, call, launched, grouped);
    else this.acceptWhole(job, checkedStamp(job.stamp), call, launched);
  }

  decline({ frameworkId, stream, answered }: Job, call: mesos.CallDecline): void {
    const offerIds = idsOf(call);
    stream?.used(offerIds);
    const body = encodeDeclineCall({
      frameworkId,
      offerIds,
      refuseMs: refuseMsOf(call.filters?.refuse_seconds),
    });
    this.host.leader.call(CALL_METHODS.decline, body, answered);
  }

  /** Over gRPC: all tasks start or none, and the reply says which. */
  private acceptWhole(
    job: Job,
    stamp: SessionStamp,
    call: AcceptCall,
    infos: readonly mesos.TaskInfo[],
  ): void {
    const tasks = infos.map((info) => namingTask(info, () => acceptTaskOf(info, job.frameworkId)));
    const { agentId } = tasks[0]!;
    const other = tasks.find((task) => task.agentId !== agentId);
    if (other !== undefined)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `tasks for two agents in one ACCEPT: ${agentId} and ${other.agentId}`,
      );
    const command = acceptCommand(job, call, 'whole', tasks);
    const known = this.host.context.replica.allKnow(LEVEL_OF_ACCEPT);
    const body = this.encode(call, stamp, known ? command : taskLaunchOf(command, tasks));
    const end = this.host.launches.begin(
      job.frameworkId,
      tasks.map(({ taskId }) => taskId),
    );
    this.send(job, call, body, (answer) => {
      job.answered(answer);
      end();
    });
  }

  /** Over HTTP, as in Mesos: the call is accepted, and each task that does not start gets a status update. */
  private acceptEach(
    job: Job,
    call: AcceptCall,
    launched: readonly mesos.TaskInfo[],
    grouped: readonly mesos.TaskInfo[],
  ): void {
    const { frameworkId } = job;
    const { valid, errors } = validate(frameworkId, launched, grouped);
    const tasks = valid.map(({ task }) => task);
    const end = this.host.launches.begin(
      frameworkId,
      tasks.map(({ taskId }) => taskId),
    );
    const finish = (answer: Answer, notices: readonly Notice[] = []): void => {
      for (const notice of notices) this.host.notify(frameworkId, notice);
      job.answered(answer);
      end();
    };
    const decided = (answer: Answer, body: Uint8Array): void => {
      const { machine } = this.host.context.replica;
      const nowMs = this.host.context.clock.wallMs();
      if (answer.kind === 'accepted') {
        const rejected = decodeRejected(body).map(({ index, message }) => ({
          info: valid[index]!.info,
          message,
          grouped: false,
        }));
        return finish(
          answer,
          [...errors, ...rejected].map((error) => errorNotice(error, nowMs)),
        );
      }
      const dropped = droppedNotices(machine, frameworkId, [...launched, ...grouped], answer, nowMs);
      finish(dropped === null ? answer : accepted(0), dropped ?? []);
    };
    this.host.session.next((stamp, release) => {
      try {
        const body = this.encode(call, stamp, acceptCommand(job, call, 'mesos', tasks));
        this.send(job, call, body, (answer, reply) => {
          release();
          decided(answer, reply);
        });
      } catch (error) {
        release();
        finish(refusedBy(error));
      }
    }, finish);
  }

  private encode(call: AcceptCall, stamp: SessionStamp, command: Accept | TaskLaunch): Uint8Array {
    const body = encodeAcceptCall({
      offerIds: idsOf(call),
      refuseMs: refuseMsOf(call.filters?.refuse_seconds),
      launch: { kind: 'in-session', ...stamp, command },
    });
    checkCallSize(this.host.context.replica.machine, body);
    return body;
  }

  private send(
    job: Job,
    call: AcceptCall,
    body: Uint8Array,
    done: (answer: Answer, reply: Uint8Array) => void,
  ): void {
    job.stream?.used(idsOf(call));
    this.host.leader.call(CALL_METHODS.accept, body, done);
  }
}

function idsOf({ offer_ids: ids = [] }: mesos.CallDecline): OfferId[] {
  return ids.map(({ value }) => value as OfferId);
}

/** Throws UNSUPPORTED for an operation that cannot be answered task by task. */
function tasksOf(
  operations: readonly mesos.OfferOperation[],
  asMesos: boolean,
): { readonly launched: mesos.TaskInfo[]; readonly grouped: mesos.TaskInfo[] } {
  const tolerated = asMesos ? ['LAUNCH', 'LAUNCH_GROUP', 'UNKNOWN'] : ['LAUNCH'];
  const other = operations.find(({ type = 'UNKNOWN' }) => !tolerated.includes(type));
  if (other !== undefined)
    throw new TepuiError(
      'UNSUPPORTED',
      `operation ${other.type ?? 'without a type'}; this release knows LAUNCH`,
    );
  return {
    launched: operations.flatMap(({ type, launch }) => (type === 'LAUNCH' ? (launch?.task_infos ?? []) : [])),
    grouped: operations.flatMap(({ type, launch_group: group }) =>
      type === 'LAUNCH_GROUP' ? (group?.task_group.tasks ?? []) : [],
    ),
  };
}

function validate(
  frameworkId: FrameworkId,
  launched: readonly mesos.TaskInfo[],
  grouped: readonly mesos.TaskInfo[],
): {
  readonly valid: { readonly info: mesos.TaskInfo; readonly task: AcceptTask }[];
  readonly errors: TaskError[];
} {
  const valid = [];
  const errors = grouped.map((info) => ({
    info,
    message: 'LAUNCH_GROUP is not supported by this release',
    grouped: true,
  }));
  for (const info of launched) {
    try {
      valid.push({ info, task: acceptTaskOf(info, frameworkId) });
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      errors.push({ info, message: error.message, grouped: false });
    }
  }
  return { valid, errors };
}

function namingTask<T>(info: mesos.TaskInfo, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    throw new TepuiError(error.code, `task ${info.task_id.value}: ${error.message}`);
  }
}

/** The leader fills in what the offers say: agent, role, term, subscription and resources. */
function acceptCommand(
  { frameworkId }: Job,
  call: AcceptCall,
  rules: Accept['rules'],
  tasks: readonly AcceptTask[],
): Accept {
  return {
    kind: 'accept',
    frameworkId,
    agentId: tasks[0]?.agentId ?? ('' as AgentId),
    role: '*',
    term: termOf(idsOf(call)[0] ?? '') ?? 0,
    subscription: 0,
    offered: NO_RESOURCES,
    rules,
    operations: [{ type: 'launch', tasks }],
  };
}

/** The same launch for a cluster with masters that do not know `accept`. Throws UNSUPPORTED. */
function taskLaunchOf(
  { frameworkId, agentId, role, term }: Accept,
  tasks: readonly AcceptTask[],
): TaskLaunch {
  const newer: TaskId | undefined = tasks.find(
    ({ protocol, resources }) => protocol > 0 || !resources.every(isPlainScalar),
  )?.taskId;
  if (newer !== undefined) {
    const uses = 'uses ranges, sets, a container, URIs or an executor';
    throw new TepuiError('UNSUPPORTED', `task ${newer} ${uses}; upgrade all masters to launch it`);
  }
  return {
    kind: 'task-launch',
    frameworkId,
    agentId,
    role,
    term,
    tasks: tasks.map(({ taskId, name, resources, spec, killGraceMs }) => ({
      taskId,
      name,
      resources: amountsOfResources(resources),
      spec,
      killGraceMs,
    })),
  };
}
