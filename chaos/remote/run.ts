import path from 'node:path';
import { SeededRandom } from '../../lib/base/index.js';
import { Operator, type ClusterStatus } from '../../lib/client/index.js';
import { checkHistory } from '../checkers/check.js';
import { FairClock } from '../cluster/fair-clock.js';
import { waitFor } from '../cluster/wait.js';
import { Nemesis, type MakeFault } from '../faults/nemesis.js';
import { Network } from '../faults/network.js';
import type { Plan } from '../faults/plan.js';
import type { Evidence } from '../history/evidence.js';
import { History } from '../history/history.js';
import { watchLeaders } from '../leaders.js';
import type { Finished, Surroundings } from '../run-scenario.js';
import type { Scenario } from '../scenario.js';
import { Registers } from '../workloads/registers.js';
import { PLAIN_PROFILES, TaskLauncher } from '../workloads/tasks.js';
import { remoteFault } from './faults.js';
import type { Host, Inventory } from './inventory.js';

export const ROOT = '/tepui-chaos';
export const ROLE = 'tepui-chaos';
const LIMIT_MS = 60_000;
const STATUS_MS = 1000;
/** Includes a TLS handshake with a master that has restarted. */
const SERVING_STATUS_MS = 5000;

export function serves({ leader, members }: ClusterStatus): boolean {
  return (
    leader !== null &&
    members.every(({ healthy, voter, role }) => healthy && voter && /^(leader|follower)$/.test(role))
  );
}

/** A cluster that somebody else runs. */
class RemoteCluster {
  /** There are no proxies to heal: each fault has its own undo. */
  readonly network: Network = new Network([], [], new Map());
  readonly clock: FairClock = new FairClock(() => []);
  readonly operator: Operator;
  private readonly hosts: readonly Host[];

  constructor({ connection, hosts }: Inventory) {
    this.operator = new Operator(connection);
    this.hosts = hosts;
  }

  /** Victims are chosen only while all masters serve, so that a fault never adds to somebody else's. */
  readonly make: MakeFault = async (planned) => {
    const { leader, members } = await this.serving(LIMIT_MS);
    const allowed = this.hosts.filter(({ faults }) => faults.includes(planned.kind));
    const host = planned.kind.endsWith('-leader')
      ? allowed.find(({ master }) => master === leader)
      : allowed[planned.draw % allowed.length];
    if (host === undefined) throw new Error(`the inventory does not allow it on the leader ${leader}`);
    return remoteFault(planned, host, members);
  };

  async awaitServing(limitMs: number, signal?: AbortSignal): Promise<void> {
    await this.serving(limitMs, signal);
  }

  private serving(limitMs: number, signal?: AbortSignal): Promise<ClusterStatus> {
    const look = () =>
      this.operator.status(SERVING_STATUS_MS).then((status) => (serves(status) ? status : null));
    return waitFor(this.clock, 'all masters serve', limitMs, look, signal);
  }
}

/** Runs the plan on the inventory's cluster, and removes its znodes and frameworks. Null when it is interrupted. */
export async function runRemote(
  plan: Plan,
  { workloads, checkers }: Scenario,
  inventory: Inventory,
  { dir, signal, progress }: Surroundings,
): Promise<Omit<Finished, 'notes'> | null> {
  const { connection } = inventory;
  const cluster = new RemoteCluster(inventory);
  const history = new History(path.join(dir, 'history.jsonl'));
  const random = new SeededRandom(plan.seed);
  const registers = workloads.includes('registers')
    ? new Registers(connection, history, random.split(), ROOT)
    : null;
  const profiles = workloads.includes('tasks')
    ? PLAIN_PROFILES.map((profile) => ({ ...profile, role: ROLE }))
    : [];
  const tasks = new TaskLauncher(profiles, connection, history, random.split(), null);
  const nemesis = new Nemesis(plan, cluster.make, cluster, history, progress);
  const record = (data: Evidence) => history.add({ type: 'evidence', data });
  cluster.clock.start();
  try {
    await registers?.start();
    await tasks.start(profiles);
    const fromNs = history.now();
    const stopWatching = watchLeaders(() => cluster.operator.status(STATUS_MS), history);
    await nemesis.run(signal);
    const toNs = history.now();
    await Promise.all([stopWatching(), registers?.stop(), tasks.stop()]);
    const failures = [...nemesis.failures];
    const note = (error: unknown) => void failures.push((error as Error).message);
    await cluster.awaitServing(LIMIT_MS).catch(note);
    if (signal.aborted) {
      progress(`interrupted: ${failures.join('; ') || 'every fault is undone, and all masters serve'}`);
      return null;
    }
    const ended = () => tasks.awaited().length === 0 || null;
    await waitFor(cluster.clock, 'every accepted task has finished', LIMIT_MS, ended, signal).catch(note);
    await registers?.readAll();
    if (profiles.length > 0 && !history.events.some(({ type }) => type === 'update'))
      failures.push(`no task ran: no agent had resources for the role ${ROLE}`);
    record({ kind: 'registers', initial: Object.fromEntries(registers?.initial ?? []) });
    record({ kind: 'traces', tasks: null });
    record({ kind: 'end', fromNs, toNs, failures });
    return { events: history.events, judgement: checkHistory(history.events, checkers) };
  } finally {
    await registers
      ?.remove()
      .catch((error: unknown) => progress(`${ROOT} is left: ${(error as Error).message}`));
    await Promise.all([registers?.close(), tasks.close()]);
    cluster.operator.close();
    cluster.clock.stop();
    history.close();
  }
}
