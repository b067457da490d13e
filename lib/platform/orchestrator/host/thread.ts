import { Worker } from 'node:worker_threads';
import { FULL_ACCESS } from '../../../protocol/auth/index.js';
import { TepuiError, type Logger, type SessionId, type Timers } from '../../../base/primitives/index.js';
import type {
  CoordinationResult,
  CoordinationService,
  OpenedSession,
} from '../../../cluster/coordination/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import type {
  RequestService,
  Requester,
  SchedulerConnection,
  SchedulerService,
} from '../../../cluster/master/index.js';
import { commit, type Replica } from '../../../consensus/replica/index.js';
import { ORCHESTRATOR_ID, type StateEvent } from '../../../consensus/state/index.js';
import { asTepuiError } from '../../../protocol/net/index.js';
import { agentReply, rewriteCall, type api } from '../../../protocol/wire/index.js';
import { NAMESPACE } from '../engine/records.js';
import type {
  WorkerBatch,
  WorkerCalls,
  WorkerError,
  WorkerPort,
  ToMaster,
  ToWorker,
} from '../worker/messages.js';
import { ChangeFeed, SLICE } from './feed.js';

/** The prefix of the orchestrator's session ids, by which a new thread finds and closes the sessions of earlier threads. */
const SESSION_PREFIX = '0c4e57a7';

/** The master's handle on the orchestrator's thread. */
export interface Spawned extends WorkerPort<ToMaster, WorkerBatch> {
  terminate(): unknown;
}

/** Runs `runOrchestrator` in a worker thread. The simulator replaces this function through `HostParts.spawn`. */
export function spawnWorker(onFailure: (error: Error) => void): Spawned {
  return new Worker(new URL('../../../../../bin/bundle/orchestrator.js', import.meta.url), {
    workerData: { frameworkId: ORCHESTRATOR_ID },
  }).on('error', onFailure);
}

/** The parts of a master that the orchestrator works with. */
export interface HostParts {
  readonly replica: Replica;
  readonly scheduler: SchedulerService;
  readonly requests: RequestService;
  readonly sessions: Pick<CoordinationService, 'openSession' | 'closeSession'>;
  readonly relay: AgentService['relay'];
  readonly timers: Timers;
  readonly logger: Logger;
  readonly spawn: typeof spawnWorker;
}

/** The master's end of one orchestrator thread. The thread's writes and launches carry `term`, so they count only in that term. */
export class Thread {
  readonly term: number;
  private readonly parts: HostParts;
  private readonly worker: Spawned;
  private readonly feed: ChangeFeed;
  private readonly streams: Map<number, SchedulerConnection> = new Map();
  private readonly requester: Requester;
  /** The messages to send. A function is evaluated only when it is sent, so its message matches the changes sent before it. */
  private readonly outbox: (ToWorker | (() => ToWorker))[] = [];
  private scheduled = false;
  private stopped = false;

  constructor(parts: HostParts, term: number, onFailure: (error: Error) => void) {
    this.parts = parts;
    this.term = term;
    this.feed = new ChangeFeed(parts.replica.stateMachine);
    this.requester = parts.requests.open(ORCHESTRATOR_ID, () => this.send({ kind: 'stirred' }));
    this.closeEarlierSessions();
    this.worker = parts.spawn((error) => this.stopped || onFailure(error));
    this.worker.on('message', (message: ToMaster) => this.stopped || this.receive(message));
    this.schedule();
  }

  applied(events: readonly StateEvent[]): void {
    this.feed.note(events);
    if (!this.feed.isEmpty) this.schedule();
  }

  confirmed(routes: api.ConfirmRoutesRequest): void {
    this.send({ kind: 'confirmed', routes });
  }

  stop(): void {
    this.stopped = true;
    this.requester.close();
    for (const connection of this.streams.values()) connection.closed();
    this.worker.terminate();
  }

  /**
   * Closes the sessions of earlier threads. Each leader restarts sessions' deadlines, so
   * they would pile up while leaders change often.
   */
  private closeEarlierSessions(): void {
    const { replica, sessions } = this.parts;
    for (const { session } of replica.stateMachine.sessions.list()) {
      // Ignore a failure to close: the session then expires, or the next thread closes it.
      if (session.startsWith(SESSION_PREFIX)) sessions.closeSession(session, () => {});
    }
  }

