import type { Access } from '../../../protocol/auth/index.js';
import {
  LONGEST_GRACE_MS,
  TepuiError,
  memberOf,
  type MemberId,
  type AgentId,
  type FrameworkId,
  type TaskId,
} from '../../../base/primitives/index.js';
import {
  commit,
  currentState,
  type Replica,
  type ReplicaStatus,
  type InterruptionCounts,
} from '../../../consensus/replica/index.js';
import type { AlarmView, PlainCommand } from '../../../consensus/state/index.js';
import { EncodedMessage, type Handlers } from '../../../protocol/net/index.js';
import {
  operatorService,
  type OperatorMethods,
  type ReadConsistency,
  type api,
} from '../../../protocol/wire/index.js';
import {
  VisibleState,
  checkFramework,
  checkTask,
  seesFramework,
  seesTask,
  type ChangedObject,
  type ChangeRecord,
  type MasterContext,
  extraZooKeeperPorts,
  transferLeadership,
  withRevocation,
} from '../../../cluster/master/index.js';
import { OperatorEventStream } from './event-stream.js';
import { encodeAgents, encodeFrameworks, encodeTasks } from './listing.js';
import { changeMembers, subjectOf } from './members.js';
import { describeRestored, restoreStep } from './restore.js';
import { sendSnapshot, type Backups } from './snapshot.js';
import { bootsOf, summarizeAgent, summarizeFramework, summarizeTask } from '../summaries.js';

const HEARTBEAT_MS = 5000;

/** Asks other masters for their status, and answers them. */
export interface StatusRelay {
  /** Returns what stops the answers. */
  start(): () => void;
  ask(master: string): Promise<api.StatusReply>;
}

export interface OperatorSource extends Pick<MasterContext, 'revocationOf'> {
  readonly replica: Replica;
  readonly changes: ChangeRecord;
  readonly backups: Backups;
  /** What an operator should look at here, besides what the group says. */
  readonly warnings: () => readonly string[];
  /** Of a release that opens this master's data directory; 0 if it is not marked. */
  readonly requiredCommandLevel?: () => number;
  readonly wallMs: () => number;
  /** Calls back every `ms` until the result is called. */
  readonly every: (ms: number, callback: () => void) => () => void;
}

/** The gRPC handlers of this member's Operator service. */
export function operatorHandlers(listener: OperatorSource, relay?: StatusRelay): Handlers<OperatorMethods> {
  const { replica, changes, backups, every } = listener;
  const source = {
    changes,
    revision: () => replica.stateMachine.revision,
    serving: () => replica.status().trouble === null,
    everyHeartbeat: (callback: () => void) => every(HEARTBEAT_MS, callback),
  };
  return {
    status: async ({ member }) => {
      const reply = member && relay ? await relay.ask(member) : describeStatus(listener);
      // Clients use this reply as a heartbeat, so it does not wait its turn among the replies that are encoded in
      // slices.
      return new EncodedMessage([operatorService.methods.status.response.encode(reply)]);
    },
    listAgents: async ({ consistency }) => {
      await confirm(replica, consistency);
      return encodeAgents(replica);
    },
    listFrameworks: async ({ consistency }, { access }) => {
      await confirm(replica, consistency);
      return encodeFrameworks(new VisibleState(replica, access));
    },
    listTasks: async ({ consistency, framework_id, agent_id, completed }, { access }) => {
      await confirm(replica, consistency);
      const ids = {
        frameworkId: (framework_id as FrameworkId) || null,
        agentId: (agent_id as AgentId) || null,
      };
      return encodeTasks(new VisibleState(replica, access), { ...ids, completed });
    },
    killTask: async ({ framework_id, task_id, grace_ms: graceMs }, { access }) => {
      const [frameworkId, taskId] = [framework_id as FrameworkId, task_id as TaskId];
      if (graceMs > LONGEST_GRACE_MS) {
        throw new TepuiError(
          'INVALID_ARGUMENT',
          `a grace period of ${graceMs} ms is too long; the limit is ${LONGEST_GRACE_MS} ms`,
        );
      }
      await checkTask(replica, access, 'task.kill', { frameworkId, taskId });
      return change(replica, {
        kind: 'task-kill',
        frameworkId,
        taskId,
        graceMs: graceMs === 0 ? -1 : graceMs,
      });
    },
    teardownFramework: async ({ framework_id }, { access }) => {
      const frameworkId = framework_id as FrameworkId;
      if (!access.allowsAll('framework.teardown')) await currentState(replica);
      checkFramework(replica.stateMachine, access, 'framework.teardown', frameworkId);
      return change(replica, { kind: 'framework-teardown', frameworkId, cause: 'asked', subscription: 0 });
    },
    removeAgent: async ({ agent_id }, { access }) => {
      access.check('agent.remove', { id: agent_id });
      if (listener.revocationOf !== undefined) await currentState(replica);
      const removal = { kind: 'agent-remove', agentId: agent_id as AgentId, cause: 'gone' } as const;
      for (const revocation of withRevocation(listener, removal).slice(0, -1))
        await commit(replica, revocation);
      return change(replica, removal);
    },
    transferLeadership: async ({ to }) => {
      await transferLeadership(replica, (to as MemberId) || null);
      const { leader, term } = replica.status();
      return { leader: leader ?? '', term };
    },
    restore: (request) => restoreStep(replica, request, listener.wallMs()),
    changeMembers: async (request, { access }) => {
      if (request.show === undefined) access.check('member.update', { id: subjectOf(request) });
      expectLeader(replica);
      return changeMembers(replica, request);
    },
    events: ({ after_index }, stream) => {
      const describe = (what: ChangedObject) => describeChange(replica, stream.caller.access, what);
      new OperatorEventStream({ ...source, describe }, stream, after_index).start();
    },
    saveSnapshot: (request, stream) => sendSnapshot(backups, request, stream),
  };
}

