// The real agent's session and update outbox, with their real timing. In place of a process, each launch gets TASK_RUNNING at once.
import { randomBytes } from 'node:crypto';
import { agentMessage, masterMessage, registerMessage } from '../../lib/agent/control/grpc/messages.js';
import type { MasterConnector, MasterOrder } from '../../lib/agent/common/link.js';
import { AGENT_LIMITS, AGENT_TIMING } from '../../lib/agent/options.js';
import { AgentSession } from '../../lib/agent/control/session/session.js';
import { taskKey, type AgentRegistration, type TaskReport } from '../../lib/agent/common/types.js';
import { Outbox } from '../../lib/agent/tasks/updates/outbox.js';
import { SYSTEM } from '../../lib/client/internal/index.js';
import type { Resources } from '../../lib/base/resources/index.js';
import { agentService } from '../../lib/protocol/wire/index.js';
import { quiet } from '../../test/support/quiet.js';
import { RawStream } from './raw-stream.js';

export interface AgentCounts {
  /** Agents that have a registered stream now. */
  attached: number;
  /** Streams that ended at a living master, so that the agent had to register again. */
  repeated: number;
  /** The same, by reason. */
  readonly losses: Record<string, number>;
}

/** A task with this name also gets TASK_FINISHED at once. */
export const INSTANT_TASK = 'instant';

const { path, request, response } = agentService.methods.connect;

const CONNECTOR: MasterConnector = {
  connect(address, registration, events) {
    const stream = new RawStream(address, path, {
      connected: () => events.onConnected?.(),
      message: (bytes) => events.onMessage(masterMessage(response.decode(bytes))),
      closed: (reason) => events.onClosed(reason),
    });
    stream.send(request.encode(registerMessage(registration)));
    return {
      send: (message) => stream.send(request.encode(agentMessage(message))),
      callFiles: () => Promise.reject(new Error('simulated tasks have no files')),
      close: () => stream.close(),
    };
  },
  close: () => {},
};

export function startAgent(
  index: number,
  addresses: readonly string[],
  resources: Resources,
  counts: AgentCounts,
  killed: ReadonlySet<string>,
): void {
  const tasks = new Map<string, TaskReport>();
  const outbox = new Outbox({
    ...SYSTEM,
    window: AGENT_LIMITS.updateWindow,
    maxTasks: 200,
    retry: AGENT_TIMING.updateRetry,
  });
  const identity: { -readonly [K in 'agentId' | 'clusterId' | 'knownRevision']: AgentRegistration[K] } = {
    agentId: null,
    clusterId: null,
    knownRevision: 0,
  };
  const fixed = {
    description: { hostname: `sim-${index}`, resources, attributes: [] },
    bootId: `boot-${index}`,
    incarnation: randomBytes(8).toString('hex'),
    executors: [],
  };
  const lost = (reason: string): void => {
    counts.repeated++;
    const kind = reason.replaceAll(/\d+/g, 'N');
    counts.losses[kind] = (counts.losses[kind] ?? 0) + 1;
  };
  const onOrder = (order: MasterOrder): void => {
    if (order.kind === 'update-committed') {
      outbox.committed(order, order.sequence);
      const task = tasks.get(taskKey(order));
      if (task?.lastSequence !== order.sequence) return;
      if (task.terminal) tasks.delete(taskKey(order));
      else tasks.set(taskKey(order), { ...task, settled: true });
    }
    if (order.kind !== 'launch' || tasks.has(taskKey(order.task))) return;
    const { frameworkId, taskId } = order.task;
    const launchRevision = (identity.knownRevision = order.revision);
    const terminal = order.task.name === INSTANT_TASK;
    tasks.set(taskKey(order.task), {
      frameworkId,
      taskId,
      lastSequence: terminal ? 2 : 1,
      terminal,
      launchRevision,
    });
    const report = (sequence: number, state: 'RUNNING' | 'FINISHED', message: string): void => {
      const uuid = randomBytes(16).toString('hex');
      const timestampMs = Date.now();
      outbox.add({
        frameworkId,
        taskId,
        sequence,
        uuid,
        timestampMs,
        launchRevision,
        state,
        source: 'EXECUTOR',
        message,
      });
    };
    report(1, 'RUNNING', 'Command started');
    if (terminal) report(2, 'FINISHED', 'Command exited with status 0');
  };
  new AgentSession({
    ...SYSTEM,
    connector: CONNECTOR,
    addresses,
    registration: () => ({ ...fixed, ...identity, tasks: [...tasks.values()] }),
    timing: AGENT_TIMING.session,
    logger: {
      ...quiet,
      info: (fields) => {
        if ('reason' in fields && 'address' in fields && !killed.has(String(fields.address)))
          lost(String(fields['reason']));
      },
    },
    events: {
      onRegistered: ({ agentId, clusterId }, send) => {
        Object.assign(identity, { agentId, clusterId });
        counts.attached++;
        outbox.connected((update) => send({ kind: 'update', update }));
      },
      onDisconnected: () => {
        counts.attached--;
        outbox.disconnected();
      },
      onOrder,
      onRemoved: lost,
      onForeign: lost,
    },
  }).start();
}
