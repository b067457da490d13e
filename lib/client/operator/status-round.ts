import { TepuiError } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import type { MemberConnections } from './member-connections.js';
import type { MemberStatus, StatusReply } from './replies.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/**
 * If an advertised address is silent for this long, it may be a private address, so the request is also forwarded
 * through another master.
 */
const RELAY_AFTER_MS = 250;

export interface StatusAnswer {
  readonly address: string;
  readonly reply: StatusReply | null;
  readonly error: TepuiError | null;
}

/**
 * Collects each master's own status. Behind NAT or a tunnel, the client cannot reach the addresses that the masters
 * advertise. A master that does not reply directly is therefore also asked through a master that did.
 */
export class StatusRound {
  private readonly connections: MemberConnections;
  private readonly world: SystemPorts;
  private readonly leftMs: () => number;
  private readonly asked: Set<string> = new Set();
  private readonly answers: StatusAnswer[] = [];

  constructor(connections: MemberConnections, world: SystemPorts, timeoutMs: number) {
    this.connections = connections;
    this.world = world;
    const deadlineAt = world.clock.monotonicMs() + timeoutMs;
    this.leftMs = () => Math.max(1, deadlineAt - world.clock.monotonicMs());
  }

  async run(addresses: readonly string[]): Promise<StatusAnswer[]> {
    for (const address of addresses) this.asked.add(address);
    await Promise.all([...this.asked].map(async (address) => this.record(await this.ask(address, null))));
    return this.answers;
  }

  /** Stores a reply, and then asks the further masters that the reply names. */
  private async record(answer: StatusAnswer): Promise<void> {
    const { address, reply } = answer;
    if (reply?.self && this.hasAnswered(reply.self)) return;
    this.answers.push(answer);
    if (reply !== null)
      await Promise.all(reply.members.map((one) => this.find(one, address, reply.clusterId)));
  }

  /**
   * Asks a master that another master's reply named. `via` is the address of that other master, which forwards the
   * request if the direct attempt fails or is slow.
   */
  private async find(member: MemberStatus, via: string, cluster: string | null): Promise<void> {
    const { id, grpc, role } = member;
    if (grpc === null || this.asked.has(grpc) || this.hasAnswered(member)) return;
    this.asked.add(grpc);
    const direct = this.ask(grpc, cluster);
    const early = await this.unlessSlow(direct);
    if (this.hasAnswered(member)) return;
    if (early?.reply || role === 'unreachable') return this.record(await direct);
    const relayed = this.ask(via, cluster, id).then((answer) =>
      answer.reply?.self?.id === id ? answer : direct,
    );
    const answer = await Promise.race([relayed, direct.then((one) => (one.reply === null ? relayed : one))]);
    if (!this.hasAnswered(member)) await this.record(answer);
  }

  /**
   * Asks one address for a status, and never rejects. `cluster` is the expected cluster id, or null if it is not known.
   * A reply from another cluster counts as an error.
   */
  private ask(address: string, cluster: string | null, member?: string): Promise<StatusAnswer> {
    return this.connections.status(address, this.leftMs, member).then(
      (reply) => (isForeign(reply, cluster) ? foreign(address) : { address, reply, error: null }),
      (cause: unknown) => ({ address, reply: null, error: asTepuiError(cause) }),
    );
  }

  private unlessSlow(answer: Promise<StatusAnswer>): Promise<StatusAnswer | null> {
    return new Promise((resolve) => {
      const timer = this.world.timers.after(RELAY_AFTER_MS, () => resolve(null));
      void answer.finally(() => timer.cancel()).then(resolve);
    });
  }

  /**
   * Returns whether this master has already replied. It compares the address and pid too, because two processes share
   * an id while one replaces the other.
   */
  private hasAnswered({ id, grpc, pid }: MemberStatus): boolean {
    return this.answers.some(
      ({ reply }) => reply?.self?.id === id && reply.self.grpc === grpc && reply.self.pid === pid,
    );
  }
}

/**
 * Returns whether the reply comes from another cluster. An advertised address, such as 127.0.0.1 or a container's
 * 0.0.0.0, may lead to a different master from the client's host.
 */
function isForeign({ clusterId }: StatusReply, cluster: string | null): boolean {
  return cluster !== null && clusterId !== null && clusterId !== cluster;
}

function foreign(address: string): StatusAnswer {
  const reason = 'belongs to another cluster';
  const error = new TepuiError('FOREIGN_CLUSTER', `${address} ${reason}`, { fields: { reason } });
  return { address, reply: null, error };
}
