import { createHash } from 'node:crypto';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import { CATALOGUE_CHANGE, isDnsClaim, type api } from '../../../protocol/wire/index.js';
import type { ServiceDirectory } from '../directory.js';
import type { NetworkTasks } from './network-tasks.js';

type Service = api.DiscoveredService;

interface Entry {
  /** An encoded `CatalogueChange` with only this service or task. Protobuf merges concatenated messages. */
  readonly bytes: Uint8Array;
  readonly hash: bigint;
}

/** How many recent changes are kept. An agent that is further behind gets the whole catalogue. */
const CHANGES_KEPT = 256;
/** The largest catalogue that is sent, which is below the size limit of a message to an agent. */
const CATALOGUE_LIMIT_BYTES = 15 << 20;
const DIGEST_BITS = 256;

/**
 * Sends the service catalogue to the agents that serve DNS or are in the cluster network. An agent's copy is identified by
 * a digest of its content, which is the same on every master, so an agent that reconnects with a current copy costs one
 * comparison.
 */
export class AgentFeed {
  private readonly directory: Pick<ServiceDirectory, 'services' | 'watch'>;
  private readonly tasks: Pick<NetworkTasks, 'tasks' | 'watch'>;
  private readonly catchUp: () => Promise<void>;
  private readonly entries: Map<string, Entry> = new Map();
  /** The recent changes, oldest first: the digest before each, and the names of the services or tasks that it changed. */
  private readonly changes: { readonly from: string; readonly names: readonly string[] }[] = [];
  private readonly waiting: Map<AgentId, (isChanged: boolean) => void> = new Map();
  /**
   * Caches the encoded answers that lead to the present digest. The key is the first index of `changes` that an answer
   * covers, or -1 for the whole catalogue.
   */
  private readonly answers: Map<number, Uint8Array> = new Map();
  private sum = 0n;
  private following = false;

  /** `catchUp` must resolve when `directory` and `tasks` reflect all entries that were committed before its call. */
  constructor(directory: AgentFeed['directory'], tasks: AgentFeed['tasks'], catchUp: () => Promise<void>) {
    this.tasks = tasks;
    this.directory = directory;
    this.catchUp = catchUp;
  }

  /**
   * Resolves with a `CatalogueChange` once the catalogue's digest differs from `digest`. If the same agent calls again
   * meanwhile, the earlier call rejects.
   */
  async changeSince(agentId: AgentId, digest: string): Promise<Uint8Array> {
    for (;;) {
      // Catch up first, so that an agent that comes from another master never gets an older catalogue.
      await this.catchUp();
      this.follow();
      if (digest !== this.digest) return this.answer(digest);
      this.waiting.get(agentId)?.(false);
      if (!(await new Promise<boolean>((resolve) => this.waiting.set(agentId, resolve))))
        throw new TepuiError('INVALID_ARGUMENT', 'the agent has asked for the catalogue again');
    }
  }

  private get digest(): string {
    return this.sum.toString(16);
  }

  private follow(): void {
    if (this.following) return;
    this.following = true;
    for (const name of [...this.directory.services.keys(), ...this.tasks.tasks.keys()]) this.read(name);
    this.directory.watch(({ changed, removed }) =>
      this.take([...changed, ...removed].map(({ name }) => name)),
    );
    this.tasks.watch((keys) => this.take(keys));
  }

  private take(names: readonly string[]): void {
    const from = this.digest;
    const shown = names.flatMap((name) => (this.read(name) ? name : []));
    if (shown.length === 0) return;
    if (this.changes.push({ from, names: shown }) > CHANGES_KEPT) this.changes.shift();
    this.answers.clear();
    for (const wake of this.waiting.values()) wake(true);
    this.waiting.clear();
  }

  /** Rereads a service or task from its source, and returns whether its entry changed. */
  private read(name: string): boolean {
    const service = this.directory.services.get(name);
    const task = this.tasks.tasks.get(name);
    const before = this.entries.get(name)?.hash ?? 0n;
    if (service !== undefined) this.entries.set(name, entryOf([neededByAgents(service)], []));
    else if (task !== undefined) this.entries.set(name, entryOf([], [task]));
    else this.entries.delete(name);
    const hash = this.entries.get(name)?.hash ?? 0n;
    this.sum = BigInt.asUintN(DIGEST_BITS, this.sum + hash - before);
    return hash !== before;
  }

  private answer(known: string): Uint8Array {
    const first = this.changes.findLastIndex(({ from }) => from === known);
    const bytes = this.answers.get(first) ?? this.encode(first);
    this.answers.set(first, bytes);
    if (bytes.length <= CATALOGUE_LIMIT_BYTES) return bytes;
    throw new TepuiError(
      'TOO_LARGE',
      `the catalogue has ${bytes.length} bytes, and agents can copy ${CATALOGUE_LIMIT_BYTES}; they ask a master for each name`,
    );
  }

  private encode(first: number): Uint8Array {
    const complete = first < 0;
    const names = [
      ...new Set(complete ? this.entries.keys() : this.changes.slice(first).flatMap((one) => one.names)),
    ];
    const removed = names.filter((name) => !this.entries.has(name));
    return Buffer.concat([
      ...names.flatMap((name) => this.entries.get(name)?.bytes ?? []),
      CATALOGUE_CHANGE.encode({ digest: this.digest, complete, services: [], removed, tasks: [] }),
    ]);
  }
}

function entryOf(services: Service[], tasks: api.NetworkTask[]): Entry {
  const bytes = CATALOGUE_CHANGE.encode({ digest: '', complete: false, services, removed: [], tasks });
  return { bytes, hash: BigInt(`0x${createHash('sha256').update(bytes).digest('hex')}`) };
}

/**
 * Reduces a service's entry to what agents need. Labels and versions are dropped, and a route becomes an empty marker.
 * Outside the cluster network, routes, the role and instance ids go too, as do the instances that have no DNS name.
 */
function neededByAgents(service: Service): Service {
  const { name, role, network, created_ms, ports, earlier, instances, vacancies } = service;
  const order = Object.entries(service.claims?.order ?? {}).filter(([id]) => isDnsClaim(id));
  const bare = (all: Service['ports']): api.DiscoveredServiceEarlier => ({
    labels: {},
    ports: all.map(({ name, protocol, lb, address_lb, ruled }) => ({
      name,
      protocol,
      labels: {},
      ...(network && (lb ?? address_lb ?? ruled) && { lb: { mode: '', port: 0, hosts: [], path: '' } }),
    })),
  });
  return {
    name,
    role: network === undefined ? '' : role,
    ...(network && { network }),
    ...(order.length > 0 && { claims: { order: Object.fromEntries(order) } }),
    created_ms,
    ...bare(ports),
    earlier: earlier.map((one) => bare(one.ports)),
    instances: instances
      .filter((one) => one.ready || one.ordinal !== undefined || one.cluster_network)
      .map(({ gateway: _gateway, ...one }) => ({
        ...one,
        id: one.cluster_network ? one.id : '',
        agent_id: '',
        version: 0,
      })),
    vacancies,
  };
}
