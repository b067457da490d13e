import { Operator, TepuiError, Tree } from '../../lib/client/index.js';
import { LoopbackCluster, freeListeners, type Listeners } from './loopback-cluster.js';
import type { Ending, TepuiProcess } from './tepui-process.js';

interface LoneOptions {
  /** The address of the master's HTTP listener, which is off by default. */
  readonly http?: string;
  /** The client's token, for a master that is configured with `auth`. */
  readonly token?: string;
}

/** A cluster of one master in a directory of the test's choice, and a client that remembers what was acknowledged. */
export class LoneMaster {
  readonly dataDir: string;
  readonly address: string;
  /** The address of the master's ZooKeeper listener. */
  readonly listener: string;
  /** The znodes, with their data, whose creation was acknowledged and whose deletion was not. */
  readonly promised: Map<string, Buffer> = new Map();
  process: TepuiProcess | null = null;
  private readonly cluster: LoopbackCluster;
  private readonly token: string | undefined;
  private tree: Tree | null = null;
  private created = 0;

  private constructor(cluster: LoopbackCluster, { grpc, zookeeper }: Listeners, token: string | undefined) {
    this.cluster = cluster;
    this.token = token;
    this.dataDir = cluster.dataDir('m1');
    this.address = grpc;
    this.listener = zookeeper;
  }

  /** Configures a master in `directory` without starting it. `more` has further keys of its configuration. */
  static async in(directory: string, more: object = {}, options: LoneOptions = {}): Promise<LoneMaster> {
    const cluster = new LoopbackCluster(directory);
    const listen = { ...(await freeListeners()), http: options.http ?? 'off' };
    cluster.writeConfig('master', { id: 'm1', listen, members: { m1: listen.peer }, ...more });
    return new LoneMaster(cluster, listen, options.token);
  }

  /** Starts the master and waits until it leads. `before` has bash commands to run first, such as `ulimit`. */
  async start(before?: string, program?: string): Promise<void> {
    await this.end();
    const process = this.cluster.start('master', 'm1', { before, program });
    this.process = process;
    // Close the client when the master exits, so that unanswered calls fail at once.
    void process.whenEnded.then(() => this.closeTree());
    this.tree = new Tree({ addresses: [this.address], callTimeoutMs: 3_000 });
    const operator = new Operator({ addresses: [this.address], token: this.token });
    const leads = async (): Promise<boolean> => {
      if (process.hasEnded) return true;
      const { leader, members } = await operator.status(1000);
      return leader === 'm1' && members[0]!.healthy;
    };
    await this.cluster.waitFor('a leader', leads).finally(() => operator.close());
    if (process.hasEnded) throw new Error(`it ended: ${this.cluster.logs()}`);
  }

  async whenEnded(): Promise<Ending> {
    const ending = await this.process!.whenEnded;
    await this.closeTree();
    return ending;
  }

  async end(): Promise<void> {
    await this.closeTree();
    await this.process?.end();
  }

  /** Creates a znode with incompressible data. Returns null if that was acknowledged, and otherwise the error's code. */
  async create(sizeBytes: number): Promise<string | null> {
    const name = `/n${this.created++}`;
    const data = noise(sizeBytes, this.created);
    const code = await this.codeOf((tree) => tree.create(name, data));
    if (code === null) this.promised.set(name, data);
    return code;
  }

  async delete(name: string): Promise<string | null> {
    const code = await this.codeOf((tree) => tree.delete(name));
    if (code === null) this.promised.delete(name);
    return code;
  }

  /** Returns the names of the acknowledged znodes that are missing or have other data. */
  async broken(): Promise<string[]> {
    const wrong: string[] = [];
    for (const [name, data] of this.promised) {
      const found = await this.tree!.get(name).catch(() => null);
      if (found === null || Buffer.compare(found.data, data) !== 0) wrong.push(name);
    }
    return wrong;
  }

  private async codeOf(call: (tree: Tree) => Promise<unknown>): Promise<string | null> {
    if (this.tree === null) return 'UNREACHABLE';
    try {
      await call(this.tree);
      return null;
    } catch (error) {
      return error instanceof TepuiError ? error.code : String(error);
    }
  }

  private async closeTree(): Promise<void> {
    const { tree } = this;
    this.tree = null;
    await tree?.close();
  }
}

function noise(sizeBytes: number, seed: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes);
  let state = (seed * 2_654_435_761) >>> 0 || 1;
  for (let i = 0; i < sizeBytes; i++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    bytes[i] = state & 0xff;
  }
  return bytes;
}
