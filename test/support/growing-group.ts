import { TepuiError, Tree, type ClusterStatus, type Operator } from '../../lib/client/index.js';
import { LoopbackCluster, freeListeners, type Listeners } from './loopback-cluster.js';
import { tepui, type Ending, type TepuiProcess } from './tepui-process.js';

/** A cluster whose masters are added and removed with the operator's own commands. */
export class GrowingGroup extends LoopbackCluster {
  readonly addresses: readonly string[];
  readonly operator: Operator;
  private readonly listeners: ReadonlyMap<string, Listeners>;

  private constructor(listeners: ReadonlyMap<string, Listeners>) {
    super();
    this.listeners = listeners;
    this.addresses = [...listeners.values()].map(({ grpc }) => grpc);
    this.operator = this.connect({ addresses: this.addresses });
  }

  /** Picks addresses for masters of these ids. The first one founds the cluster alone. */
  static async of(ids: readonly string[]): Promise<GrowingGroup> {
    const listeners = new Map<string, Listeners>();
    for (const id of ids) listeners.set(id, await freeListeners());
    const group = new GrowingGroup(listeners);
    const [first] = ids as [string];
    const listen = { ...listeners.get(first)!, zookeeper: 'off', http: 'off' };
    group.launch('master', { id: first, listen, members: { [first]: listen.peer } });
    await group.until(`${first} leads`, ({ leader }) => leader === first);
    return group;
  }

  /** Runs `tepui members …` against the cluster. */
  members(...args: readonly string[]): Promise<Ending> {
    return tepui(['members', ...args, '--masters', this.addresses.join(','), '--timeout', '20']);
  }

  /** Adds a master and starts it with its join token. It knows only the address of the master `via`. */
  async join(id: string, via: string): Promise<void> {
    const { stdout, stderr, code } = await this.members('add', id, '--json');
    if (code !== 0) throw new Error(`members add: ${stderr}`);
    const { token } = JSON.parse(stdout) as { token: string };
    this.startWith(id, token, via);
  }

  startWith(id: string, token: string, via: string): TepuiProcess {
    const { grpc, peer } = this.listeners.get(id)!;
    const listeners = `--listen-grpc ${grpc} --listen-peer ${peer} --listen-zookeeper off --listen-http off`;
    const how = ['--join', token, '--masters', this.listeners.get(via)!.peer];
    return this.spawn('master', id, [
      '--id',
      id,
      '--data-dir',
      this.dataDir(id),
      ...listeners.split(' '),
      ...how,
    ]);
  }

  /** Waits for a master to exit by itself, and returns its exit code and output. */
  async ended(id: string): Promise<Ending> {
    const process = this.processes.get(id)!;
    await this.until(`${id} has ended`, () => process.hasEnded);
    return process.whenEnded;
  }

  async until(what: string, reached: (status: ClusterStatus) => boolean): Promise<void> {
    await this.waitFor(what, async () => reached(await this.operator.status(1000)));
  }

  /**
   * Waits until exactly these masters vote, and that is committed. A change takes effect when it is proposed, and may
   * be lost.
   */
  untilVoters(...ids: readonly string[]): Promise<void> {
    let seenAt = Infinity;
    return this.until(`${ids.join(', ')} vote`, ({ leader, members }) => {
      const voters = members.filter(({ voter, role }) => voter && role !== 'unreachable');
      const serving = voters.every(({ healthy, role }) => healthy && role !== 'candidate');
      const leading = members.find(({ id }) => id === leader);
      const reached = serving && voters.map(({ id }) => id).join() === ids.join();
      if (!reached || leading === undefined) {
        seenAt = Infinity;
        return false;
      }
      seenAt = Math.min(seenAt, leading.lastIndex);
      return leading.commitIndex >= seenAt;
    });
  }
}

/**
 * Clients that each create znodes one after another without a pause, and record which writes succeeded and which
 * failed.
 */
export class Writers {
  readonly acknowledged: string[] = [];
  readonly failures: string[] = [];
  private readonly tree: Tree;
  private readonly loops: Promise<void>[];
  private stopped = false;

  constructor(addresses: readonly string[], count: number) {
    this.tree = new Tree({ addresses });
    this.loops = Array.from({ length: count }, (_, i) => this.loop(i));
  }

  /** Returns the znodes whose creation was acknowledged, but that do not exist. */
  async lost(): Promise<string[]> {
    const found = await Promise.all(
      this.acknowledged.map(async (name) => ((await this.tree.get(name)) === null ? [name] : [])),
    );
    return found.flat();
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await Promise.all(this.loops);
  }

  /** Stops without waiting for the pending writes, which would never be answered if all masters are gone. */
  async close(): Promise<void> {
    this.stopped = true;
    await this.tree.close();
    await Promise.all(this.loops);
  }

  private async loop(writer: number): Promise<void> {
    for (let n = 0; !this.stopped; n++) {
      const name = `/w${writer}-${n}`;
      try {
        await this.tree.create(name, Buffer.from(name));
        this.acknowledged.push(name);
      } catch (error) {
        this.failures.push(`${name}: ${error instanceof TepuiError ? error.code : String(error)}`);
      }
    }
  }
}
