// The same stream of tasks through each API.
import { userInfo } from 'node:os';
import {
  Framework,
  Scheduler,
  type ConnectionOptions,
  type Offer,
  type TaskStatus,
} from '../../lib/client/index.js';
import { authService } from '../../lib/protocol/wire/index.js';
import type { DevCluster } from '../../test/support/dev-cluster.js';
import { post, subscribe } from './mesos-http.js';
import { COMMAND_SIZE, TaskStream, type TaskKind } from './task-stream.js';

export interface Load {
  /** See `TaskStream.run`. Only a custom executor runs lasting tasks. */
  run(count: number, isLasting?: boolean): Promise<void>;
  /** Runs the task that is timed alone, if that differs from the tasks of `run`. */
  runSingle?(): Promise<void>;
  /** The process that makes the load, if it is not this one. */
  readonly pid?: number;
  close(): Promise<void>;
}

interface SchedulerEvent {
  readonly subscribed?: { readonly framework_id: object };
  readonly offers?: { readonly offers: Offer[] };
  readonly rescind?: { readonly offer_id: { readonly value: string } };
  readonly update?: { readonly status: TaskStatus };
}

const NO_FILTER = { refuse_seconds: 0 };

/** A framework on Mesos's HTTP API, which both systems serve. */
export async function httpLoad(master: string, kind: TaskKind): Promise<Load> {
  const url = `${master}/api/v1/scheduler`;
  let frameworkId: object | undefined;
  const call = (type: string, fields: object): Promise<void> =>
    post(url, { framework_id: frameworkId, type, ...fields }, headers);
  const fail = (error: Error): void => tasks.fail(error);
  const tasks: TaskStream = new TaskStream(kind, ({ id }, launched) => {
    const operations = [{ type: 'LAUNCH', launch: { task_infos: launched } }];
    call('ACCEPT', { accept: { offer_ids: [id], operations, filters: NO_FILTER } }).catch(fail);
  });
  function handle({ subscribed, offers, rescind, update }: SchedulerEvent): void {
    if (subscribed !== undefined) frameworkId = subscribed.framework_id;
    if (offers !== undefined) tasks.offered(offers.offers);
    if (rescind !== undefined) tasks.rescinded(rescind.offer_id.value);
    if (update === undefined) return;
    const { agent_id, task_id, uuid } = update.status;
    if (uuid !== undefined) call('ACKNOWLEDGE', { acknowledge: { agent_id, task_id, uuid } }).catch(fail);
    tasks.updated(update.status);
  }
  const info = { user: userInfo().username, name: 'bench', checkpoint: true };
  const subscription = { type: 'SUBSCRIBE', subscribe: { framework_info: info } };
  const stream = await subscribe(url, subscription, {}, (event) => handle(event as SchedulerEvent));
  const headers = { 'mesos-stream-id': stream.headers['mesos-stream-id'] };
  stream.on('error', fail);
  return {
    run: (count, isLasting) => tasks.run(count, isLasting),
    close: () => call('TEARDOWN', {}).finally(() => stream.destroy()),
  };
}

/** The SDK's `Framework`, over gRPC. */
export async function grpcLoad(addresses: readonly string[], kind: TaskKind): Promise<Load> {
  const tasks: TaskStream = new TaskStream(kind, ({ id }, launched) => {
    framework.accept([id.value], launched, NO_FILTER).catch(() => tasks.relaunch(launched.length));
  });
  const framework = new Framework({
    addresses,
    name: 'bench',
    handlers: {
      offers: (offers) => tasks.offered(offers),
      rescind: (offerId) => tasks.rescinded(offerId),
      update: (status) => tasks.updated(status),
      error: (cause) => tasks.fail(new Error('the framework failed', { cause })),
    },
  });
  await framework.start();
  return {
    run: (count, isLasting) => tasks.run(count, isLasting),
    close: async () => void (await framework.teardown()),
  };
}

/** The SDK's `Scheduler`, which runs commands and records each of them. */
export async function schedulerLoad(
  addresses: readonly string[],
  credentials: Pick<ConnectionOptions, 'token' | 'tls'> = {},
): Promise<Load> {
  const scheduler = await Scheduler.start({ addresses, ...credentials, name: 'bench' });
  let made = 0;
  const runOne = (): Promise<unknown> =>
    scheduler.run({ id: `t${made++}`, command: 'true', ...COMMAND_SIZE });
  return {
    run: async (length) => void (await Promise.all(Array.from({ length }, runOne))),
    close: () => scheduler.remove(),
  };
}

/** `Scheduler` on a secure cluster, with the token of a team. Its commands may run only as the team's Unix user. */
export async function teamLoad(cluster: DevCluster, addresses: readonly string[]): Promise<Load> {
  const { putPolicies, createToken } = authService.methods;
  const rules = [{ actions: ['framework'], roles: ['$default'] }];
  await cluster.operator.invoke(putPolicies, { policies: [{ name: 'bench', team: 'bench', rules }] });
  const { token } = await cluster.operator.invoke(createToken, { principal: 'bench', policies: ['bench'] });
  return schedulerLoad(addresses, { token, tls: cluster.connection.tls! });
}