  private receive(message: ToMaster): void {
    if (message.kind === 'log')
      this.parts.logger[message.level](message.fields, `orchestrator: ${message.message}`);
    else if (message.kind === 'request') this.stream(message.stream).request(message.request);
    else if (message.kind === 'cancel') {
      this.streams.get(message.stream)?.closed();
      this.streams.delete(message.stream);
    } else if (message.method === 'survey') {
      const waiting = message.argument as readonly string[];
      this.send(() => ({ kind: 'answer', id: message.id, value: this.requester.survey(waiting) }));
    } else {
      const { id } = message;
      this.calls[message.method](message.argument as never).then(
        (value) => this.send({ kind: 'answer', id, value }),
        (error: unknown) => this.send({ kind: 'answer', id, fault: faultOf(asTepuiError(error)) }),
      );
    }
  }

  private readonly calls: Omit<WorkerCalls, 'survey'> = {
    obtain: ({ waiting, requests, kept }) => Promise.resolve(this.requester.obtain(waiting, requests, kept)),
    write: (writes) =>
      commit(this.parts.replica, {
        kind: 'records-write',
        term: this.term,
        writes: writes.map((write) => ({ namespace: NAMESPACE, ...write })),
      }),
    containers: async (agentId) => {
      const answer = await this.callAgent(agentId, { call: { type: 'GET_CONTAINERS' } });
      const { response } = agentReply.decode(answer);
      const all = response?.type === 'GET_CONTAINERS' ? (response.get_containers?.containers ?? []) : [];
      return all.filter(({ framework_id }) => framework_id?.value === ORCHESTRATOR_ID);
    },
    rewrite: async ({ agentId, call }) => {
      const { busy } = agentReply.decode(
        await this.callAgent(agentId, { rewrite: rewriteCall.encode(call) }),
      );
      return { busy };
    },
    openSession: async () => {
      const { timeoutMs, ...opened } = await settle<OpenedSession>((done) =>
        this.parts.sessions.openSession(0, done, SESSION_PREFIX),
      );
      return { ...opened, timeout_ms: timeoutMs };
    },
    status: () => Promise.resolve({}),
    closeSession: ({ session }) =>
      settle((done) => this.parts.sessions.closeSession(session as SessionId, done)),
  };

  private async callAgent(
    agentId: string,
    request: Pick<api.AgentRequest, 'call' | 'rewrite'>,
  ): Promise<Uint8Array> {
    const answer = await new Promise<Uint8Array | TepuiError>((resolve) =>
      this.parts.relay.call({ agent_id: agentId, ...request }, resolve),
    );
    if (answer instanceof TepuiError) throw answer;
    return answer;
  }

  private stream(stream: number): SchedulerConnection {
    const connection =
      this.streams.get(stream) ??
      this.parts.scheduler.connect(
        {
          send: (reply) => {
            this.send({ kind: 'reply', stream, reply });
            return true;
          },
          end: (error) => {
            const fault = faultOf(error ?? new TepuiError('UNREACHABLE', 'the master ended the stream'));
            this.send({ kind: 'ended', stream, fault });
          },
        },
        FULL_ACCESS,
        this.term,
      );
    this.streams.set(stream, connection);
    return connection;
  }

  private send(message: Thread['outbox'][number]): void {
    this.outbox.push(message);
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.parts.timers.soon(() => {
      this.scheduled = false;
      if (!this.stopped) this.flush();
    });
  }

  private flush(): void {
    const changes = this.feed.take(this.parts.replica.stateMachine, SLICE);
    const due = this.feed.isEmpty ? this.outbox.splice(0) : null;
    if (due === null) this.schedule();
    const batch: WorkerBatch = {
      changes,
      messages: due && due.map((one) => (typeof one === 'function' ? one() : one)),
    };
    this.worker.postMessage(batch);
  }
}

function faultOf({ code, message }: TepuiError): WorkerError {
  return { code, message };
}

function settle<T>(call: (done: (answer: CoordinationResult<T>) => void) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    call((answer) =>
      answer.kind === 'done' ? resolve(answer.value) : reject(new TepuiError(answer.code, answer.message)),
    ),
  );
}
