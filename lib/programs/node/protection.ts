import { secretsHandlers, serve, type ServedService } from '../../interfaces/api/index.js';
import { ZooKeeperGate } from '../../cluster/zookeeper/index.js';
import { HISTORY_SERVERS_SECRET, accountOf, type Access } from '../../protocol/auth/index.js';
import type { AgentId } from '../../base/primitives/index.js';
import {
  certificateWarnings,
  passwordWarnings,
  type ServiceDirectory,
} from '../../platform/discovery/index.js';
import { TreeGuard, checkAgentClient, teamOf } from '../../cluster/master/access/index.js';
import { AuditLog, AuditRecorder } from '../../cluster/master/audit/index.js';
import type { MasterContext, Authority } from '../../cluster/master/index.js';
import {
  PullLoginStore,
  RegistryStore,
  SecretStore,
  checkSecretIsFor,
} from '../../cluster/master/secrets/index.js';
import { CallerThrottle } from '../../cluster/master/throttle/index.js';
import { UploadStore } from '../../platform/uploads/index.js';
import { notificationsHandlers } from '../../platform/notify/index.js';
import { parseOutsideServers } from '../../platform/observe/index.js';
import {
  checkMayChangeSecret,
  checkRoutePasswords,
  checkSecretIsUnused,
  uploadsInUse,
  type OrchestratorView,
} from '../../platform/orchestrator/index.js';
import type { KeyRing } from '../../cluster/pki/index.js';
import { currentState } from '../../consensus/replica/index.js';
import {
  API_SECRET,
  auditService,
  notificationsService,
  registriesService,
  secretsService,
  uploadsService,
  type AgentAnswer,
  required,
  type api,
  type NamesQuestion,
  type Question,
} from '../../protocol/wire/index.js';
import type { MasterConfig } from './config/master-config.js';
import { TaskCredentialIssuer } from './task-credentials.js';
import { RegistryServers, ImageRepositories } from '../../platform/packages/controllers/index.js';

/** A master's secrets, uploads, audit log and limits per principal, and its checks for znodes and for the clients of agents. */
export class Protection {
  readonly tree: TreeGuard;
  readonly secrets: SecretStore;
  readonly registries: RegistryStore;
  readonly pullLogins: PullLoginStore;
  private readonly uploads: UploadStore;
  private readonly credentials: TaskCredentialIssuer;
  private readonly context: MasterContext;
  private readonly config: MasterConfig;
  private readonly authority: Authority;
  private readonly audit: AuditLog;
  private readonly audits: boolean;

  constructor(context: MasterContext, config: MasterConfig, authority: Authority, ring: KeyRing) {
    this.context = context;
    this.config = config;
    this.credentials = new TaskCredentialIssuer(context, config);
    this.authority = authority;
    this.tree = new TreeGuard(authority, config.mesos.zkPath ?? null);
    this.audits = config.audit.enabled ?? config.auth !== undefined;
    this.audit = new AuditLog(context, { ...config.audit, enabled: this.audits });
    this.secrets = new SecretStore(context.replica, ring, context.clock);
    this.registries = new RegistryStore(this.secrets, context.replica);
    this.pullLogins = new PullLoginStore(this.secrets, context.replica, context.clock);
    this.uploads = new UploadStore(context);
  }

  /** Returns what stops it. */
  start(view: OrchestratorView): () => void {
    const { context, authority, audit } = this;
    const recorder = this.audits ? new AuditRecorder(audit, context.replica) : null;
    if (authority.mode === 'enforce')
      authority.addHooks(
        new CallerThrottle(context, this.config.limits, (call, error) => recorder?.refused(call, error)),
      );
    if (recorder !== null) authority.addHooks(recorder);
    audit.start();
    const stopUploads = this.uploads.start(() => uploadsInUse(view.world()));
    return () => {
      audit.stop();
      stopUploads();
    };
  }

