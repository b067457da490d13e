import type { Access } from '../../auth/index.js';
import type { AgentId, FrameworkId } from '../../base/index.js';
import { seesFramework, seesTask } from '../../master/index.js';
import type { Machine, TaskView } from '../../state/index.js';
import { EncodedMessage } from '../../net/index.js';
import {
  operatorService,
  type AgentSummary,
  type FrameworkSummary,
  type ListReply,
  type MessageCodec,
  type TaskSummary,
} from '../../wire/index.js';
import { summarizeAgent, summarizeFramework, summarizeTask, type MemberBoots } from '../summaries.js';

/** Items that are made and encoded in one turn of the loop: some milliseconds of work. */
const SLICE = 100;

let lastTurn: Promise<void> = Promise.resolve();

/** The next turn of the loop that no other list has: with one slice of each in every turn hundreds at once stop a master. */
function ownTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => new Promise((resolve) => setImmediate(resolve)));
  return lastTurn;
}

/**
 * A long list as one message, made and encoded in slices between which everybody else has their turn. The parts
 * of a message simply follow each other (protobuf: "last one wins" for fields, lists are joined). What changes
 * meanwhile may be seen or not; it comes after `index` in the stream of events.
 */
async function encodeInSlices<K, T>(
  codec: MessageCodec<ListReply<T>>,
  index: number,
  keys: readonly K[],
  item: (key: K) => T | null,
): Promise<EncodedMessage> {
  const parts: Buffer[] = [codec.encode({ index, items: [] })];
  for (let from = 0; from < keys.length; from += SLICE) {
    if (from > 0) await ownTurn();
    const items = keys.slice(from, from + SLICE).flatMap((key) => item(key) ?? []);
    parts.push(codec.encode({ index: 0, items }));
  }
  return new EncodedMessage(parts);
}

/** All agents but the removed ones. `machine` gives the present one: it may be replaced meanwhile. */
export function encodeAgents(machine: () => Machine, boots: MemberBoots): Promise<EncodedMessage> {
  const { revision, agents } = machine();
  const ids = agents.list().map(({ agentId }) => agentId);
  const item = (agentId: AgentId): AgentSummary | null => {
    const agent = machine().agents.get(agentId);
    return agent === null || agent.status.kind === 'removed' ? null : summarizeAgent(machine(), agent, boots);
  };
  return encodeInSlices(operatorService.methods.listAgents.response, revision, ids, item);
}

export function encodeFrameworks(machine: () => Machine, access: Access): Promise<EncodedMessage> {
  const { revision, frameworks } = machine();
  const ids = frameworks.list().map(({ frameworkId }) => frameworkId);
  const item = (frameworkId: FrameworkId): FrameworkSummary | null => {
    const framework = machine().frameworks.get(frameworkId);
    return framework === null || !seesFramework(access, machine(), framework)
      ? null
      : summarizeFramework(machine(), framework, access);
  };
  return encodeInSlices(operatorService.methods.listFrameworks.response, revision, ids, item);
}

export interface WantedTasks {
  readonly frameworkId: FrameworkId | null;
  readonly agentId: AgentId | null;
  /** The history too. */
  readonly completed: boolean;
}

/** Tasks of a framework, of an agent, or all. */
export function encodeTasks(
  machine: () => Machine,
  wanted: WantedTasks,
  access: Access,
): Promise<EncodedMessage> {
  const { revision, tasks, frameworks } = machine();
  const ids =
    wanted.frameworkId === null ? frameworks.list().map((one) => one.frameworkId) : [wanted.frameworkId];
  const history =
    wanted.completed && wanted.agentId !== null ? ids.flatMap((id) => tasks.keys(id, true)) : [];
  const keys: (Uint8Array | TaskView)[] =
    wanted.agentId === null
      ? ids.flatMap((id) => [...tasks.keys(id, false), ...(wanted.completed ? tasks.keys(id, true) : [])])
      : [
          ...tasks
            .ofAgent(wanted.agentId)
            .filter((task) => (wanted.frameworkId ?? task.frameworkId) === task.frameworkId),
          ...history,
        ];
  const item = (key: Uint8Array | TaskView): TaskSummary | null => {
    const task = key instanceof Uint8Array ? machine().tasks.byKey(key) : key;
    if (task === null || (wanted.agentId !== null && task.agentId !== wanted.agentId)) return null;
    return seesTask(access, machine(), task) ? summarizeTask(task) : null;
  };
  return encodeInSlices(operatorService.methods.listTasks.response, revision, keys, item);
}