async function confirm(replica: Replica, consistency: ReadConsistency): Promise<void> {
  if (consistency !== 'LOCAL') await currentState(replica);
}

/** See `commit` for why a change does not wait for a leader. */
function expectLeader(replica: Replica): void {
  if (replica.leadership().kind !== 'none') return;
  throw new TepuiError('NO_LEADER', replica.status().trouble ?? 'there is no leader');
}

async function change(replica: Replica, command: PlainCommand): Promise<{ index: number }> {
  return { index: await commit(replica, command) };
}

export function describeStatus(listener: OperatorSource): api.StatusReply {
  const status = listener.replica.status();
  const { alarm, restores, cluster } = listener.replica.stateMachine;
  const members = status.members.map(({ id, hello, voter, connected }): api.Member => {
    const own = id === status.self.memberId;
    const recorded = hello && cluster.member(hello.nodeId);
    const extra = extraZooKeeperPorts(listener.replica.stateMachine, id);
    return {
      id,
      pid: hello?.pid ?? 0,
      http: hello?.listeners.http ?? '',
      grpc: hello?.listeners.grpc ?? '',
      peer: hello?.listeners.peer ?? '',
      zk: hello?.listeners.zk ?? '',
      zk_plain: extra.plain,
      zk_tls: extra.tls,
      role: own ? status.role : roleOfOther(id, connected, voter, status),
      voter,
      last_index: own ? status.lastIndex : 0,
      commit_index: own ? status.commitIndex : 0,
      applied_index: own ? status.appliedIndex : 0,
      healthy: own ? status.trouble === null : connected,
      release: hello?.release ?? '',
      // Just after an upgrade or a rollback, the record is still that of the former release.
      command_level: recorded && recorded.release === hello?.release ? recorded.commandLevel : 0,
      required_command_level: own ? (listener.requiredCommandLevel?.() ?? 0) : 0,
      boot: hello?.boot ?? 0,
      ...(own && { interruptions: describeInterruptions(status.interruptions) }),
    };
  });
  const self = members.find(({ id }) => id === status.self.memberId);
  return {
    cluster_id: status.clusterId ?? '',
    ...(self && { self }),
    members,
    leader: status.leader ?? '',
    term: status.term,
    revision: status.revision,
    trouble: status.trouble ?? '',
    alarms: alarm === null ? [] : [describeAlarm(alarm)],
    warnings: listener.warnings(),
    ...(restores.last && { restored: describeRestored(restores.last) }),
  };
}

function describeInterruptions(counted: InterruptionCounts): api.Interruptions {
  return {
    loop_gaps: counted.loopGaps,
    longest_loop_gap_ms: Math.round(counted.longestLoopGapMs),
    doubts: counted.doubts,
    disk_hand_overs: counted.diskHandOvers,
    quorum_losses: counted.quorumLosses,
  };
}

function describeAlarm({ index, digests }: AlarmView): api.Alarm {
  const values = digests.map(({ node, digest }) => ({ member: memberOf(node), digest }));
  return { kind: 'diverged', index, values };
}

/** What this member takes another one for; each member answers for itself when it is asked. */
function roleOfOther(
  id: MemberId,
  connected: boolean,
  voter: boolean,
  { leader, members }: ReplicaStatus,
): string {
  if (!connected) return 'unreachable';
  if (id === leader) return 'leader';
  // Before the group is formed nobody is a voter, and nobody a learner.
  if (!members.some((member) => member.voter)) return 'candidate';
  return voter ? 'follower' : 'learner';
}

function describeChange(
  replica: Replica,
  access: Access,
  change: ChangedObject,
): Omit<api.OperatorEvent, 'index'> | null {
  const { stateMachine } = replica;
  switch (change.kind) {
    case 'agent': {
      if (!access.allows('agent.read')) return null;
      const agent = stateMachine.agents.get(change.agentId);
      if (agent === null || agent.status.kind === 'removed') return { agent_removed: change.agentId };
      return { agent_changed: summarizeAgent(stateMachine, agent, bootsOf(replica.status())) };
    }
    case 'framework': {
      const framework = stateMachine.frameworks.get(change.frameworkId);
      if (
        !(framework === null
          ? access.allowsAll('framework.read')
          : seesFramework(access, stateMachine, framework))
      )
        return null;
      if (framework === null || framework.status.kind === 'completed') {
        return { framework_removed: change.frameworkId };
      }
      return { framework_changed: summarizeFramework(stateMachine, framework, access) };
    }
    case 'task': {
      const task = stateMachine.tasks.get(change.frameworkId, change.taskId);
      return task === null || !seesTask(access, stateMachine, task)
        ? null
        : { task_changed: summarizeTask(task) };
    }
  }
}
