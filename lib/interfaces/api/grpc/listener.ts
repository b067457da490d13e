import { HealthImplementation, type ServingStatus } from 'grpc-health-check';
import { ACTIONS } from '../../../protocol/auth/index.js';
import type { CoordinationService, ZnodeServices } from '../../../cluster/coordination/index.js';
import type { TreeGuard } from '../../../cluster/master/access/index.js';
import type { Authority, ChangeRecord, MasterContext } from '../../../cluster/master/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import {
  GrpcServer,
  renewCredentials,
  serverCredentials,
  type ConnectionCheck,
  type Handlers,
  type TlsMaterial,
} from '../../../protocol/net/index.js';
import {
  CLIENT_MESSAGE_LIMIT_BYTES,
  CLIENT_WINDOW_BYTES,
  agentService,
  coordinationService,
  mesosOperatorService,
  operatorService,
  relayService,
  schedulerService,
  type AgentMethods,
  type RelayMethods,
  type MesosOperatorMethods,
  type SchedulerMethods,
  type api,
} from '../../../protocol/wire/index.js';
import { withAdmission } from '../admit.js';
import { serve, type ServedService } from '../services.js';
import { withSlicedReplies } from '../sliced-replies.js';
import { refuseRemovedMethods } from '../old-clients.js';
import { coordinationHandlers } from './coordination.js';
import { describeStatus, operatorHandlers, type StatusRelay } from './operator.js';
import { addReflection, reflectionGate, servedDescriptors } from './reflection.js';
import type { Backups } from './snapshot.js';
import { serveZnodes } from './znodes/service.js';

export interface GrpcListenerOptions {
  readonly host: string;
  readonly port: number;
  readonly tls: TlsMaterial | null;
  readonly check?: ConnectionCheck | undefined;
  readonly replica: Replica;
  /** Without it, every caller may do everything. */
  readonly authority?: Authority;
  /** Stopped with this listener, so that its event streams end with a reason. */
  readonly changes: ChangeRecord;
  readonly revocationOf?: MasterContext['revocationOf'];
  readonly coordination: CoordinationService;
  /** Started and stopped with this listener. */
  readonly znodes: ZnodeServices;
  readonly tree?: TreeGuard;
  readonly mesosOperator: Handlers<MesosOperatorMethods>;
  readonly scheduler: Handlers<SchedulerMethods>;
  readonly agents: Handlers<AgentMethods>;
  /** Called again and again while connections wait to be accepted. */
  readonly backlogged?: () => void;
  readonly relay: Handlers<RelayMethods>;
  /** The services of other modules. */
  readonly more?: readonly ServedService[];
  readonly statusRelay?: (ownStatus: () => api.StatusReply) => StatusRelay;
  readonly backups: Backups;
  /** What an operator should look at here, besides what the group says. */
  readonly warnings: () => readonly string[];
  readonly requiredCommandLevel?: () => number;
  readonly wallMs: () => number;
  /** Calls back every `ms` until the result is called. */
  readonly every: (ms: number, callback: () => void) => () => void;
}

const STOP_GRACE_MS = 300;
/** As long as a framework may take nothing. */
const SILENCE_MS = 30_000;
const HEALTH_INTERVAL_MS = 200;

/** The gRPC listener of a master: all client services, health and reflection on one port. */
export class GrpcListener {
  /** Every service of this listener. The HTTP listener serves the same handlers as JSON. */
  readonly served: readonly ServedService[];
  private readonly options: GrpcListenerOptions;
  private readonly server: GrpcServer;
  private readonly credentials: ReturnType<typeof serverCredentials>;
  private readonly changes: ChangeRecord;
  private readonly health: HealthImplementation;
  private readonly services: readonly string[];
  private readonly statusRelay: StatusRelay | undefined;
  private stopStatusRelay: (() => void) | undefined;
  private stopHealth: (() => void) | null = null;
  private toldHealth: ServingStatus | null = null;

  constructor(options: GrpcListenerOptions) {
    const { replica, coordination, scheduler, agents, tls } = options;
    this.options = options;
    this.changes = options.changes;
    this.credentials = serverCredentials(tls, 'optional');
    this.server = new GrpcServer({
      credentials: this.credentials,
      messageLimitBytes: CLIENT_MESSAGE_LIMIT_BYTES,
      windowBytes: CLIENT_WINDOW_BYTES,
      silenceMs: SILENCE_MS,
      ownHeartbeats: agentService.methods.connect.path,
      paced: options.authority?.mode === 'enforce',
      check: options.check,
      manyClients: { accepted: () => replica.giveWay(), backlogged: () => options.backlogged?.() },
    });
    options.authority?.addHooks({
      admitted: ({ action, peer }) =>
        void (ACTIONS[action].grant !== 'public' && this.server.markAuthenticated(peer)),
    });
    this.statusRelay = options.statusRelay?.(() => describeStatus(options));
    const operator = operatorHandlers(options, this.statusRelay);
    this.served = [
      serve(coordinationService, coordinationHandlers(coordination)),
      serveZnodes(options.znodes, options.tree),
      serve(operatorService, operator),
      serve(mesosOperatorService, options.mesosOperator),
      serve(schedulerService, scheduler),
      serve(agentService, agents),
      serve(relayService, options.relay),
      ...(options.more ?? []),
    ].map((served) => (options.authority ? withAdmission(served, options.authority) : served));
    for (const { service, handlers } of this.served.map(withSlicedReplies))
      this.server.add(service, handlers);
    refuseRemovedMethods(this.server);
    this.services = this.served.map(({ service }) => service.name);
    this.health = new HealthImplementation();
    this.health.addToServer(this.server.raw);
    addReflection(this.server.raw, servedDescriptors, options.authority && reflectionGate(options.authority));
  }

  /** Resolves to the port. Rejects with PORT_IN_USE or TLS. */
  async start(): Promise<number> {
    const { host, port, every } = this.options;
    this.checkHealth();
    const bound = await this.server.listen(host, port);
    this.options.znodes.start();
    this.stopHealth = every(HEALTH_INTERVAL_MS, () => this.checkHealth());
    this.stopStatusRelay = this.statusRelay?.start();
    return bound;
  }

  /** Shows connections that come from now on another certificate. */
  renew(tls: TlsMaterial): void {
    renewCredentials(this.credentials, tls);
  }

  async stop(): Promise<void> {
    this.stopHealth?.();
    this.stopStatusRelay?.();
    this.tellHealth('NOT_SERVING');
    this.changes.stop();
    this.options.znodes.stop();
    await this.server.stop(STOP_GRACE_MS);
  }

  /** SERVING while this member can serve: a leader is known and the state is loaded. */
  private checkHealth(): void {
    this.tellHealth(this.options.replica.status().trouble === null ? 'SERVING' : 'NOT_SERVING');
  }

  /** Whoever watches is sent all that is told here, so only changes are. */
  private tellHealth(status: ServingStatus): void {
    if (status === this.toldHealth) return;
    this.toldHealth = status;
    for (const service of ['', ...this.services]) this.health.setStatus(service, status);
  }
}
