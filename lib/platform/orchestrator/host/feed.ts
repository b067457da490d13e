import {
  COPY_HOST,
  changedAgent,
  changedHealth,
  changedShutdown,
} from '../../../cluster/master/health/index.js';
import { ORCHESTRATOR_PRINCIPAL } from '../../../base/primitives/index.js';
import { POLICY_NAMESPACE, TOKEN_NAMESPACE, namedPrincipal } from '../../../cluster/master/index.js';
import { ENCRYPTION_GATE, changedMembership } from '../../network/index.js';
import { changedSilence } from '../../network/reach/index.js';
import { SECRETS_NAMESPACE, secretVersion } from '../../../cluster/master/secrets/index.js';
import {
  ORCHESTRATOR_ID,
  RESERVERS_NAMESPACE,
  historyStart,
  lastGap,
  type StateMachine,
  type StateEvent,
} from '../../../consensus/state/index.js';
import { NAMESPACE } from '../engine/records.js';
import type { Changes } from '../engine/world.js';
import { agentFacts, taskFacts } from './facts.js';

/** The most changes that are read in one turn of the master's event loop. */
export const SLICE = 500;

/** The records from which `EngineAgent.teamReservations` follows. */
const TEAM_NAMESPACES: readonly string[] = [TOKEN_NAMESPACE, POLICY_NAMESPACE, RESERVERS_NAMESPACE];

/** Turns the state machine's events into `Changes`. A new feed first reports all records, tasks, agents and secrets that exist. */
export class ChangeFeed {
  private readonly records: Set<string>;
  private readonly tasks: Set<string>;
  private readonly agents: Set<string>;
  private readonly allAgents: () => string[];
  private readonly reservedAgents: () => string[];
  private readonly secrets: Set<string>;

  constructor(stateMachine: StateMachine) {
    const records = stateMachine.store.list(NAMESPACE);
    const live = stateMachine.tasks.namesOf(ORCHESTRATOR_ID, () => true);
    const ended = stateMachine.tasks.completedOf(ORCHESTRATOR_ID);
    this.records = new Set(records.map(({ key }) => key));
    this.secrets = new Set(stateMachine.store.list(SECRETS_NAMESPACE).map(({ key }) => key));
    this.tasks = new Set([...live, ...ended].map(({ taskId }) => taskId));
    this.allAgents = () => stateMachine.agents.list().map(({ agentId }) => agentId);
    this.reservedAgents = () =>
      stateMachine.agents
        .list()
        .filter(({ resources }) =>
          resources.some((one) => !['', ORCHESTRATOR_PRINCIPAL].includes(namedPrincipal(one))),
        )
        .map(({ agentId }) => agentId);
    this.agents = new Set(this.allAgents());
  }

  /** Whether all changes have been taken. Until then, those taken so far do not form a consistent state. */
  get isEmpty(): boolean {
    return this.records.size + this.tasks.size + this.agents.size + this.secrets.size === 0;
  }

  note(events: readonly StateEvent[]): void {
    if (events.some((one) => one.kind === 'record-changed' && TEAM_NAMESPACES.includes(one.namespace)))
      for (const id of this.reservedAgents()) this.agents.add(id);
    for (const event of events) {
      switch (event.kind) {
        case 'record-changed': {
          if (event.namespace === NAMESPACE) this.records.add(event.key);
          const agentId =
            changedHealth(event, ENCRYPTION_GATE) ??
            changedShutdown(event) ??
            changedMembership(event) ??
            changedSilence(event) ??
            changedAgent(event, COPY_HOST);
          if (agentId === 'all') for (const id of this.allAgents()) this.agents.add(id);
          else if (agentId !== null) this.agents.add(agentId);
          if (event.namespace === SECRETS_NAMESPACE) this.secrets.add(event.key);
          break;
        }
        case 'task-launched':
        case 'task-updated':
        case 'kill-requested':
          if (event.frameworkId === ORCHESTRATOR_ID) this.tasks.add(event.taskId);
          break;
        case 'agent-registered':
        case 'agent-disconnected':
        case 'agent-unreachable':
        case 'agent-removed':
        case 'agent-changed':
          this.agents.add(event.agentId);
          break;
        default:
      }
    }
  }

  /**
   * Removes and returns up to `limit` changes. Records come before tasks, so that no task is
   * taken before the record that claims it.
   */
  take(stateMachine: StateMachine, limit: number): Changes {
    let left = limit;
    const drain = (ids: Set<string>): string[] => {
      const taken: string[] = [];
      for (const id of ids) {
        if (left-- <= 0) break;
        taken.push(id);
        ids.delete(id);
      }
      return taken;
    };
    return {
      secrets: drain(this.secrets).map((name) => [name, secretVersion(stateMachine, name)]),
      records: drain(this.records).map((key) => {
        const record = stateMachine.store.get(NAMESPACE, key);
        return [key, record?.version ?? 0, record?.value ?? null];
      }),
      tasks: drain(this.tasks).map((id) => [id, taskFacts(stateMachine, id)]),
      agents: drain(this.agents).map((id) => [id, agentFacts(stateMachine, id)]),
      restoredMs: restoredMs(stateMachine),
      historyStart: historyStart(stateMachine),
    };
  }
}

/** Returns when the state was last restored, or undefined if never. After an offline restore it is a time far in the future. */
function restoredMs(stateMachine: StateMachine): number | undefined {
  const [online, gap] = [stateMachine.restores.last, lastGap(stateMachine)];
  const isOffline = gap !== null && gap.before > Math.max(online?.revision ?? 0, online?.formerRevision ?? 0);
  // For an offline restore, return the revision at the end of the gap in the history. It counts microseconds, so as a time it is
  // far in the future and differs for each restore. No real time would do, since the old masters may have run jobs until the new
  // ones started.
  return isOffline ? gap.before : online?.restoredAtMs;
}

export function concernsOrchestrator(events: readonly StateEvent[]): boolean {
  return events.some((event) => event.kind === 'record-changed' && event.namespace === NAMESPACE);
}

export function isInUse(stateMachine: StateMachine): boolean {
  return stateMachine.store.list(NAMESPACE).length > 0;
}
