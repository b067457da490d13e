import { planBalancer } from '../../../lib/platform/discovery/balancer/plan.js';
import type { Fleet } from './fleet.js';
import type { Observer } from './events.js';
import type { Leader } from './leader.js';
import type { Task } from './task.js';

/** Where `tepui lb` would send a request for the host name `SERVICE.test`. Without a leader it keeps its last plan. */
export class Balancer implements Observer {
  private readonly servers = new Map<string, readonly Task[]>();
  /** The servers of the last plan at which no task of their service was ever told to listen. */
  strays: string[] = [];
  /** When each task that had traffic lost it. */
  readonly leftMs = new Map<Task, number>();
  private readonly cluster: Fleet;
  private followed: Leader | null = null;

  constructor(cluster: Fleet) {
    this.cluster = cluster;
  }

  routed(service: string): readonly Task[] {
    return this.servers.get(service) ?? [];
  }

  elected(leader: Leader): void {
    if (leader === this.followed) return;
    this.followed = leader;
    const update = (): void => leader.host.deliver(() => this.update(leader));
    leader.directory.watch(update);
    void leader.directory.refresh().then(update);
  }

  private update({ directory }: Leader): void {
    const { releases, events, time } = this.cluster;
    const { frontends, backends } = planBalancer(directory.services.values(), { sharedPort: 80 });
    this.strays = [];
    for (const {
      spec: { name },
    } of releases.services()) {
      const rule = frontends[0]!.rules.find(({ host }) => host === `${name}.test`);
      const servers = backends.find((one) => one.name === rule?.backend)?.servers ?? [];
      const now = servers.flatMap((server) => {
        const task = this.cluster
          .tasksOf(name)
          .findLast(({ agent, env }) => `${agent.ip}:${env['PORT0']}` === server);
        if (task === undefined) this.strays.push(`${server} of ${name}`);
        return task ?? [];
      });
      const before = this.routed(name);
      const gone = before.filter((task) => !now.includes(task));
      if (gone.length === 0 && now.length === before.length) continue;
      this.servers.set(name, now);
      for (const task of now) this.leftMs.delete(task);
      for (const task of gone) this.leftMs.set(task, time.nowMs);
      time.note('balancer', () => `${name}: ${now.map(({ id }) => id).join(' ') || 'no server'}`);
      events.emit('rerouted', name, gone);
    }
  }
}
