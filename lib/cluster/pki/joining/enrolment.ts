import { X509Certificate, type KeyObject } from 'node:crypto';
import {
  DAY_MS,
  TepuiError,
  orElse,
  type Clock,
  type Logger,
  type MemberId,
} from '../../../base/primitives/index.js';
import { currentState, listenersOf, type Replica } from '../../../consensus/replica/index.js';
import { identityOf, type CertificateIdentity } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { CertificateAuthority, parsePublicKey, renewalIntervalMs } from '../certificates/authority.js';
import { verifyRenewalProof } from '../certificates/renewal-proof.js';
import type { KeyRing } from '../keys/key-ring.js';
import { formatKeySet } from '../keys/key-set.js';
import { claimName, keyHashOf, type AgentKeyClaim } from './agent-keys.js';
import type { JoinTokens } from './join-tokens.js';

/** An agent can renew its certificate for this long after it expired. After that, the agent needs a new join token. */
const EXPIRED_GRACE_MS = 30 * DAY_MS;
const MAX_CERTIFICATE_BYTES = 2048;
const NODE_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;
const CLIENT_NAME = /^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$/;

export type JoiningAgentStatus = Pick<
  api.JoinStatus,
  'network' | 'agent_registered' | 'network_fault' | 'encrypted' | 'encryption_fault'
>;

export interface EnrolmentOptions {
  readonly replica: Replica;
  readonly ring: KeyRing;
  readonly tokens: JoinTokens;
  /** The lifetime of agents' certificates, or null if the cluster does not run its own CA. */
  readonly lifetimeMs: number | null;
  readonly agentStatus: (name: string) => JoiningAgentStatus;
  /** The settings that say which clients may query the masters' DNS. A joining master copies them. */
  readonly dns?: { readonly clients: string; readonly allow: readonly string[] };
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly logger: Logger;
}

/** Handles the requests of masters and agents to join the cluster, and signs the certificates of agents and clients. */
export class Enrolment {
  private readonly options: EnrolmentOptions;
  /**
   * The ids of masters that this master is inviting now. Their invitations may not be in its state machine yet, but
   * they count towards `max_masters`.
   */
  private readonly inviting = new Set<string>();

  constructor(options: EnrolmentOptions) {
    this.options = options;
  }

  /**
   * Returns the cluster's CA. Throws INVALID_ARGUMENT if the cluster does not run its own CA, or KEY_MISSING if this
   * master lacks the CA's key.
   */
  authority(): CertificateAuthority {
    if (this.options.lifetimeMs !== null) return new CertificateAuthority(this.options.ring.keys);
    throw new TepuiError(
      'INVALID_ARGUMENT',
      'this cluster does not run its own CA; only clusters that `tepui init` created have one',
    );
  }

  trust(authority: CertificateAuthority = this.authority()): api.ClusterTrust {
    const status = this.options.replica.status();
    const { bundle: ca, fingerprint } = authority;
    return { ca, fingerprint, masters: listenersOf(status, 'grpc'), servers: listenersOf(status, 'zk') };
  }

  async status({ token, name }: api.JoinStatusRequest): Promise<api.JoinStatus> {
    const { tokens, replica, clock, agentStatus } = this.options;
    const trust = this.trust();
    await tokens.verify(token);
    return {
      time_ms: Math.floor(clock.wallMs()),
      trust,
      masters: this.masterIds(),
      voters: [...(replica.status().group?.voters ?? [])],
      ...agentStatus(name),
    };
  }

