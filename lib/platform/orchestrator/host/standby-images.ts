// Which images each agent should keep as a standby, which containers' files it must keep, and which agents have a service's images.
import { createHash } from 'node:crypto';
import { TepuiError, index, unindex } from '../../../base/primitives/index.js';
import { storedImageKeys } from '../../../cluster/master/health/index.js';
import { containersOf } from '../../../workloads/spec/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { MOST_STANDBY_IMAGES, STANDBY_IMAGES, imageKey } from '../../../protocol/wire/index.js';
import { splitOwner, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';
import { pinnedImages } from '../services/standbys.js';
import type { OrchestratorView } from './view.js';

interface Entry {
  readonly standbys: readonly string[];
  readonly images: readonly string[];
  readonly role: string;
  readonly priority: number;
  /** The agent and id of each container's writable layer that is kept, for running and for ended instances. */
  readonly files: readonly (readonly [agentId: string, filesId: string])[];
}

/** The agents that can start the service's current version without a registry. Null if it has no image. */
export function imageHolders(stateMachine: StateMachine, world: World, name: string): string[] | null {
  const records = new ServiceRecords(world, name);
  const [desired, status] = [records.desired(), records.status()];
  const count =
    desired === null ? 0 : containersOf(desired.spec).filter(({ image }) => image !== undefined).length;
  if (desired === null || count === 0) return null;
  const keys = status === null ? [] : pinnedImages(desired, status).map(imageKey);
  const standbys = (status?.standbys ?? []).filter((agentId) => {
    const stored = storedImageKeys(stateMachine, agentId);
    return keys.length === count && keys.every((key) => stored.includes(key));
  });
  const started = records
    .instances()
    .filter(({ hash, readyMs }) => hash === desired.hash && readyMs !== undefined);
  return [...new Set([...started.map(({ agentId }) => agentId), ...standbys])];
}

/** Answers the agents' long polls for their standby images and kept files (the question `images`). */
export class StandbyImageFeed {
  private readonly view: OrchestratorView;
  private readonly byService: Map<Owner, Entry> = new Map();
  private readonly byAgent: Map<string, Set<Owner>> = new Map();
  private readonly waiting: Map<string, (isChanged: boolean) => void> = new Map();
  private isFollowing = false;

  constructor(view: OrchestratorView) {
    this.view = view;
  }

  /** Resolves with the agent's `StandbyImages` once their digest differs from `known`. Only one call can wait for each agent. */
  async listAfter(agentId: string, known: string): Promise<Uint8Array> {
    if (!this.isFollowing) this.follow();
    for (;;) {
      const wanted = this.imagesFor(agentId);
      const [images, roles] = [wanted.map(([image]) => image), wanted.map(([, role]) => role)];
      const files = this.entriesOf(agentId)
        .flatMap((entry) => entry.files)
        .flatMap(([holder, filesId]) => (holder === agentId ? filesId : []));
      const text = [...wanted, ...files].join();
      const digest = text === '' ? '' : createHash('sha256').update(text).digest('hex');
      if (digest !== known) return STANDBY_IMAGES.encode({ digest, images, roles, kept_files: files });
      this.waiting.get(agentId)?.(false);
      if (!(await new Promise<boolean>((resolve) => this.waiting.set(agentId, resolve))))
        throw new TepuiError('INVALID_ARGUMENT', 'the agent has asked for its images again');
    }
  }

  private entriesOf(agentId: string): Entry[] {
    return [...(this.byAgent.get(agentId) ?? [])].sort().map((owner) => this.byService.get(owner)!);
  }

  private imagesFor(agentId: string): [image: string, role: string][] {
    const entries = this.entriesOf(agentId).filter(({ standbys }) => standbys.includes(agentId));
    const roles = new Map<string, string>();
    for (const { images, role } of entries.sort((a, b) => b.priority - a.priority))
      for (const image of images) if (!roles.has(image)) roles.set(image, role);
    return [...roles].slice(0, MOST_STANDBY_IMAGES);
  }

  private follow(): void {
    this.isFollowing = true;
    for (const owner of this.view.world().owners()) this.read(owner);
    this.view.listen((owners) => owners.forEach((owner) => this.read(owner)));
  }

  private read(owner: Owner): void {
    const [before, after] = [this.byService.get(owner), readEntry(this.view.world(), owner)];
    if (JSON.stringify(before) === JSON.stringify(after)) return;
    const [former, present] = [agentsOf(before), agentsOf(after)];
    if (after === undefined) this.byService.delete(owner);
    else this.byService.set(owner, after);
    for (const agentId of former) unindex(this.byAgent, agentId, owner);
    for (const agentId of present) index(this.byAgent, agentId, owner);
    for (const agentId of [...former, ...present]) {
      this.waiting.get(agentId)?.(true);
      this.waiting.delete(agentId);
    }
  }
}

function agentsOf(entry: Entry | undefined): string[] {
  return entry === undefined ? [] : [...entry.standbys, ...entry.files.map(([agentId]) => agentId)];
}

function readEntry(world: World, owner: Owner): Entry | undefined {
  const { kind, name } = splitOwner(owner);
  if (kind !== 'service') return undefined;
  const records = new ServiceRecords(world, name);
  const status = records.status();
  if (status === null) return undefined;
  // Use the version that the standbys were chosen for, since a newer one may have other constraints.
  const version = records.version(status.deployment.version);
  const instances = records.desired()?.spec.restart.keepFiles === true ? records.instances() : [];
  const files = [...instances, ...(status.keptFiles ?? [])].flatMap(({ agentId, filesId }) =>
    filesId === undefined ? [] : [[agentId, filesId] as const],
  );
  if (status.standbys === undefined && files.length === 0) return undefined;
  return {
    standbys: status.standbys ?? [],
    images: version === null ? [] : pinnedImages(version, status),
    role: version?.spec.role ?? '',
    priority: version?.spec.priority ?? 0,
    files,
  };
}
