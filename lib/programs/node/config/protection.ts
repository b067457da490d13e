import { z } from 'zod';
import { TEAM_SHARES } from '../../../base/primitives/index.js';
import type { ThrottleSettings } from '../../../cluster/master/throttle/index.js';

export interface AuditConfig {
  readonly enabled?: boolean | undefined;
  readonly maxChanges: number;
  readonly maxRefusals: number;
}

const entries = z.number().int().min(10).max(100_000);

export const auditSchema: z.ZodType<AuditConfig, object> = z.strictObject({
  enabled: z.boolean().optional().describe('Record changes and refusals. Default: on if `auth` is set.'),
  maxChanges: entries
    .default(10_000)
    .describe(
      "How many changes the cluster keeps, and as many interventions in other teams' schedulers. Give all masters the same value.",
    ),
  maxRefusals: entries
    .default(TEAM_SHARES.callsPerSecond.team)
    .describe(
      'How many refusals of principals the cluster keeps, and as many of callers without valid credentials.',
    ),
});

const limit = z.number().int().min(1);

const OF_PRINCIPAL = {
  callsPerSecond: limit.describe("Calls a second of one team to this master, without its frameworks' calls."),
  frameworkCallsPerSecond: limit.describe(
    "Scheduler calls a second of one team's frameworks to this master.",
  ),
  openCalls: limit.describe('Streams and unanswered calls of one team at this master.'),
  requestBytes: limit.describe(
    'The size of one request or message. Each protocol has a limit of its own too.',
  ),
  bytesPerSecond: limit.describe(
    'Bytes a second in the requests of one team to this master. The bytes of uploaded files count a sixteenth.',
  ),
};

export const limitsSchema: z.ZodType<ThrottleSettings, object> = z.strictObject({
  callsPerSecond: OF_PRINCIPAL.callsPerSecond.default(1_000),
  frameworkCallsPerSecond: OF_PRINCIPAL.frameworkCallsPerSecond.default(
    TEAM_SHARES.frameworkCallsPerSecond.team,
  ),
  openCalls: OF_PRINCIPAL.openCalls.default(TEAM_SHARES.openCalls.team),
  requestBytes: OF_PRINCIPAL.requestBytes.default(16 << 20),
  bytesPerSecond: OF_PRINCIPAL.bytesPerSecond.default(TEAM_SHARES.mbPerSecond.team << 20),
  badCredentialsPerSecond: limit
    .default(100)
    .describe(
      "Failed authentications a second from one address. Beyond it, only the cluster's own tokens are looked at.",
    ),
  principals: z
    .record(z.string().min(1), z.strictObject(OF_PRINCIPAL).partial())
    .default({})
    .describe('Other limits for single principals, by name. These do not count against their teams.'),
});