  async join(request: api.ClusterJoinRequest): Promise<api.ClusterJoinReply> {
    const { token, name, public_key, as_agent, max_masters } = request;
    this.authority();
    const { role, id } = await this.options.tokens.verify(token);
    if (!NODE_NAME.test(name)) {
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'an id has letters, digits, ".", "_" or "-", and at most 63 characters',
      );
    }
    const reply =
      role === 'master' && !as_agent
        ? { master: await this.inviteWithin(name as MemberId, max_masters || Infinity) }
        : { agent: await this.certify(name, parsePublicKey(public_key), 'token') };
    this.options.logger.info({ role, name, token: id }, 'a join token was used');
    return reply;
  }

  async renew(request: api.RenewAgentRequest): Promise<api.IssuedCertificate> {
    const authority = this.authority();
    const certificate = parseCertificate(request.certificate);
    const identity = identityOf({ subjectaltname: certificate?.subjectAltName ?? '' });
    const again = 'run `tepui join agent` with a new token';
    if (
      certificate === null ||
      identity?.kind !== 'agent' ||
      !authority.hasSigned(certificate) ||
      !verifyRenewalProof(request, certificate)
    ) {
      throw new TepuiError(
        'UNAUTHENTICATED',
        `the caller has no agent certificate of this cluster's CA: ${again}`,
      );
    }
    if (Date.parse(certificate.validTo) + EXPIRED_GRACE_MS < this.options.clock.wallMs()) {
      const when = `${certificate.validTo}, more than ${EXPIRED_GRACE_MS / DAY_MS} days ago`;
      throw new TepuiError(
        'UNAUTHENTICATED',
        `the certificate of agent ${identity.name} expired on ${when}: ${again}`,
      );
    }
    return this.certify(identity.name, certificate.publicKey, 'certificate');
  }

  async certifyClient(
    name: string,
    publicKey: Uint8Array,
    lifetimeMs: number,
  ): Promise<api.IssuedCertificate> {
    if (!CLIENT_NAME.test(name)) {
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'a name has letters, digits, ".", "_", "@" or "-", and at most 64 characters',
      );
    }
    return this.issue(this.authority(), { kind: 'client', name }, parsePublicKey(publicKey), lifetimeMs);
  }

  private async certify(
    name: string,
    publicKey: KeyObject,
    by: AgentKeyClaim['by'],
  ): Promise<api.IssuedCertificate> {
    const authority = this.authority();
    await claimName(
      this.options.replica,
      { name, key: keyHashOf(publicKey), authority: authority.id, by },
      () => this.options.agentStatus(name).agent_registered,
    );
    return this.issue(authority, { kind: 'agent', name }, publicKey, this.options.lifetimeMs!);
  }

  private async issue(
    authority: CertificateAuthority,
    identity: CertificateIdentity,
    publicKey: KeyObject,
    lifetimeMs: number,
  ): Promise<api.IssuedCertificate> {
    const nowMs = Math.floor(this.options.clock.wallMs());
    return {
      certificate: await authority.issue({ identity, publicKey, nowMs, lifetimeMs }),
      trust: this.trust(authority),
      expires_ms: nowMs + lifetimeMs,
      renew_after_ms: renewalIntervalMs(lifetimeMs),
    };
  }

  private masterIds(): string[] {
    const { replica, clock } = this.options;
    const { voters = [], learners = [] } = replica.status().group ?? {};
    const invited = replica.stateMachine.membership.invited(clock.wallMs());
    return [...new Set([...voters, ...learners, ...invited, ...this.inviting])];
  }

  /**
   * Invites a master, unless the cluster would then have more than `maxMasters`. The limit also holds if several hosts
   * ask this master at the same time.
   */
  private async inviteWithin(id: MemberId, maxMasters: number): Promise<api.MasterInvitation> {
    const masters = this.masterIds();
    if (masters.length >= maxMasters && !masters.includes(id))
      throw new TepuiError('TOO_LARGE', `the cluster has ${masters.length} masters already`);
    this.inviting.add(id);
    try {
      const invitation = await this.invite(id);
      await currentState(this.options.replica);
      return invitation;
    } finally {
      this.inviting.delete(id);
    }
  }

  private async invite(id: MemberId): Promise<api.MasterInvitation> {
    const { replica, ring } = this.options;
    const { self, members, group } = replica.status();
    if (id === self.memberId || members.some((one) => one.id === id && one.connected)) {
      throw new TepuiError('INVALID_ARGUMENT', `a master with the id ${id} is running: choose another --id`);
    }
    const isMember = [...(group?.voters ?? []), ...(group?.learners ?? [])].includes(id);
    const hellos = [self, ...members.flatMap(({ hello }) => hello ?? [])];
    const peers = new Map(
      hellos.flatMap(({ memberId, listeners }) =>
        memberId === id || listeners.peer === null ? [] : [[memberId, listeners.peer]],
      ),
    );
    return {
      member_token: isMember ? '' : await memberToken(replica, id),
      keys: formatKeySet(ring.add([])),
      peers: [...peers].map(([id, address]) => ({ id, address })),
      dns_clients: this.options.dns?.clients ?? '',
      dns_allow: this.options.dns?.allow ?? [],
    };
  }
}

function memberToken(replica: Replica, member: MemberId): Promise<string> {
  return new Promise((resolve, reject) => {
    replica.changeMembers({ kind: 'add', member, replaces: null }, (reply) => {
      if (reply.ok) resolve(reply.answer.token!);
      else reject(new TepuiError(reply.code, reply.message));
    });
  });
}

function parseCertificate(der: Uint8Array): X509Certificate | null {
  return orElse(null, () => (der.length > MAX_CERTIFICATE_BYTES ? null : new X509Certificate(der)));
}
