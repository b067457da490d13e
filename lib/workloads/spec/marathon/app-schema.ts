import { z } from 'zod';
import { MOST_EXTRA_CHECKS } from '../checks.js';
import * as common from './common.js';
import { ignoredSection, labels, reportedField, unsupportedField } from './common.js';
import { REPORTED } from './written.js';
import { networkNames, networks } from './networks.js';
import { killSelection, linuxInfo, pullConfig } from './without-effect.js';

const anyPort = z.int().min(0).max(65_535);
const protocol = z.enum(['tcp', 'udp', 'udp,tcp']).default('tcp');

const portMappings = z
  .array(
    z.looseObject({
      containerPort: anyPort.default(0),
      hostPort: anyPort.optional(),
      servicePort: anyPort.default(0),
      name: z.string().optional(),
      protocol,
      labels,
      networkNames,
    }),
  )
  .optional();

const container = z.looseObject({
  type: z.enum(['DOCKER', 'MESOS']).optional(),
  docker: z
    .looseObject({
      image: z.string(),
      forcePullImage: z.boolean().default(false),
      privileged: z.boolean().default(false),
      network: z.enum(['BRIDGE', 'HOST', 'NONE', 'USER']).optional(),
      portMappings,
      parameters: z.array(z.looseObject({ key: z.string(), value: z.string() })).default([]),
      credential: unsupportedField(
        "Marathon refuses it too. Put the registry's credentials into the agents' configuration",
      ),
      pullConfig,
    })
    .optional(),
  volumes: z
    .array(
      z
        .looseObject({
          containerPath: z.string(),
          hostPath: z.string().optional(),
          mode: z.enum(['RO', 'RW']).optional(),
          persistent: common.persistent.optional(),
          external: unsupportedField(
            'use a persistent volume, or mount the storage on the agents and use hostPath',
          ),
          secret: z.string().optional(),
        })
        .refine(
          ({ hostPath, persistent, secret }) =>
            [hostPath, persistent, secret].filter((one) => one !== undefined).length === 1,
          {
            error: 'needs one of hostPath, persistent and secret',
            when: ({ issues }) => issues.length === 0,
          },
        ),
    )
    .default([]),
  portMappings,
  linuxInfo,
});

const healthCheck = z.looseObject({
  protocol: z
    .enum(['HTTP', 'HTTPS', 'TCP', 'COMMAND', 'MESOS_HTTP', 'MESOS_HTTPS', 'MESOS_TCP'])
    .default('HTTP'),
  command: z.looseObject({ value: z.string() }).optional(),
  path: z.string().optional(),
  port: anyPort.optional(),
  portIndex: anyPort.optional(),
  ipProtocol: z.enum(['IPv4', 'IPv6']).optional(),
  ignoreHttp1xx: z.boolean().optional(),
  ...common.checkTiming,
});

const readinessCheck = z.looseObject({
  name: z.string().default('readinessCheck'),
  protocol: z.enum(['HTTP', 'HTTPS']).default('HTTP'),
  path: z.string().default('/'),
  portName: z.string().default('http-api'),
  intervalSeconds: z.number().default(30),
  timeoutSeconds: z.number().default(10),
  httpStatusCodesForReady: z.array(z.int()).default([200]),
  preserveLastResponse: z.boolean().default(false),
});

export const appSchema = z.looseObject({
  id: z.string(),
  cmd: z.string().optional(),
  args: z.array(z.string()).default([]),
  user: z.string().optional(),
  role: z.string().optional(),
  acceptedResourceRoles: z.array(z.string()).default([]),
  instances: z.number().default(1),
  cpus: z.number().default(1),
  mem: z.number().default(128),
  disk: z.number().default(0),
  gpus: z.number().default(0),
  resourceLimits: common.resourceLimits,
  env: common.variables,
  secrets: common.secrets,
  labels,
  fetch: common.artifacts,
  uris: z.array(z.string()).default([]),
  container: container.optional(),
  networks,
  portDefinitions: z
    .array(z.looseObject({ port: anyPort.default(0), name: z.string().optional(), protocol, labels }))
    .optional(),
  ports: z.array(anyPort).optional(),
  requirePorts: z.boolean().default(false),
  healthChecks: z
    .array(healthCheck)
    .max(MOST_EXTRA_CHECKS + 1)
    .default([]),
  readinessChecks: z.array(readinessCheck).max(1, 'may have only one check, as in Marathon').default([]),
  constraints: z.array(z.array(z.string()).min(2).max(3)).default([]),
  dependencies: z.array(z.string()).default([]),
  backoffSeconds: z.number().default(1),
  backoffFactor: z.number().default(1.15),
  maxLaunchDelaySeconds: z.number().default(300),
  taskKillGracePeriodSeconds: z.number().default(common.STOP_GRACE_SECONDS),
  upgradeStrategy: common.upgrade,
  unreachableStrategy: common.unreachableStrategy,
  residency: z
    .looseObject({
      taskLostBehavior: z.enum(['WAIT_FOREVER', 'RELAUNCH_AFTER_TIMEOUT']).optional(),
      relaunchEscalationTimeoutSeconds: z.int().optional(),
    })
    .optional(),
  killSelection,
  executor: unsupportedField('services have no custom executors. Write cmd or args', '', '//cmd').default(''),
  executorResources: common.executorResources,
  check: ignoredSection,
  ipAddress: z
    .looseObject({
      networkName: z.string().optional(),
      groups: z.array(z.string()).optional(),
      labels,
      discovery: z
        .looseObject({
          ports: z
            .array(z.looseObject({ number: anyPort.default(0), name: z.string(), protocol, labels }))
            .default([]),
        })
        .optional(),
    })
    .optional(),
  storeUrls: z.array(z.string()).optional(),
  tty: z.boolean().optional(),
  ...(Object.fromEntries(REPORTED.map((key) => [key, reportedField])) as Record<
    (typeof REPORTED)[number],
    typeof reportedField
  >),
});

export type App = z.output<typeof appSchema>;
