import { TepuiError } from '../../../base/primitives/index.js';
import type { MasterConnection, StreamHandlers } from '../../../client/internal/index.js';
import type { SchedulerReply, SchedulerRequest, api } from '../../../protocol/wire/index.js';
import type { EnginePorts } from '../engine/ports.js';
import type { Changes } from '../engine/world.js';
import type { WorkerBatch, WorkerCalls, WorkerPort, ToMaster, ToWorker } from './messages.js';

/** The thread's end of its channel to the master. */
export class WorkerMasterLink {
  private readonly port: WorkerPort<WorkerBatch, ToMaster>;
  private readonly calls: Map<number, { resolve(value: unknown): void; reject(error: Error): void }> =
    new Map();
  private readonly streams: Map<number, StreamHandlers<SchedulerReply>> = new Map();
  private lastId = 0;

  constructor(port: WorkerPort<WorkerBatch, ToMaster>) {
    this.port = port;
  }

  /** Starts receiving from the master. `changed` is called only with changes that form a consistent state. */
  listen(
    changed: (changes: Changes) => void,
    stirred: () => void,
    confirmed: (routes: api.ConfirmRoutesRequest) => void,
  ): void {
    const parts: Changes[] = [];
    this.port.on('message', ({ changes, messages }: WorkerBatch) => {
      parts.push(changes);
      if (messages === null) return;
      const all = parts.splice(0);
      changed({
        records: all.flatMap(({ records }) => records),
        tasks: all.flatMap(({ tasks }) => tasks),
        agents: all.flatMap(({ agents }) => agents),
        secrets: all.flatMap(({ secrets = [] }) => secrets),
        restoredMs: changes.restoredMs,
        historyStart: changes.historyStart,
      });
      for (const message of messages) {
        if (message.kind === 'stirred') stirred();
        else if (message.kind === 'confirmed') confirmed(message.routes);
        else this.receive(message);
      }
    });
  }

  call<M extends keyof WorkerCalls>(
    method: M,
    argument: Parameters<WorkerCalls[M]>[0],
  ): ReturnType<WorkerCalls[M]> {
    const id = ++this.lastId;
    this.post({ kind: 'call', id, method, argument });
    return new Promise((resolve, reject) => this.calls.set(id, { resolve, reject })) as ReturnType<
      WorkerCalls[M]
    >;
  }

  /** Returns a logger whose lines go into the master's log. */
  logger(): EnginePorts['logger'] {
    const at = (level: 'info' | 'warn' | 'error') => (fields: object, message: string) =>
      this.post({ kind: 'log', level, fields, message });
    return { info: at('info'), warn: at('warn'), error: at('error') };
  }

  /** Returns the master as a connection for the SDK's `Framework`. It supports only sessions and the scheduler stream. */
  connection(address: string): MasterConnection {
    const open = (_method: 'scheduler', handlers: StreamHandlers<SchedulerReply>): object => {
      const stream = ++this.lastId;
      this.streams.set(stream, handlers);
      return {
        write: (request: SchedulerRequest) => {
          this.post({ kind: 'request', stream, request });
          return true;
        },
        cancel: () => {
          this.streams.delete(stream);
          this.post({ kind: 'cancel', stream });
        },
      };
    };
    return {
      address,
      ready: (_timeoutMs, done) => queueMicrotask(() => done(null)),
      open: open as MasterConnection['open'],
      call: ({ name }, request) => this.call(name as keyof WorkerCalls, request as never) as Promise<never>,
      close: () => {},
    };
  }

  private post(message: ToMaster): void {
    this.port.postMessage(message);
  }

  private receive(message: Exclude<ToWorker, { kind: 'stirred' | 'confirmed' }>): void {
    if (message.kind === 'reply') return this.streams.get(message.stream)?.message(message.reply);
    const error = message.fault && new TepuiError(message.fault.code, message.fault.message);
    if (message.kind === 'ended') {
      const handlers = this.streams.get(message.stream);
      this.streams.delete(message.stream);
      return handlers?.ended(error!);
    }
    const call = this.calls.get(message.id);
    this.calls.delete(message.id);
    if (error === undefined) call?.resolve(message.value);
    else call?.reject(error);
  }
}
