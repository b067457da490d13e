import { z } from 'zod';
import { SHUTDOWN_TIMEOUT_MS, START_TIMEOUT_MS } from '../../../agent/control/settings/index.js';
import { address, target } from './fields.js';
import { agentDnsAddress, agentDnsSchema } from './dns.js';
import { domainSchema } from './domain.js';
import { disksSchema } from './disks.js';
import { containersSchema } from './containers.js';
import { agentHttpSchema } from './http.js';
import { executorsSchema } from './executors.js';
import { fetcherSchema } from './fetcher.js';
import { diskPressureSchema } from './disk-pressure.js';
import { evictionSchema } from './eviction.js';
import { systemReservedSchema } from './system-reserved.js';
import { logsSchema, sandboxesSchema } from './sandboxes.js';
import { volumesSchema } from './volumes.js';
import { isolationSchema } from './isolation.js';
import { agentModulesSchema } from './modules.js';
import { healthChecksSchema } from './monitoring.js';
import { agentNetworkSchema } from './network.js';
import { oversubscriptionSchema } from './oversubscription.js';
import { attributesSchema, resourcesSchema } from './resources.js';
import { agentTlsSchema } from './tls.js';
import { dataDir, id, localUsers, logLevel, logRotation } from './common-keys.js';
import { OFF } from './listeners.js';
import type { AgentConfig } from './agent-config.js';

export const agentSchema: z.ZodType<AgentConfig> = z.strictObject({
  id: id.describe('The name of this agent, which `tepui agents` shows beside its id.'),
  dataDir,
  masters: z
    .array(target)
    .min(1)
    .describe('The gRPC addresses of masters. List several, so that the agent survives the loss of one.'),
  hostname: z
    .string()
    .min(1)
    .optional()
    .describe(
      "The host name in this agent's offers. If it is an IP address, discovery gives that in place of the address that the agent connects from. Default: the name of the host.",
    ),
  resources: resourcesSchema
    .prefault({})
    .describe(
      'What the agent offers. Any other key is a named resource: `gpus: 2`, `slots: [1-4]`, `cards: {a, b}`. A key such as `cpus(web)` reserves for a role.',
    ),
  disks: disksSchema.optional().describe('Further disks for persistent volumes.'),
  oversubscription: oversubscriptionSchema
    .optional()
    .describe('Revocable resources, which the agent offers in addition and may take back.'),
  modules: agentModulesSchema
    .optional()
    .describe('JavaScript modules that replace or extend parts of the agent. They run with its privileges.'),
  attributes: attributesSchema
    .default({})
    .describe(
      'Labels that frameworks place tasks by: `rack: r1`, `level: 2`, `slots: [1-4]`, `zones: {a, b}`.',
    ),
  domain: domainSchema.optional().describe('The fault domain of this agent, which its offers carry.'),
  listen: z
    .strictObject({
      http: z
        .literal(OFF)
        .or(address)
        .optional()
        .describe(
          'The HTTP listener, which executors need, or `off`. Port 0 picks a free port and keeps it across restarts. Default: 127.0.0.1:5051, or a free port if that is taken.',
        ),
      copies: address
        .optional()
        .describe(
          'Where other agents send the snapshots of volumes with copies. It is open only while the agent has such a volume or a copy. Port 0 picks a free port and keeps it across restarts. Default: port 5056 of every address.',
        ),
      dns: agentDnsAddress
        .optional()
        .describe(
          'The DNS listener for this host and its tasks, on UDP and TCP. Containers get it in their `resolv.conf` if it has port 53 and is not on loopback. Default: none.',
        ),
    })
    .default({})
    .describe('The addresses to listen on, as `host:port`.'),
  dns: agentDnsSchema
    .prefault({})
    .describe(
      'The names that `listen.dns` and the name server of the cluster network serve, and who may ask the former.',
    ),
  isolation: isolationSchema.prefault({}).describe('The enforcement of resource limits.'),
  containers: containersSchema
    .prefault({})
    .describe('Container images: registries, networks, and what containers may do.'),
  network: agentNetworkSchema
    .prefault({})
    .describe("This agent's part in the cluster network, if the masters turn that on."),
  http: agentHttpSchema
    .prefault({})
    .describe('Who may read state and sandboxes, and run commands in tasks, through the HTTP listener.'),
  logs: logsSchema
    .prefault({})
    .describe('Rotation of the stdout and stderr of tasks. A change applies to tasks that start after it.'),
  sandboxes: sandboxesSchema
    .prefault({})
    .describe('Who may read sandboxes, and when those of ended tasks are deleted. The oldest go first.'),
  diskPressure: diskPressureSchema
    .prefault({})
    .describe(
      "While the data directory's file system has less free, the agent starts no tasks and gets no offers.",
    ),
  eviction: evictionSchema
    .prefault({})
    .describe('When the host has less free, the agent stops the task whose growth is the cause.'),
  systemReserved: systemReservedSchema
    .prefault({})
    .describe(
      'What the agent leaves to the system, a master and itself. An amount in `resources` overrides it.',
    ),
  localUsers: localUsers
    .optional()
    .describe(
      "Without `auth`, serves a loopback listener's whole API to root, the agent's own user, its tasks and these Unix users. Default: to nobody.",
    ),
  rejoinAfterRemoval: z
    .boolean()
    .optional()
    .describe(
      'Whether an agent that was removed from the cluster registers again under a new id. Default: only after maintenance or a restore. `init --host` and `join host` set `false`, and `tepui dev` sets `true`.',
    ),
  shutdownTimeoutMs: z
    .number()
    .int()
    .min(10_000)
    .max(600_000)
    .default(SHUTDOWN_TIMEOUT_MS)
    .describe("How long the hand-over may take when the host shuts down. It caps each task's grace period."),
  startTimeoutMs: z
    .number()
    .int()
    .min(1000)
    .default(START_TIMEOUT_MS)
    .describe(
      'A task or executor whose process has not started after this long fails. Downloads and image pulls have limits of their own, and do not count.',
    ),
  volumes: volumesSchema.prefault({}).describe('Who may read persistent volumes.'),
  executors: executorsSchema.prefault({}).describe('Time limits for the executors of frameworks.'),
  fetcher: fetcherSchema.prefault({}).describe('Limits on downloading and unpacking the `uris` of tasks.'),
  tls: agentTlsSchema.optional().describe('Turns TLS on for the connection to the masters.'),
  healthChecks: healthChecksSchema
    .default({})
    .describe('Checks of the host, by name. While one fails, the agent gets no offers.'),
  logRotation,
  logLevel,
});
