import type { Desired } from '../../../lib/platform/orchestrator/engine/core.js';
import type { RecordClaim } from '../../../lib/platform/orchestrator/engine/world.js';
import { NAMESPACE, decodeRecord, ownerOfKey } from '../../../lib/platform/orchestrator/index.js';
import type { JobSpec, ServiceSpec, Spec } from '../../../lib/workloads/spec/index.js';
import type { StateEvent } from '../../../lib/consensus/state/index.js';
import type { Events, Observer } from './events.js';
import type { Masters } from './masters.js';
import { parseProgram } from './program.js';
import type { Release } from './release.js';
import type { Time } from './time.js';

interface Parts {
  readonly time: Time;
  readonly events: Events;
  readonly masters: Masters;
}

/** The history of what was asked for. It reads the specs in the log, and nothing that a core concluded. */
export class Releases implements Observer {
  /** By name, oldest first. A scenario gives no service the name of a job. */
  private readonly history = new Map<string, Release[]>();
  private readonly byTask = new Map<string, Release>();
  /** When the masters decided to launch each task. */
  readonly claimedMs: Map<string, number> = new Map();
  /** The id of the agent that they chose for each task. */
  readonly claimedOn: Map<string, string | undefined> = new Map();
  private readonly cluster: Parts;

  constructor(cluster: Parts) {
    this.cluster = cluster;
  }

  of<S extends Spec = ServiceSpec>(name: string): Release<S>[] {
    return (this.history.get(name) ?? []) as Release<S>[];
  }

  /** Those that were in force at some time since then. */
  since(name: string, fromMs: number): Release<ServiceSpec>[] {
    return this.of(name).filter(({ untilMs }) => untilMs >= fromMs);
  }

  /** Without the shared volumes, which run nothing. */
  services(): Release<ServiceSpec>[] {
    return this.current<ServiceSpec>('service').filter(({ spec }) => !spec.shared);
  }

  jobs(): Release<JobSpec>[] {
    return this.current('job');
  }

  /** Forgets what was asked for after that time, as a cluster does that is rebuilt from a backup. */
  rewind(toMs: number): void {
    for (const [name, all] of this.history) {
      const kept = all.filter(({ fromMs }) => fromMs <= toMs);
      if (kept.length === 0) this.history.delete(name);
      else this.history.set(name, kept);
    }
  }

  launchedAs(taskId: string): Release | null {
    return this.byTask.get(taskId) ?? null;
  }

  committed(events: readonly StateEvent[]): void {
    for (const event of events) {
      if (event.kind !== 'record-changed' || event.namespace !== NAMESPACE) continue;
      const { key } = event;
      const name = ownerOfKey(key).replace(/^\w+\//, '');
      const stored = this.cluster.masters.log.stateMachine.store.get(NAMESPACE, key);
      if (stored === null) continue;
      if (!key.includes('#')) this.add(name, decodeRecord(stored.value) as Desired<Spec>);
      else if (/#(?:instance|task)\//.test(key)) this.claim(name, decodeRecord(stored.value));
    }
  }

  private current<S extends Spec>(kind: Spec['kind']): Release<S>[] {
    const all = [...this.history.values()].map((releases) => releases.at(-1)!);
    return all.filter(({ spec }) => spec.kind === kind) as Release<S>[];
  }

  private add(name: string, desired: Desired<Spec>): void {
    const { time, events } = this.cluster;
    const before = this.history.get(name)?.at(-1);
    const release: Release = {
      ...desired,
      ...('stopped' in desired && { spec: { ...(desired.spec as ServiceSpec), instances: 0 } }),
      program: parseProgram(desired.spec.command),
      fromMs: time.nowMs,
      untilMs: Infinity,
    };
    if (before !== undefined) before.untilMs = time.nowMs;
    this.history.set(name, [...this.of<Spec>(name), release]);
    time.note('spec', () => describe(release));
    events.emit('released', release, before);
  }

  private claim(name: string, { taskIds = [], agentId, version }: RecordClaim & { version?: number }): void {
    const release = this.of<Spec>(name).findLast((one) => one.version === (version ?? one.version));
    for (const id of taskIds) {
      if (release === undefined || this.byTask.has(id)) continue;
      this.byTask.set(id, release);
      this.claimedMs.set(id, this.cluster.time.nowMs);
      this.claimedOn.set(id, agentId);
    }
  }
}

function describe({ spec, version, deleted, cause, promoted, rollback }: Release): string {
  if (deleted === true) return `${spec.name} is removed`;
  const service = spec.kind === 'service' ? ` × ${spec.instances}, by ${cause}` : '';
  const why = rollback === undefined ? '' : ` (${rollback.reason})`;
  return `${spec.name} version ${version}: \`${String(spec.command)}\`${service}${why}${promoted ? ', promoted' : ''}`;
}