  services(view: OrchestratorView): ServedService[] {
    const repositories = new ImageRepositories(this.registries, this.context.replica, view);
    return [
      serve(
        secretsService,
        secretsHandlers(
          this.secrets,
          (access, name) => checkSecretIsUnused(view.world(), access, name),
          (access, name) => checkMayChangeSecret(view.world(), access, name),
          (access, name, value) => {
            if (name === HISTORY_SERVERS_SECRET) parseOutsideServers(value);
            checkRoutePasswords(view.world(), access, name, value);
          },
        ),
      ),
      serve(registriesService, {
        listRegistries: async () => ({
          registries: await this.registries.list(),
          pull_logins: await this.pullLogins.list(),
        }),
        trustRegistry: (login, { access }) => this.registries.trust(login, access.principal.name),
        getRegistryLogin: ({ address }) => this.registries.login(address),
        removeRegistry: ({ address }) => this.registries.remove(address).then(() => ({})),
        findRegistryServer: ({ address }) => new RegistryServers(this.registries, view).find(address),
        openRepository: (request, { access }) => repositories.open(request, access),
        callRepository: (request, { access }) => repositories.call(request, access),
        assignRepository: (request, { access }) => repositories.assign(request, access).then(() => ({})),
        addPullLogin: (request, { access }) => this.pullLogins.add(request, access.principal.name),
        removePullLogins: (request, { access }) =>
          this.pullLogins.remove(request, access.principal.name).then(() => ({})),
      }),
      serve(notificationsService, notificationsHandlers(this.context, this.secrets)),
      serve(uploadsService, {
        writeUpload: (part, { access }) =>
          this.uploads.write(part, access.principal.name, teamOf(access), accountOf(access)).then(() => ({})),
        deleteUpload: ({ id }, { access }) => this.uploads.delete(id, access.principal.name).then(() => ({})),
      }),
      serve(auditService, {
        listEntries: (request) => this.audit.list(request),
        searchEntries: ({ request, words }) => this.audit.list(required(request, 'request'), words),
      }),
    ];
  }

  /** Of the services that the caller may read. */
  async routeSecretWarnings(directory: ServiceDirectory, access: Access): Promise<api.SpecWarning[]> {
    await directory.refreshFully();
    const services = [...directory.services.values()].filter(({ role, name }) =>
      access.allows('service.read', { role, name }),
    );
    const read = (name: string): Promise<Buffer> => this.secrets.valueOf(name);
    return [
      ...(await certificateWarnings(services, read, this.context.clock.wallMs())),
      ...(await passwordWarnings(services, read)),
    ];
  }

  get authMode(): string {
    return this.config.auth?.mode ?? '';
  }

  async answer(
    agentId: AgentId,
    question: Exclude<
      Question,
      NamesQuestion | { kind: 'network' | 'images' | 'copies' | 'leases' | 'shutdown' | 'history' }
    >,
  ): Promise<Partial<AgentAnswer>> {
    const { replica } = this.context;
    if (question.kind === 'access') return checkAgentClient(this.authority, replica, agentId, question);
    if (question.kind === 'registry') {
      const { address, role = '' } = question;
      const trusted = role === '' ? await this.registries.encodedLoginForPull(address) : null;
      return { secret: trusted?.length ? trusted : await this.pullLogins.encodedLogin(address, role) };
    }
    if (question.kind === 'upload') return { upload: this.uploads.read(question.id, question.offset) };
    if (question.name === API_SECRET) return { secret: await this.credentials.issue(agentId, question) };
    if (question.latest === true) await currentState(replica);
    checkSecretIsFor(replica.stateMachine, agentId, question);
    return { secret: await this.secrets.valueOf(question.name) };
  }

  /** Null without `auth`. */
  zooKeeperGate(): ZooKeeperGate | null {
    const { authority, tree, config } = this;
    if (authority.mode === 'off') return null;
    return new ZooKeeperGate({
      authority,
      tree,
      clock: this.context.clock,
      foreignCa: config.zookeeper.clientCa !== undefined,
    });
  }
}
