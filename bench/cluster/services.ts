// The tasks as instances of services, which the leader's orchestrator places and launches.
import { setTimeout as delay } from 'node:timers/promises';
import { Operator } from '../../lib/client/index.js';
import { TASK } from './frameworks.js';
import type { Masters } from './masters.js';

const SPECS_PER_APPLY = 250;
const POLL_MS = 1000;

export class ServiceLoad {
  /** Instances of the services whose deployments are complete. */
  deployed = 0;
  private isClosed = false;
  private readonly operator: Operator;

  private constructor(address: string) {
    this.operator = new Operator({ addresses: [address], timeoutMs: 600_000 });
  }

  /** It calls a follower, so that the leader's time is that of the launches alone. */
  static async open(masters: Masters): Promise<ServiceLoad> {
    const { leader } = await masters.status();
    return new ServiceLoad(masters.all.find(({ id }) => id !== leader)!.grpc);
  }

  /** Applies the services, and follows them until it is closed. */
  async deploy(services: number, tasks: number): Promise<void> {
    const specs = Array.from({ length: services }, (_, i) => ({
      name: `s${i}`,
      command: `sleep ${600 + i}`,
      instances: Math.floor((tasks + i) / services),
      cpus: TASK.cpus,
      mem: TASK.memMb,
    }));
    for (let i = 0; i < services; i += SPECS_PER_APPLY)
      await this.operator.services.apply(specs.slice(i, i + SPECS_PER_APPLY));
    const instances = new Map(specs.map((spec) => [spec.name, spec.instances]));
    while (!this.isClosed && this.deployed < tasks) {
      await delay(POLL_MS);
      const { items } = await this.operator.services.list();
      this.deployed = items
        .filter(({ deployment }) => deployment?.state === 'complete')
        .reduce((sum, { name }) => sum + instances.get(name)!, 0);
    }
  }

  close(): void {
    this.isClosed = true;
    this.operator.close();
  }
}
