import { Operator, type TaskSummary } from '../../lib/client/index.js';
import { DevCluster, type DevClusterOptions } from '../support/dev-cluster.js';
import { eventually } from '../support/eventually.js';
import { PATIENCE_MS } from './program.js';

/** `tepui dev --respawn` with three masters, as a framework and an operator see it. */
export class FrameworkCluster {
  readonly dev: DevCluster;
  readonly operator: Operator;

  private constructor(dev: DevCluster) {
    this.dev = dev;
    this.operator = new Operator({ ...dev.connection, timeoutMs: PATIENCE_MS });
  }

  static async start(agents: number, options: DevClusterOptions = {}): Promise<FrameworkCluster> {
    return new FrameworkCluster(await DevCluster.start({ agents, respawn: true, ...options }));
  }

  get zooKeeper(): string {
    return this.dev.announcement.masters.map(({ zk }) => zk).join(',');
  }

  get zkUrl(): string {
    return `zk://${this.zooKeeper}/mesos`;
  }

  async tasks(): Promise<readonly TaskSummary[]> {
    return (await this.operator.tasks({ completed: true })).items;
  }

  /** Kills the leader once all masters are up, waits for the next one, and returns the id of the first. */
  async killLeader(): Promise<string> {
    const before = await eventually(async () => {
      const status = await this.operator.status();
      return status.leader !== null && status.members.every(({ role }) => role !== 'unreachable') && status;
    }, PATIENCE_MS);
    this.dev.signal(before.leader!, 'SIGKILL');
    await eventually(async () => {
      const { leader, term } = await this.operator.status();
      return leader !== null && term > before.term;
    }, PATIENCE_MS);
    return before.leader!;
  }

  async stop(): Promise<void> {
    this.operator.close();
    await this.dev.stop();
  }
}
