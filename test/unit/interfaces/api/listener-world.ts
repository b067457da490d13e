import { SeededRandom, TepuiError, TurnBudget } from '../../../../lib/base/primitives/index.js';
import { withAdmission } from '../../../../lib/interfaces/api/admit.js';
import { serve } from '../../../../lib/interfaces/api/index.js';
import { authService } from '../../../../lib/protocol/wire/index.js';
import { agentHandlers } from '../../../../lib/interfaces/api/grpc/agent.js';
import { GrpcListener, type GrpcListenerOptions } from '../../../../lib/interfaces/api/grpc/listener.js';
import { relayHandlers } from '../../../../lib/interfaces/api/grpc/relay.js';
import { AttemptFinder } from '../../../../lib/platform/schedulers/index.js';
import { mesosOperatorHandlers } from '../../../../lib/interfaces/api/grpc/mesos-operator.js';
import { schedulerHandlers } from '../../../../lib/interfaces/api/grpc/scheduler.js';
import { CoordinationService, ZnodeServices } from '../../../../lib/cluster/coordination/index.js';
import { ACCESS_NAMESPACES, authHandlers, encodeReport } from '../../../../lib/cluster/master/index.js';
import { GrpcChannel, channelCredentials, type ClientStream } from '../../../../lib/protocol/net/index.js';
import type { Backup, BackupOptions } from '../../../../lib/consensus/replica/index.js';
import { AgentWorld } from '../../cluster/master/agents/agent-world.js';
import type { FakeReplica } from '../../cluster/master/fake-group.js';

/** The real gRPC listener of member 1 of a cluster in virtual time, which runs while the test waits. */
export class ListenerWorld extends AgentWorld {
  readonly options: GrpcListenerOptions;
  readonly listener: GrpcListener;
  readonly replica: FakeReplica;
  port = 0;
  warnings: readonly string[] = [];
  /** What the listener calls when a client asks for a backup. */
  beginBackup: (options: BackupOptions) => Promise<Backup> = () => {
    throw new TepuiError('NO_LEADER', 'no state');
  };
  private channel: GrpcChannel | null = null;
  private clock: NodeJS.Timeout | null = null;

  constructor(members: number = 1) {
    super(members);
    const master = this.master(1);
    this.replica = this.group.member(1);
    this.options = {
      host: '127.0.0.1',
      port: 0,
      tls: null,
      replica: this.replica,
      changes: master.operator.changes,
      coordination: new CoordinationService(this.replica, new SeededRandom(7)),
      znodes: new ZnodeServices({
        replica: this.replica,
        clock: this.group.time,
        timers: this.group.time,
        budget: new TurnBudget({ clock: this.group.time, timers: this.group.time }),
        random: new SeededRandom(8),
        accessNamespaces: ACCESS_NAMESPACES,
        liveness: master.liveness,
        electionMs: 500,
        report: (sessions) =>
          this.replica.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions })),
      }),
      mesosOperator: mesosOperatorHandlers(master),
      scheduler: schedulerHandlers(master.scheduler),
      relay: relayHandlers(this.services[0]!, this.replica, {
        attempts: new AttemptFinder(),
        findOwnCopy: () => null,
        registries: { isServer: async () => false },
      }),
      agents: agentHandlers(this.services[0]!, null),
      backups: { begin: (options) => this.beginBackup(options) },
      more: [
        withAdmission(
          serve(authService, authHandlers(master.authority, this.replica, this.group.time)),
          master.authority,
        ),
      ],
      warnings: () => this.warnings,
      wallMs: () => Date.now(),
      every: (ms, callback) => {
        const timer = setInterval(callback, Math.min(ms, 50));
        return () => clearInterval(timer);
      },
    };
    this.listener = new GrpcListener(this.options);
  }

  get client(): GrpcChannel {
    return (this.channel ??= new GrpcChannel(`127.0.0.1:${this.port}`, {
      credentials: channelCredentials(null, false),
    }));
  }

  async start(): Promise<void> {
    this.port = await this.listener.start();
    this.clock = setInterval(() => this.advance(1), 1);
  }

  async close(): Promise<void> {
    if (this.clock !== null) clearInterval(this.clock);
    this.channel?.close();
    await this.listener.stop();
  }
}

/** What came of a stream, and a promise for the moment at which `enough` of it has. */
export class Received<T> {
  readonly messages: T[] = [];
  error: TepuiError | null | undefined;
  private waits: { readonly enough: () => boolean; readonly resolve: () => void }[] = [];

  constructor(stream: ClientStream<never, T>) {
    stream.listen({
      message: (message) => {
        this.messages.push(message);
        this.check();
      },
      closed: (error) => {
        this.error = error;
        this.check();
      },
    });
  }

  get code(): string {
    return this.error === undefined ? 'open' : (this.error?.code ?? 'ended well');
  }

  async count(n: number): Promise<readonly T[]> {
    await this.until(() => this.messages.length >= n || this.error !== undefined);
    return this.messages;
  }

  async end(): Promise<string> {
    await this.until(() => this.error !== undefined);
    return this.code;
  }

  until(enough: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.waits.push({ enough, resolve });
      this.check();
    });
  }

  private check(): void {
    this.waits = this.waits.filter(({ enough, resolve }) => {
      if (!enough()) return true;
      resolve();
      return false;
    });
  }
}
