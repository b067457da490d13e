import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import {
  decodeMesos,
  encodeMesos,
  RecordIoReader,
  type executor,
  type mesos,
  type MesosMediaType,
} from '../../../lib/protocol/wire/index.js';
import { eventually } from '../eventually.js';

type WithoutIds<T> = T extends unknown ? Omit<T, 'framework_id' | 'executor_id'> : never;

export interface Reply {
  readonly status: number;
  readonly text: string;
}

export function statusOf(
  taskId: string,
  state: mesos.TaskState,
  more: Partial<mesos.TaskStatus> = {},
): mesos.TaskStatus {
  return { task_id: { value: taskId }, state, source: 'SOURCE_EXECUTOR', uuid: randomBytes(16), ...more };
}

/** A client of the executor API, configured from an executor's environment variables. */
export class ExecutorClient {
  /** The events of the latest subscription. */
  events: executor.Event[] = [];
  stream: IncomingMessage | undefined;
  private readonly env: Readonly<Record<string, string>>;
  private readonly mediaType: MesosMediaType;

  constructor(env: Readonly<Record<string, string>>, mediaType: MesosMediaType = 'application/json') {
    this.env = env;
    this.mediaType = mediaType;
  }

  get types(): string[] {
    return this.events.map(({ type }) => type);
  }

  /** Subscribes, and resolves when the first event has arrived. */
  async subscribe(subscribe: executor.CallSubscribe = {}): Promise<void> {
    const response = await this.post({ type: 'SUBSCRIBE', subscribe });
    if (response.statusCode !== 200) throw new Error(`${response.statusCode}: ${await text(response)}`);
    const events: executor.Event[] = [];
    const reader = new RecordIoReader();
    response.on('data', (chunk: Buffer) => {
      for (const record of reader.push(chunk))
        events.push(decodeMesos('executorEvent', this.mediaType, record));
    });
    this.events = events;
    this.stream = response;
    await eventually(() => events.length > 0, 10_000);
  }

  async call(call: WithoutIds<executor.Call>): Promise<Reply> {
    const response = await this.post(call);
    return { status: response.statusCode ?? 0, text: await text(response) };
  }

  update(status: mesos.TaskStatus): Promise<Reply> {
    return this.call({ type: 'UPDATE', update: { status } });
  }

  /** Waits for the `count`th event of a type. */
  event<T extends executor.Event['type']>(type: T, count = 1): Promise<executor.Event & { type: T }> {
    const isWanted = (event: executor.Event): event is executor.Event & { type: T } => event.type === type;
    return eventually(
      () => this.events.filter(isWanted)[count - 1],
      10_000,
      `event ${count} of type ${type}`,
    );
  }

  private async post(call: WithoutIds<executor.Call>): Promise<IncomingMessage> {
    const { env, mediaType } = this;
    const token = env['MESOS_EXECUTOR_AUTHENTICATION_TOKEN'];
    const headers = {
      'content-type': mediaType,
      accept: mediaType,
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    };
    const ids = {
      framework_id: { value: env['MESOS_FRAMEWORK_ID']! },
      executor_id: { value: env['MESOS_EXECUTOR_ID']! },
    };
    const url = `http://${env['MESOS_AGENT_ENDPOINT']}/api/v1/executor`;
    const sent = request(url, { method: 'POST', headers, agent: false });
    sent.on('error', () => {});
    sent.end(encodeMesos('executorCall', mediaType, { ...call, ...ids }));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return response;
  }
}
