import { freePorts } from '../../chaos/cluster/ports.js';
import { ProxyNetwork, linksAmong } from '../../chaos/faults/network.js';
import { must } from '../../lib/base/primitives/index.js';
import type { ClusterStatus, Operator } from '../../lib/client/index.js';
import { LoopbackCluster, freeListeners, type Listeners } from './loopback-cluster.js';

const IDS = ['m1', 'm2', 'm3'];

/** Three real masters, each with a ZooKeeper listener, and a proxy for each direction between two of them. */
export class PartitionedGroup extends LoopbackCluster {
  readonly network: ProxyNetwork;
  /** The masters' gRPC addresses. */
  readonly addresses: string[];
  private readonly listeners: ReadonlyMap<string, Listeners>;
  private readonly operator: Operator;

  private constructor(listeners: ReadonlyMap<string, Listeners>, network: ProxyNetwork) {
    super();
    this.listeners = listeners;
    this.network = network;
    this.addresses = [...listeners.values()].map(({ grpc }) => grpc);
    this.operator = this.connect({ addresses: this.addresses });
  }

  /** Starts the masters, and resolves when all serve. `zookeeper` is that section of each master's configuration. */
  static async start(zookeeper: object = {}): Promise<PartitionedGroup> {
    const listeners = new Map<string, Listeners>();
    for (const id of IDS) listeners.set(id, await freeListeners());
    const targets = new Map(Array.from(listeners, ([id, { peer }]) => [id, Number(peer.split(':')[1])]));
    const network = new ProxyNetwork(IDS, await freePorts(linksAmong(IDS).length), targets);
    await network.open();
    const group = new PartitionedGroup(listeners, network);
    for (const [id, listen] of listeners) {
      const others = network.linksFrom(id).map((link) => {
        return [link.to, `127.0.0.1:${network.link(link).port}`] as const;
      });
      // Without `membersOnly`, the masters would dial each other directly and bypass the proxies.
      const members = { members: { [id]: listen.peer, ...Object.fromEntries(others) }, membersOnly: true };
      group.launch('master', { id, listen: { ...listen, http: 'off' }, ...members, zookeeper });
    }
    await group.serving();
    return group;
  }

  listener(id: string): string {
    return must(this.listeners.get(id), id).zookeeper;
  }

  others(id: string): string[] {
    return IDS.filter((one) => one !== id);
  }

  status(): Promise<ClusterStatus> {
    return this.operator.status(1000);
  }

  /** Waits until one of `among` leads, and returns its id. */
  leader(among: readonly string[] = IDS): Promise<string> {
    return this.waitFor(`one of ${among.join(', ')} leads`, async () => {
      const { members } = await this.status();
      return members.find(({ id, role }) => role === 'leader' && among.includes(id))?.id;
    });
  }

  /** Transfers leadership to `id`, and waits until it also serves. The transfer itself returns one commit before that. */
  async handOver(id: string): Promise<void> {
    await this.waitFor(`${id} takes over`, async () => {
      // This is retried, since it is refused while `id` has been silent for an election timeout, as on a busy host.
      await this.operator.transferLeadership(id);
      await this.serving();
      return (await this.leader()) === id;
    });
  }

  async serving(): Promise<void> {
    await this.waitFor('all of them serve', async () => {
      const { leader, members } = await this.status();
      const able = members.filter(
        ({ role, healthy }) => healthy && (role === 'leader' || role === 'follower'),
      );
      return leader !== null && able.length === IDS.length;
    });
  }

  /** Partitions `id` from the other masters. Returns a function that heals the partition. */
  cutOff(id: string): () => void {
    const links = [...this.network.linksFrom(id), ...this.network.linksTo(id)];
    const undo = links.map((link) => this.network.link(link).sever());
    return () => {
      for (const one of undo) one();
    };
  }

  override async stop(): Promise<void> {
    this.network.healAll();
    await super.stop('SIGKILL');
    this.network.close();
  }
}
