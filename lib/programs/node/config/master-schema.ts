import { z } from 'zod';
import { localPath, secret, target } from './fields.js';
import { auditSchema, limitsSchema } from './protection.js';
import { softwareSchema } from './software.js';
import { filesSchema } from './files.js';
import { uidsSchema } from './uids.js';
import { authSchema } from './auth.js';
import { dnsSchema } from './dns.js';
import { domainSchema } from './domain.js';
import { httpSchema } from './http.js';
import { defaultBudgetMb, LEAST_BUDGET_MB } from './memory.js';
import { mesosSchema } from './mesos.js';
import { masterModulesSchema } from './modules.js';
import { hostHealthSchema, tracesSchema } from './monitoring.js';
import { networkSchema } from './network.js';
import { zookeeperSchema } from './zookeeper.js';
import { masterTlsSchema } from './tls.js';
import { timingSchema } from './timing.js';
import { dataDir, id, localUsers, logLevel, logRotation } from './common-keys.js';
import { LISTENERS, advertiseSchema, listenSchema } from './listeners.js';
import { backupSchema } from './backup.js';
import type { MasterConfig } from './master-config.js';
import { checkAcrossKeys } from './master-checks.js';

const masterKeys = z.strictObject({
  id: id.describe('The name of this master. It cannot change after the first start.'),
  dataDir,
  keysDir: localPath
    .optional()
    .describe(
      "The directory for the cluster's secrets key and CA key, which no snapshot file contains. Default: `keys` in the data directory.",
    ),
  listen: listenSchema.default({}).describe('The addresses to listen on, each as `host:port`.'),
  advertise: advertiseSchema
    .default({})
    .describe('The addresses that others connect to, where they differ from the listen addresses.'),
  members: z
    .record(id, target)
    .default({})
    .describe(
      'The peer addresses of the masters that form a new cluster, by id, including this one. A master that joins needs none.',
    ),
  join: z
    .strictObject({
      token: secret.describe('The token that `tepui members add` printed.'),
      masters: z.array(target).min(1).describe('The peer addresses of masters of that cluster.'),
    })
    .optional()
    .describe('Makes a new master join an existing cluster. Ignored once it has joined.'),
  membersOnly: z
    .boolean()
    .default(false)
    .describe(
      'Connect only to the peer addresses in `members`, and ignore those that other masters advertise.',
    ),
  tls: masterTlsSchema.optional().describe('Turns TLS on for all listeners but `listen.zookeeperPlain`.'),
  insecure: z
    .boolean()
    .default(false)
    .describe('Allow listeners without TLS on addresses other than loopback.'),
  openListeners: z
    .array(z.enum(LISTENERS))
    .default([])
    .describe(
      'The keys of `listen` that serve whoever reaches them while `auth` is not enforced; for `peer`, while `tls` is not set. Any other such listener must be on loopback.',
    ),
  localUsers: localUsers
    .default([])
    .describe(
      'Further Unix users of this host, by name or uid, who may do everything through loopback listeners unless `auth` is enforced. `*` means all.',
    ),
  auth: authSchema
    .optional()
    .describe(
      'Turns authentication and authorization on. Without it, a master serves only root, its own user, `localUsers` and its tasks, on loopback.',
    ),
  uids: uidsSchema
    .prefault({})
    .describe(
      "The uids and gids of teams and of packages' installations. No host may use them for its own accounts. Give all masters the same values.",
    ),
  software: softwareSchema
    .prefault({})
    .describe('The archives of packages. Give all masters the same values.'),
  files: filesSchema
    .prefault({})
    .describe("The inputs and outputs of schedulers' tasks. Give all masters the same values."),
  audit: auditSchema.prefault({}).describe('The audit log.'),
  limits: limitsSchema
    .prefault({})
    .describe(
      'Limits per team or principal, and per address without credentials. They apply while `auth.mode` is `enforce`.',
    ),
  timing: timingSchema.prefault({}).describe('Timers for consensus and failure detection.'),
  zookeeper: zookeeperSchema.prefault({}).describe('Settings of the ZooKeeper port.'),
  http: httpSchema.prefault({}).describe('Who may use the scheduler API on the HTTP listener.'),
  dns: dnsSchema.prefault({}).describe('The names that `listen.dns` serves.'),
  mesos: mesosSchema.prefault({}).describe('Settings for Mesos frameworks.'),
  modules: masterModulesSchema
    .optional()
    .describe('JavaScript modules that replace or extend parts of the master. They run with its privileges.'),
  domain: domainSchema
    .optional()
    .describe(
      'The fault domain of this master. Give all masters the same region: agents in another one are offered only to frameworks with the capability `REGION_AWARE`.',
    ),
  backup: backupSchema.optional().describe('Turns scheduled backups on.'),
  memoryBudgetMb: z
    .number()
    .int()
    .min(LEAST_BUDGET_MB)
    .max(1_000_000)
    .default(() => defaultBudgetMb())
    .describe(
      'The memory that the replicated state may use. The smallest budget of all masters applies to the cluster. Default: half of what the container or host has beyond 384 MiB, from 64 to 2048.',
    ),
  hostHealth: hostHealthSchema
    .prefault({})
    .describe("What happens to agents that fail their hosts' health checks."),
  network: networkSchema
    .optional()
    .describe(
      'Turns the cluster network on. The leader records it, and a leader without this section changes nothing. A change waits until no agent has devices for the network.',
    ),
  traces: tracesSchema.optional().describe('Turns OpenTelemetry traces on.'),
  logRotation,
  logLevel,
});

export const masterSchema: z.ZodType<MasterConfig> = masterKeys.superRefine(checkAcrossKeys);
