import { once } from 'node:events';
import net from 'node:net';
import { ORCHESTRATOR_ID, TepuiError } from '../../../base/primitives/index.js';
import { LocalUserGate, resolveLocalUsers } from '../../../base/tools/index.js';
import { abortSocket, isLoopbackAddress } from '../../../protocol/net/index.js';
import type { ClientPorts } from '../../connection/connection.js';
import { pickInstance } from '../instances.js';
import type { Services } from '../services.js';
import type { ClientTunnel } from './tunnel.js';

interface Task {
  readonly frameworkId: string;
  readonly taskId: string;
}

/** The options of `Operator.portForward`. */
export interface ForwardOptions {
  /**
   * The service or task to forward to. For a service, connections go to one ready instance, and new connections go to
   * another instance once the first is no longer ready.
   */
  readonly to: { readonly service: string } | Task;
  /** The name or number of a TCP port that the task declares. */
  readonly port: string | number;
  /** The local port to listen on. Default: any free port, which `PortForward.local` shows. */
  readonly localPort?: number;
  /** The local address to listen on. Beyond loopback, whoever connects reaches the task without a token. Default: 127.0.0.1. */
  readonly localAddress?: string;
  /** On loopback, the Unix users who may connect besides root and this process's user, by name or uid. `*` means all. */
  readonly localUsers?: readonly string[];
  /** Called when new connections start going to another task. */
  readonly onMoved?: (taskId: string) => void;
  /** Called when connections were refused or broken. The listener stays open, and tries again for later connections. */
  readonly onError?: (error: Error) => void;
}

interface Parts {
  readonly services: Pick<Services, 'get'>;
  readonly world: Pick<ClientPorts['world'], 'clock' | 'timers'>;
  readonly tunnelTo: (task: Task, onLost: (error: Error) => void) => ClientTunnel;
}

interface Route {
  readonly task: Task;
  readonly tunnel: ClientTunnel;
}

const LIMITS = {
  connections: 1024,
  /** How long the chosen instance is used for new connections before the choice is checked again. */
  choiceMs: 1000,
  /** How long `close` waits for the agents to confirm that their tunnels are closed. */
  closeMs: 1000,
} as const;

/** A local TCP listener that forwards its connections to a port of a task, as returned by `Operator.portForward`. */
export class PortForward {
  private readonly options: ForwardOptions;
  private readonly parts: Parts;
  private readonly server: net.Server;
  private readonly tunnels: Set<ClientTunnel> = new Set();
  /** Null if everybody may connect. */
  private readonly gate: LocalUserGate | null;
  private route: Route | null = null;
  private routing: Promise<Route> | null = null;
  private chosenAtMs = -Infinity;
  private closed = false;

  private constructor(options: ForwardOptions, parts: Parts) {
    this.options = options;
    this.parts = parts;
    const uids = resolveLocalUsers(options.localUsers ?? []);
    this.gate = uids && new LocalUserGate({ uids, refusal: describeRefusal });
    this.server = net.createServer(
      { allowHalfOpen: true, pauseOnConnect: true },
      (socket) => void this.serve(socket),
    );
    this.server.maxConnections = LIMITS.connections;
  }

  /**
   * Opens the first tunnel and starts listening. Rejects, and leaves nothing open, if the local port is taken or the
   * task's port cannot be forwarded.
   */
  static async start(options: ForwardOptions, parts: Parts): Promise<PortForward> {
    const forward = new PortForward(options, parts);
    try {
      await forward.currentRoute();
      await forward.listen();
      if (options.localUsers !== undefined && !isLoopbackAddress(forward.local.address))
        throw new TepuiError('USAGE', 'localUsers works only on loopback; leave it or localAddress out');
      return forward;
    } catch (error) {
      await forward.close();
      throw error;
    }
  }

  /** The address and port on which the listener accepts connections. */
  get local(): { readonly address: string; readonly port: number } {
    const { address, port } = this.server.address() as net.AddressInfo;
    return { address, port };
  }

