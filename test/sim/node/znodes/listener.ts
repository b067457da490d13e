import { EventEmitter } from 'node:events';
import { TepuiError, assert } from '../../../../lib/base/primitives/index.js';
import type { CoordinationService, ZnodeServices } from '../../../../lib/cluster/coordination/index.js';
import { coordinationHandlers } from '../../../../lib/interfaces/api/grpc/coordination.js';
import { serveZnodes } from '../../../../lib/interfaces/api/grpc/znodes/service.js';
import { serve, type ServedService } from '../../../../lib/interfaces/api/services.js';
import { FULL_ACCESS } from '../../../../lib/protocol/auth/index.js';
import { asTepuiError, type Caller } from '../../../../lib/protocol/net/index.js';
import { ServerStream } from '../../../../lib/protocol/net/server-stream.js';
import {
  coordinationService,
  operatorService,
  type CallShape,
  type GrpcMethod,
} from '../../../../lib/protocol/wire/index.js';
import type { Host } from '../host.js';
import type { Far, FarSink } from '../line.js';

export type AnyMethod = GrpcMethod<unknown, unknown, CallShape>;
/** An encoded request, or the notice that the client has read one reply. */
export type Up = Buffer | 'read';
/** An encoded reply, or the end of the call. */
export type Down = Buffer | { readonly error: TepuiError | null };

type Handler = (...given: unknown[]) => unknown;

/** A stream is full while its client has not read this many replies. */
const WINDOW = 2;

/** The real gRPC handlers of one master for Znodes, Coordination and any added service, with a `Line` in place of HTTP/2. */
export class ZnodeListener {
  private readonly host: Pick<Host, 'alive'>;
  private readonly handlers = new Map<string, Handler>();

  constructor(host: Pick<Host, 'alive'>, znodes: ZnodeServices, coordination: CoordinationService) {
    this.host = host;
    this.add(serveZnodes(znodes, undefined));
    this.add(serve(coordinationService, coordinationHandlers(coordination)));
    // The SDK pings with Status, and reads only whether the master knows a leader.
    this.handlers.set(operatorService.methods.status.path, () => ({
      leader: znodes.replica.leadership().kind === 'none' ? '' : 'known',
    }));
    // A scheduler lists the agents only to explain why a task waits, and its policies need not allow that.
    this.handlers.set(operatorService.methods.listAgents.path, () => {
      throw new TepuiError('PERMISSION_DENIED', 'the simulator lists no agents');
    });
  }

  accept(method: AnyMethod, peer: string, sink: FarSink<Down>): Far<Up> {
    const handler = this.handlers.get(method.path);
    assert(handler !== undefined, `the simulator does not serve ${method.path}`);
    const caller: Caller = { peer, certificate: null, access: FULL_ACCESS, metadata: () => null };
    const raw = new RawStream(sink);
    const requests = method.shape === 'bidi' ? method.request : null;
    const stream = new ServerStream(raw as never, caller, requests, method.response);
    stream.afterClose((error) => sink.send({ error }));
    const begin = async (...request: unknown[]): Promise<void> => {
      try {
        if (method.shape !== 'unary') return void handler(...request, stream);
        stream.write(await handler(...request, caller));
        stream.end();
      } catch (error) {
        stream.fail(asTepuiError(error));
      }
    };
    if (requests !== null) void begin();
    return {
      message: (message) => {
        if (!this.host.alive) return;
        if (message === 'read') raw.read();
        else if (requests !== null) raw.emit('data', message);
        else void begin(method.request.decode(message));
      },
      closed: () => {
        if (this.host.alive) raw.emit('cancelled');
      },
    };
  }

  add({ service, handlers }: ServedService): void {
    for (const [name, { path }] of Object.entries(service.methods))
      this.handlers.set(path, handlers[name] as Handler);
  }
}

/** What `ServerStream` uses of a gRPC call, with flow control. */
class RawStream extends EventEmitter {
  private readonly sink: FarSink<Down>;
  private readonly unread: ((() => void) | undefined)[] = [];

  constructor(sink: FarSink<Down>) {
    super();
    this.sink = sink;
    // The client gets the error through `afterClose`.
    this.on('error', () => {});
  }

  get writableLength(): number {
    return this.unread.length;
  }

  write(bytes: Buffer, gone?: () => void): boolean {
    this.sink.send(bytes);
    return this.unread.push(gone) < WINDOW;
  }

  read(): void {
    this.unread.shift()?.();
    if (this.unread.length === 0) this.emit('drain');
  }

  sendMetadata(): void {}

  end(): void {}
}
