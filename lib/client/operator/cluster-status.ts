import type { TepuiError } from '../../base/primitives/index.js';
import type { MemberConnections } from './member-connections.js';
import type { Alarm, MemberStatus, Restored, StatusReply } from './replies.js';
import { isDenial } from '../connection/refusals.js';
import { StatusRound, type StatusAnswer } from './status-round.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** The status of the cluster, merged from what each master reports about itself. */
export interface ClusterStatus {
  /** The cluster's id. Null if no master that belongs to a cluster replied. */
  readonly clusterId: string | null;
  /** The id of the leader. Null while there is no leader. */
  readonly leader: string | null;
  /** The highest Raft term that any master reported. */
  readonly term: number;
  /** The highest revision that any master has applied. */
  readonly revision: number;
  /**
   * The masters, sorted by id. A master that did not reply has the role `unreachable`, and the details that the others
   * last knew.
   */
  readonly members: readonly MemberStatus[];
  /** A master's explanation of why the cluster is not serving. Empty if the cluster is serving. */
  readonly trouble: string;
  /** The active alarms, as reported by the master with the highest revision. */
  readonly alarms: readonly Alarm[];
  /** The last restore of the running cluster from a snapshot. Null if there was none. */
  readonly restored: Restored | null;
  /** Problems that an operator should look at, each with the id of the master that reported it. */
  readonly warnings: readonly { readonly member: string; readonly text: string }[];
  /** The addresses that did not reply, each with the reason. */
  readonly unanswered: readonly { readonly address: string; readonly reason: string }[];
}

/**
 * Asks all addresses for their status in parallel, and also every further master that a reply names, all within
 * `timeoutMs`. Rejects only if no master returns a status and at least one refuses the credentials.
 */
export async function clusterStatus(
  addresses: readonly string[],
  connections: MemberConnections,
  world: SystemPorts,
  timeoutMs: number,
): Promise<ClusterStatus> {
  const answers = await new StatusRound(connections, world, timeoutMs).run(addresses);
  const denial = answers.find(({ error }) => error !== null && isDenial(error))?.error;
  if (denial && answers.every(({ reply }) => reply === null)) throw denial;
  return merge(answers);
}

function merge(answers: readonly StatusAnswer[]): ClusterStatus {
  const replies = discountRemovedMembers(
    answers.flatMap(({ reply }) => reply ?? []).sort((a, b) => b.term - a.term),
  );
  const members = new Map<string, MemberStatus>();
  for (const reply of replies) {
    for (const member of reply.members) {
      if (!members.has(member.id))
        members.set(member.id, { ...member, role: 'unreachable', healthy: false, interruptions: null });
    }
  }
  // If two processes report the same id, the voter is the real member. It sorts last, so it overwrites the other.
  const own = replies.flatMap(({ self }) => self ?? []).sort((a, b) => Number(a.voter) - Number(b.voter));
  for (const self of own) members.set(self.id, self);
  const furthest = replies.toSorted((a, b) => b.revision - a.revision)[0];
  const silent = answers.filter(({ reply }) => reply === null);
  return {
    clusterId: replies.find(({ clusterId }) => clusterId !== null)?.clusterId ?? null,
    leader: leaderOf(replies, members, answers),
    term: replies[0]?.term ?? 0,
    revision: Math.max(0, ...replies.map(({ revision }) => revision)),
    members: [...members.values()].sort((a, b) => (a.id < b.id ? -1 : 1)),
    trouble: replies.find(({ trouble }) => trouble !== '')?.trouble ?? '',
    alarms: furthest?.alarms ?? [],
    restored: furthest?.restored ?? null,
    warnings: replies.flatMap(({ self, warnings }) =>
      warnings.map((text) => ({ member: self?.id ?? '?', text })),
    ),
    unanswered: silent.map(({ address, error }) => ({ address, reason: reasonOf(error) })),
  };
}

/**
 * Corrects the replies of masters that were removed from the cluster but may not know it yet. If the leader replied, a
 * master that it does not list is shown as an unhealthy non-voter, and that master's view of the cluster is ignored.
 */
function discountRemovedMembers(replies: readonly StatusReply[]): StatusReply[] {
  const leader = replies.find(({ self, term }) => self?.role === 'leader' && term === replies[0]?.term);
  if (leader === undefined) return [...replies];
  const named = new Set(leader.members.map(({ id }) => id));
  return replies.map((reply) => {
    const { self } = reply;
    if (self === null || named.has(self.id)) return reply;
    return { ...reply, self: { ...self, voter: false, healthy: false }, members: [], trouble: '' };
  });
}

/**
 * Returns the id of the master that reports itself as leader in the highest term. If the leader did not reply in time,
 * the word of the other masters in that term counts instead. It does not count if the leader's address refused the
 * connection, because then its process is gone.
 */
function leaderOf(
  replies: readonly StatusReply[],
  members: ReadonlyMap<string, MemberStatus>,
  answers: readonly StatusAnswer[],
): string | null {
  const own = replies.find(({ self }) => self?.role === 'leader');
  const term = replies[0]?.term ?? 0;
  if (own !== undefined && own.term === term) return own.self?.id ?? null;
  const claimed = replies.find((reply) => reply.term === term && reply.leader !== null)?.leader ?? null;
  const claimedMember = claimed === null ? undefined : members.get(claimed);
  if (claimedMember === undefined || claimedMember.role !== 'unreachable') return null;
  const answer = answers.find(({ address }) => address === claimedMember.grpc);
  return answer?.error?.fields['reason'] === 'refused' ? null : claimed;
}

function reasonOf(error: TepuiError | null): string {
  const reason = error?.fields['reason'];
  return typeof reason === 'string' ? reason : (error?.message ?? 'not asked in time');
}
