import assert from 'node:assert/strict';
import type { master, mesos } from '../../lib/protocol/wire/index.js';
import { DevCluster } from './dev-cluster.js';
import { eventually } from './eventually.js';
import { MesosSubscription } from './mesos-client.js';

export const TIMEOUT_MS = 90_000;

/** Three masters that are restarted when they die, one agent, and one framework in role `db` on the HTTP API. */
export class OperatedCluster extends DevCluster {
  readonly updates: mesos.TaskStatus[] = [];
  private readonly offers: Map<string, mesos.Offer> = new Map();
  private subscription: MesosSubscription | null = null;
  private frameworkId = '';
  private turn = 0;
  private stopped = false;

  protected override async setUp(): Promise<void> {
    await super.setUp({ respawn: true });
    void this.staySubscribed();
  }

  get agentDir(): string {
    return this.dataDir('own');
  }

  override async stop(): Promise<void> {
    this.stopped = true;
    this.subscription?.close();
    await super.stop();
  }

  /** Kills the agent if one runs, but not its tasks, and starts one with this configuration. */
  async restartAgent(config: object): Promise<void> {
    if (this.processes.get('own')?.hasEnded === false) await this.endKeepingTasks('own', 'SIGKILL');
    this.launch('agent', { id: 'own', hostname: 'own.test', masters: this.grpcAddresses, ...config });
  }

  /**
   * Kills the leader. Unlike `killLeader`, it does not wait for the election, so the test's next calls meet the
   * failover.
   */
  async startFailover(): Promise<void> {
    const { get_master } = await this.read('GET_MASTER');
    const { port } = get_master.master_info!;
    this.signal(this.announcement.masters.find(({ http }) => http?.endsWith(`:${port}`))!.id, 'SIGKILL');
  }

  /** Tries the masters in turn until one of them can serve the request. */
  async request(route: string, body?: object): Promise<{ status: number; text: string }> {
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    };
    return eventually(async () => {
      const response = await fetch(`http://${this.nextAddress()}${route}`, body === undefined ? {} : post);
      const text = await response.text();
      return response.status !== 503 && { status: response.status, text };
    }, TIMEOUT_MS);
  }

  async change(route: string, body: object): Promise<void> {
    const { status, text } = await this.request(route, body);
    assert.ok(status < 300, `${status}: ${text}`);
  }

  async read<T extends 'GET_MASTER' | 'GET_AGENTS'>(type: T): Promise<Extract<master.Response, { type: T }>> {
    return JSON.parse((await this.request('/api/v1', { type })).text) as Extract<
      master.Response,
      { type: T }
    >;
  }

  /** Waits for an offer with a resource that `wanted` accepts, and declines the other offers. */
  offer(wanted: (resource: mesos.Resource) => boolean): Promise<mesos.Offer> {
    const find = async (): Promise<mesos.Offer | undefined> => {
      for (const offer of this.offers.values()) {
        if (offer.resources?.some(wanted) === true) return offer;
        this.offers.delete(offer.id.value);
        await this.subscription?.call({
          type: 'DECLINE',
          decline: { offer_ids: [offer.id], filters: { refuse_seconds: 0.2 } },
        });
      }
      return undefined;
    };
    return eventually(find, TIMEOUT_MS, `an offer with ${String(wanted)}`);
  }

  /** Sends the operation with one offer after another until a master accepts the call. */
  async accept(
    wanted: (resource: mesos.Resource) => boolean,
    operation: (offer: mesos.Offer) => mesos.OfferOperation,
  ): Promise<void> {
    for (;;) {
      const offer = await this.offer(wanted);
      this.offers.delete(offer.id.value);
      const accept = {
        offer_ids: [offer.id],
        operations: [operation(offer)],
        filters: { refuse_seconds: 0 },
      };
      const reply = await this.subscription?.call({ type: 'ACCEPT', accept }).catch(() => null);
      if (reply?.status === 202) return;
    }
  }

  /**
   * Launches a task, and again if it is dropped for a stale offer. Resolves with its first update in `state`, or its
   * end.
   */
  async run(
    id: string,
    wanted: (resource: mesos.Resource) => boolean,
    task: (offer: mesos.Offer) => Partial<mesos.TaskInfo>,
    state: mesos.TaskState,
  ): Promise<mesos.TaskStatus> {
    for (;;) {
      const seen = this.updates.length;
      await this.accept(wanted, (offer) => {
        const info = { name: id, task_id: { value: id }, agent_id: offer.agent_id, ...task(offer) };
        return { type: 'LAUNCH', launch: { task_infos: [info] } };
      });
      const status = await this.update(id, state, seen);
      if (status.state !== 'TASK_DROPPED') return status;
    }
  }

  /** Waits for a status update of the task that is in `state`, or that is terminal. */
  update(id: string, state: mesos.TaskState, from = 0): Promise<mesos.TaskStatus> {
    const counts = (one: mesos.TaskStatus): boolean =>
      one.task_id.value === id &&
      (one.state === state || !/STAGING|STARTING|RUNNING|KILLING|UNREACHABLE/.test(one.state));
    return eventually(() => this.updates.slice(from).find(counts), TIMEOUT_MS, `${id} in ${state}`);
  }

  private nextAddress(): string {
    const { masters } = this.announcement;
    return masters[this.turn++ % masters.length]!.http!;
  }

  private async staySubscribed(): Promise<void> {
    while (!this.stopped) {
      this.offers.clear();
      this.subscription = await eventually(() => (this.stopped ? null : this.subscribe()), TIMEOUT_MS);
      this.frameworkId = this.subscription?.frameworkId ?? '';
      await this.subscription?.closed;
      this.subscription?.close();
    }
  }

  private subscribe(): Promise<MesosSubscription> {
    const capabilities = (
      ['MULTI_ROLE', 'PARTITION_AWARE', 'RESERVATION_REFINEMENT', 'REVOCABLE_RESOURCES'] as const
    ).map((type) => ({ type }));
    const id = this.frameworkId === '' ? {} : { id: { value: this.frameworkId } };
    const info = {
      user: '',
      name: 'db',
      roles: ['db'],
      checkpoint: true,
      failover_timeout: 3600,
      capabilities,
      ...id,
    };
    return MesosSubscription.open({
      address: this.nextAddress(),
      info,
      onEvent: (event, one) => this.event(event, one),
    });
  }

  private event(event: mesos.Event, subscription: MesosSubscription): void {
    if (event.type === 'OFFERS')
      for (const offer of event.offers.offers ?? []) this.offers.set(offer.id.value, offer);
    else if (event.type === 'RESCIND') this.offers.delete(event.rescind.offer_id.value);
    else if (event.type === 'UPDATE') {
      const { status } = event.update;
      this.updates.push(status);
      const acknowledged = async (): Promise<boolean> =>
        this.stopped ||
        ((await (this.subscription ?? subscription).acknowledge(status))?.status ?? 202) === 202;
      void eventually(acknowledged, TIMEOUT_MS);
    }
  }
}
