import { TepuiError } from '../../../../lib/base/primitives/index.js';
import type {
  CallStream,
  MasterConnection,
  StreamHandlers,
} from '../../../../lib/client/connection/master-connection.js';
import type { StreamTypes } from '../../../../lib/client/connection/messages.js';
import {
  ZNODE_REQUEST_STREAM,
  operatorService,
  schedulerService,
  schedulersService,
  znodesService,
  type Given,
  type Unary,
} from '../../../../lib/protocol/wire/index.js';
import type { Calls } from '../calls.js';
import type { Host } from '../host.js';
import { Line, type LineListener } from '../line.js';
import type { SimNode } from '../node.js';
import type { AnyMethod, Down, Up } from './listener.js';

const BIDI_METHODS: Partial<Record<keyof StreamTypes, unknown>> = {
  schedulerWithTransactions: schedulerService.methods.connectWithTransactions,
  attach: schedulersService.methods.attach,
  znodes: ZNODE_REQUEST_STREAM,
  keepAlive: znodesService.methods.keepAlive,
};

/** Opens the stream of one call to a master. */
export type OpenLine = (
  method: AnyMethod,
  listener: LineListener<Down>,
) => Pick<Line<Up, Down>, 'send' | 'close'>;

/** Opens streams from a host to a master, over the simulated network. */
export function linesTo({ wires, schedule }: Calls, hostId: number, node: SimNode): OpenLine {
  return (method, listener) =>
    new Line<Up, Down>(hostId, node, wires, schedule, listener, ({ znodes }, sink) =>
      znodes!.accept(method, `10.0.0.${hostId}:1`, sink),
    );
}

export interface ConnectionPorts {
  /** The client's process, which gets nothing while it is frozen. */
  readonly host: Pick<Host, 'after' | 'soon' | 'deliver'>;
  /** Returns how long the client waits before it reads the next message of its stream of znodes. */
  readonly stallMs: () => number;
  readonly sent: (method: AnyMethod, request: unknown, address: string) => void;
  readonly received: (method: AnyMethod, reply: unknown) => void;
  /** Lets a message or a cancellation leave the process: now, later or never. Default: now. */
  readonly transmit?: (send: () => void) => void;
}

/** The SDK's connection to one simulated master. Each call is a `Line` that carries encoded messages. */
export class SimConnection implements MasterConnection {
  readonly address: string;
  private readonly openLine: OpenLine;
  private readonly ports: ConnectionPorts;
  /** For each open call, the function that fails it. */
  private readonly failures = new Set<() => void>();
  private readonly lines = new Set<ReturnType<OpenLine>>();
  private isClosed = false;

  constructor(address: string, openLine: OpenLine, ports: ConnectionPorts) {
    this.address = address;
    this.openLine = openLine;
    this.ports = ports;
  }

  ready(timeoutMs: number, done: (error: TepuiError | null) => void): void {
    this.call(operatorService.methods.status, {}, timeoutMs).then(
      () => done(null),
      () => done(this.error('UNREACHABLE', 'no answer')),
    );
  }

  open<M extends keyof StreamTypes>(
    name: M,
    handlers: StreamHandlers<StreamTypes[M]['reply']>,
  ): CallStream<StreamTypes[M]['request']> {
    if (name !== 'generated') return this.begin(BIDI_METHODS[name] as AnyMethod, handlers);
    let stream: CallStream<unknown> | null = null;
    return {
      write: (first) => {
        const { method, request } = first as StreamTypes['generated']['request'];
        stream = this.begin(method, handlers);
        return stream.write(request);
      },
      cancel: () => stream?.cancel(),
    };
  }

  call<Request, Reply>(
    method: Unary<Request, Reply>,
    request: Given<Request>,
    timeoutMs: number,
  ): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel();
        stream.cancel();
      };
      const fail = (error: TepuiError): void => {
        end();
        reject(error);
      };
      const timer = this.ports.host.after(timeoutMs, () => fail(this.error('DEADLINE', 'gave no answer')));
      const message = (reply: Reply): void => {
        end();
        resolve(reply);
      };
      const stream = this.begin(method, { message, ended: fail });
      stream.write(request);
    });
  }

  close(): void {
    this.isClosed = true;
    for (const fail of this.failures) fail();
  }

  /** Ends all calls without the client's code, as the kernel does for a dead process. */
  reset(): void {
    for (const line of this.lines) line.close();
  }

  private begin<Reply>(
    method: AnyMethod,
    handlers: Omit<StreamHandlers<Reply>, 'drain'>,
  ): CallStream<unknown> {
    const { host, stallMs, sent, received, transmit = (send) => send() } = this.ports;
    const { address, failures } = this;
    const isZnodeStream = method.path === ZNODE_REQUEST_STREAM.path;
    const unread: Down[] = [];
    const unsent: Buffer[] = [];
    const flush = (): void => {
      const bytes = Buffer.concat(unsent.splice(0));
      if (failures.has(disconnected)) transmit(() => line.send(bytes));
    };
    const cancel = (): void => {
      if (!failures.delete(disconnected)) return;
      transmit(() => {
        this.lines.delete(line);
        line.close();
      });
    };
    const end = (error: TepuiError): void => {
      if (!failures.has(disconnected)) return;
      cancel();
      handlers.ended(error);
    };
    const disconnected = (): void =>
      end(this.error(method.shape === 'unary' ? 'OUTCOME_UNKNOWN' : 'UNREACHABLE', 'was disconnected'));
    const read = (): void => {
      if (!failures.has(disconnected)) return;
      const next = unread.shift()!;
      if ('error' in next) return end(next.error ?? this.error('UNREACHABLE', 'closed the stream'));
      if (method.shape !== 'unary') line.send('read');
      const reply = method.response.decode(next);
      received(method, reply);
      handlers.message(reply as Reply);
      if (unread.length > 0) planRead();
    };
    const planRead = (): void => {
      const delayMs = isZnodeStream ? stallMs() : 0;
      if (delayMs > 0) host.after(delayMs, read);
      else read();
    };
    const arrive = (message: Down): void =>
      host.deliver(() => {
        if (unread.push(message) === 1) planRead();
      });
    const line = this.openLine(method, {
      message: arrive,
      closed: (why) => arrive({ error: this.error('OUTCOME_UNKNOWN', why) }),
    });
    failures.add(disconnected);
    this.lines.add(line);
    if (this.isClosed) {
      line.close();
      host.soon(disconnected);
    }
    return {
      write: (request) => {
        sent(method, request, address);
        const bytes = method.request.encode(request);
        if (!isZnodeStream) transmit(() => line.send(bytes));
        else if (unsent.push(bytes) === 1) host.soon(flush);
        return true;
      },
      cancel,
    };
  }

  private error(code: 'UNREACHABLE' | 'DEADLINE' | 'OUTCOME_UNKNOWN', reason: string): TepuiError {
    return new TepuiError(code, `${this.address}: ${reason}`, { fields: { reason } });
  }
}
