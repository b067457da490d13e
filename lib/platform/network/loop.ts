import type { AgentId, TimerHandle } from '../../base/primitives/index.js';
import { ANY_VERSION, type RecordView, type StateEvent } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import {
  WRITES_PER_COMMAND,
  proposeCommand,
  whileLeading,
  type MasterContext,
} from '../../cluster/master/index.js';
import { ENCRYPTION, encryptionChanges, isEncrypted } from './encryption/records.js';
import { NETWORK_NAMESPACE, ROUND, networkSettings, networkState } from './records.js';
import { mustSettingsWait, networkChanges, type SubnetContext } from './subnets.js';

export interface NetworkOptions {
  /** The configured settings. Null turns the network off, and undefined leaves it as it is recorded. */
  readonly configured: api.NetworkSettings | null | undefined;
  /** Whether to turn encryption on in a cluster that has not yet recorded whether it is on or off. */
  readonly startsEncrypted: boolean;
  /** The namespace in which services and jobs are recorded, and a test of whether such a record needs the network. */
  readonly users: { readonly namespace: string; readonly uses: (record: RecordView) => boolean };
}

/** Changes are gathered for this long, and a failed write is repeated after this long. */
const ROUND_MS = 100;
/** The interval of the loop for changes that no event announces: an alarm ends, or a removed agent's subnet becomes free. */
const REVIEW_MS = 5000;

interface Term {
  readonly term: number;
  /** The record keys of the services and jobs that use the cluster network. Null until the loop first needs them. */
  users: Set<string> | null;
  next: { readonly timer: TimerHandle; readonly isSoon: boolean } | 'writing' | null;
  hasWarned: boolean;
}

/** While this master leads, records the network's settings and whether it is used, and assigns and frees subnets. */
export class NetworkLoop {
  private readonly context: MasterContext;
  private readonly options: NetworkOptions;
  private leading: Term | null = null;

  constructor(context: MasterContext, options: NetworkOptions) {
    this.context = context;
    this.options = options;
  }

  /** Starts to follow leadership and the state, and returns a function that stops it. */
  start(): () => void {
    const { replica } = this.context;
    const forget = replica.listen({ applied: (events) => this.applied(events) });
    const stop = whileLeading(replica, { start: (term) => this.lead(term), stop: () => this.resign() });
    return () => {
      forget();
      stop();
    };
  }

  private lead(term: number): void {
    this.leading = { term, users: null, next: null, hasWarned: false };
    this.schedule(ROUND_MS);
  }

  private resign(): void {
    const next = this.leading?.next;
    if (typeof next === 'object') next?.timer.cancel();
    this.leading = null;
  }

  private applied(events: readonly StateEvent[]): void {
    if (this.leading !== null && events[0]?.kind === 'restored') {
      this.leading.users = null;
      this.schedule(ROUND_MS);
    }
    if (this.leading !== null && events.some((event) => this.concernsEncryption(event)))
      this.schedule(ROUND_MS);
    const users = this.leading?.users;
    if (!users) return;
    const { namespace, uses } = this.options.users;
    const wasUsed = users.size > 0;
    for (const event of events) {
      if (event.kind === 'agent-removed') this.schedule(ROUND_MS);
      if (event.kind !== 'record-changed') continue;
      if (event.namespace === NETWORK_NAMESPACE) this.schedule(ROUND_MS);
      if (event.namespace !== namespace) continue;
      const record = this.context.replica.stateMachine.store.get(namespace, event.key);
      if (record !== null && uses(record)) users.add(event.key);
      else users.delete(event.key);
    }
    if (wasUsed !== users.size > 0) this.schedule(ROUND_MS);
  }

  private concernsEncryption(event: StateEvent): boolean {
    if (event.kind === 'agent-registered') return isEncrypted(this.context.replica.stateMachine);
    if (event.kind === 'member-changed') return this.options.startsEncrypted;
    return (
      event.kind === 'record-changed' && event.namespace === NETWORK_NAMESPACE && event.key === ENCRYPTION
    );
  }

  private schedule(delayMs: number): void {
    const { leading } = this;
    if (leading === null || leading.next === 'writing' || leading.next?.isSoon === true) return;
    leading.next?.timer.cancel();
    const timer = this.context.timers.after(delayMs, () => this.round(leading));
    leading.next = { timer, isSoon: delayMs === ROUND_MS };
  }

  private round(leading: Term): void {
    leading.next = null;
    const { replica, logger } = this.context;
    const { configured, startsEncrypted } = this.options;
    const mayEncrypt = networkSettings(replica.stateMachine)?.mode !== 'routes';
    const ofEncryption = encryptionChanges(replica.stateMachine, startsEncrypted && mayEncrypt);
    const isOff = !configured && leading.users === null && networkSettings(replica.stateMachine) === null;
    if (isOff && ofEncryption.length === 0) return;
    if (replica.stateMachine.alarm !== null)
      return this.schedule(leading.users === null ? 5 * ROUND_MS : REVIEW_MS);
    const situation = this.situation(leading);
    if (!leading.hasWarned && mustSettingsWait(situation)) {
      leading.hasWarned = true;
      const message = 'the changed `network` settings apply once no service or job uses the cluster network';
      logger.warn({ inForce: situation.settings }, message);
    }
    const writes = [...ofEncryption, ...networkChanges(situation)]
      .slice(0, WRITES_PER_COMMAND - 1)
      .map(([key, value]) => ({ namespace: NETWORK_NAMESPACE, key, expectedVersion: ANY_VERSION, value }));
    if (writes.length === 0) return situation.wanted ? this.schedule(REVIEW_MS) : undefined;
    // An earlier write with an unknown outcome may still be applied. Each write expects the version of the record `ROUND`,
    // so only one of two writes that were computed from the same state succeeds.
    const expectedVersion = replica.stateMachine.store.get(NETWORK_NAMESPACE, ROUND)?.version ?? 0;
    writes.push({ namespace: NETWORK_NAMESPACE, key: ROUND, expectedVersion, value: new Uint8Array(0) });
    leading.next = 'writing';
    proposeCommand(this.context, { kind: 'records-write', term: leading.term, writes }, () => {
      leading.next = null;
      this.schedule(ROUND_MS);
    });
  }

  private situation(leading: Term): SubnetContext {
    const { stateMachine } = this.context.replica;
    const { namespace, uses } = this.options.users;
    leading.users ??= new Set(
      stateMachine.store.list(namespace).flatMap((one) => (uses(one) ? one.key : [])),
    );
    const { configured } = this.options;
    return {
      ...networkState(stateMachine),
      // Encryption forces `vxlan`, since plain routes would bypass the tunnel.
      configured: configured && isEncrypted(stateMachine) ? { ...configured, mode: 'vxlan' } : configured,
      isUsed: leading.users.size > 0,
      statusOf: (agentId) => stateMachine.agents.get(agentId as AgentId)?.status.kind ?? 'removed',
      nowMs: this.context.clock.wallMs(),
    };
  }
}