  /** The id of the task that new connections go to. */
  get taskId(): string {
    return this.route!.task.taskId;
  }

  /** Stops listening, and resets the open connections. */
  async close(): Promise<void> {
    this.closed = true;
    this.server.close();
    await new Promise<void>((resolve) => {
      const timer = this.parts.world.timers.after(LIMITS.closeMs, resolve);
      void Promise.all([...this.tunnels].map((tunnel) => tunnel.close())).then(() => resolve(timer.cancel()));
    });
  }

  private async listen(): Promise<void> {
    const { localPort: port = 0, localAddress: host = '127.0.0.1' } = this.options;
    await once(this.server.listen({ port, host }), 'listening').catch((cause: NodeJS.ErrnoException) => {
      throw new TepuiError(
        'USAGE',
        `cannot listen on port ${port} of ${host} (${cause.code}); choose another local port or address`,
        { cause },
      );
    });
    this.server.on('error', (error) => this.options.onError?.(error));
  }

  private async serve(socket: net.Socket): Promise<void> {
    socket.on('error', () => {});
    try {
      // The forward uses this user's token, so the host's other users and their tasks must not get through it.
      const refusal = isLoopbackAddress(this.local.address) ? await this.gate?.check(socket) : null;
      if (typeof refusal === 'string') throw new TepuiError('PERMISSION_DENIED', refusal);
      const first = await this.currentRoute();
      await first.tunnel.connect(socket).catch(async (error: unknown) => {
        // The instance may just have been replaced, or its agent restarted, so choose again and retry once.
        this.chosenAtMs = -Infinity;
        const second = await this.currentRoute();
        if (second === first) throw error;
        await second.tunnel.connect(socket);
      });
    } catch (error) {
      abortSocket(socket);
      if (!this.closed) this.options.onError?.(error as Error);
    }
  }

  private async currentRoute(): Promise<Route> {
    if (this.closed) throw new TepuiError('SHUTTING_DOWN', 'the port is no longer forwarded');
    const ageMs = this.parts.world.clock.monotonicMs() - this.chosenAtMs;
    if (this.route?.tunnel.isOpen === true && ageMs < LIMITS.choiceMs) return this.route;
    return (this.routing ??= this.reroute().finally(() => (this.routing = null)));
  }

  private async reroute(): Promise<Route> {
    const before = this.route;
    const task = await this.choose();
    this.chosenAtMs = this.parts.world.clock.monotonicMs();
    if (before?.task.taskId === task.taskId && before.tunnel.isOpen) return before;
    const tunnel = this.parts.tunnelTo(task, (error) => this.options.onError?.(error));
    await tunnel.open(String(this.options.port));
    if (this.closed) await tunnel.close();
    before?.tunnel.retire();
    for (const one of this.tunnels) if (one.isClosed) this.tunnels.delete(one);
    this.tunnels.add(tunnel);
    this.route = { task, tunnel };
    if (before !== null && before.task.taskId !== task.taskId) this.options.onMoved?.(task.taskId);
    return this.route;
  }

  private async choose(): Promise<Task> {
    const { to } = this.options;
    if (!('service' in to)) return to;
    const { route } = this;
    const service = await this.parts.services.get(to.service).catch((error: unknown) => {
      // An open tunnel works without a leader, so keep the current task during an election.
      if (route?.tunnel.isOpen === true && (error as TepuiError).code === 'NO_LEADER') return null;
      throw error;
    });
    if (service === null) return route!.task;
    return { frameworkId: ORCHESTRATOR_ID, taskId: pickInstance(service, route?.task.taskId).taskIds[0]! };
  }
}

function describeRefusal(uid: number | undefined): string {
  const why =
    uid === undefined
      ? "its client has already closed it, or its client's user is unknown"
      : `its client has the uid ${uid}`;
  return `${why}; \`localUsers\` (--local-users) admits other users`;
}
