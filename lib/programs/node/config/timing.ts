import { z } from 'zod';

/** The group's clockwork. tickMs ≤ heartbeatMs, and {@link HEARTBEATS_PER_ELECTION} · heartbeatMs ≤ electionMs. */
export interface TimingConfig {
  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly agentTimeoutMs: number;
  /** Leader leases of the group, 0: none; not given: whatever it has. leaseMs ≤ electionMs. */
  readonly leaseMs?: number | undefined;
}

export const timingSchema: z.ZodType<TimingConfig, object> = z.strictObject({
  tickMs: z.number().int().min(5).max(1000).default(20).describe('The resolution of the Raft timers.'),
  heartbeatMs: z
    .number()
    .int()
    .min(10)
    .max(10_000)
    .default(100)
    .describe('How often the leader sends heartbeats. At least `tickMs`.'),
  electionMs: z
    .number()
    .int()
    .min(50)
    .max(60_000)
    .default(400)
    .describe('The election timeout. At least 3 times `heartbeatMs`.'),
  agentTimeoutMs: z
    .number()
    .int()
    .min(1000)
    .max(3_600_000)
    .default(15_000)
    .describe('How long an agent may be silent before it is marked unreachable.'),
  leaseMs: z
    .number()
    .int()
    .min(0)
    .optional()
    .describe(
      'The leader lease: how long the leader may answer reads without asking a quorum. At most `electionMs`; 0 turns leases off. If absent, the cluster keeps its current setting.',
    ),
});

/** An election timeout spans at least so many heartbeats: otherwise a lost one would elect a new leader. */
export const HEARTBEATS_PER_ELECTION = 3;

/**
 * Settings of time as the core counts it. Heartbeats are rounded to more often and elections to later, so that
 * the relation between them holds in ticks too.
 */
export function ticksOf({ tickMs, heartbeatMs, electionMs }: TimingConfig): {
  readonly heartbeatTicks: number;
  readonly electionTicks: number;
} {
  return {
    heartbeatTicks: Math.max(1, Math.floor(heartbeatMs / tickMs)),
    electionTicks: Math.ceil(electionMs / tickMs),
  };
}

/** Frameworks must have found another master within the 15 s after which the leader takes them for disconnected. */
const LONGEST_LEADER_SILENCE_MS = 8000;

/** How long a master hears no leader before it sends its clients elsewhere: longer than an election with a split vote. */
export function leaderSilenceMs({ electionMs, agentTimeoutMs }: TimingConfig, leastMs: number): number {
  return Math.max(leastMs, Math.min(4 * electionMs, LONGEST_LEADER_SILENCE_MS, agentTimeoutMs / 3));
}

/** Clients wait twice that and a heartbeat interval at most, and must be elsewhere within the same 15 s. */
const MAX_ALLOWED_SILENCE_MS = 5000;

/** How long frameworks wait for a silent master: about as long as the other masters would wait for a silent leader. */
export function allowedSilenceMs({ electionMs }: TimingConfig): number {
  return Math.min(Math.round(1.5 * electionMs), MAX_ALLOWED_SILENCE_MS);
}
