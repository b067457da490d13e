import { z } from 'zod';
import * as common from './common.js';
import { labels, reported, unsupported } from './common.js';

const anyPort = z.int().min(0).max(65_535);
const protocol = z.enum(['tcp', 'udp']).default('tcp');

const portMappings = z
  .array(
    z.strictObject({
      containerPort: anyPort.default(0),
      hostPort: anyPort.default(0),
      servicePort: anyPort.default(0),
      name: z.string().optional(),
      protocol,
      labels,
      networkNames: unsupported(),
    }),
  )
  .optional();

const container = z.strictObject({
  type: z.enum(['DOCKER', 'MESOS']).optional(),
  docker: z
    .strictObject({
      image: z.string(),
      forcePullImage: z.boolean().default(false),
      privileged: z.boolean().default(false),
      network: z.enum(['BRIDGE', 'HOST', 'NONE', 'USER']).optional(),
      portMappings,
      parameters: unsupported(),
      credential: unsupported(),
      pullConfig: unsupported(),
    })
    .optional(),
  volumes: z
    .array(
      z
        .strictObject({
          containerPath: z.string(),
          hostPath: z.string().optional(),
          mode: z.enum(['RO', 'RW']).default('RW'),
          persistent: common.persistent.optional(),
          external: unsupported(),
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
  linuxInfo: unsupported(),
});

const healthCheck = z.strictObject({
  protocol: z
    .enum(['HTTP', 'HTTPS', 'TCP', 'COMMAND', 'MESOS_HTTP', 'MESOS_HTTPS', 'MESOS_TCP'])
    .default('HTTP'),
  command: z.strictObject({ value: z.string() }).optional(),
  path: z.string().optional(),
  port: anyPort.optional(),
  portIndex: anyPort.optional(),
  ipProtocol: unsupported('IPv4'),
  ignoreHttp1xx: unsupported(false),
  ...common.checkTiming,
});

const readinessCheck = z.strictObject({
  name: z.string().optional(),
  protocol: z.enum(['HTTP', 'HTTPS']).default('HTTP'),
  path: z.string().default('/'),
  portName: z.string().default('http-api'),
  intervalSeconds: z.number().default(30),
  timeoutSeconds: z.number().default(10),
  httpStatusCodesForReady: z.array(z.int()).default([200]),
  preserveLastResponse: unsupported(false),
});

export const appSchema = z.strictObject({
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
  networks: common.networks,
  portDefinitions: z
    .array(z.strictObject({ port: anyPort.default(0), name: z.string().optional(), protocol, labels }))
    .optional(),
  ports: z.array(anyPort).optional(),
  requirePorts: z.boolean().default(false),
  healthChecks: z.array(healthCheck).max(1, 'more than one health check is not supported').default([]),
  readinessChecks: z
    .array(readinessCheck)
    .max(1, 'more than one readiness check is not supported')
    .default([]),
  constraints: z.array(z.array(z.string()).min(2).max(3)).default([]),
  dependencies: z.array(z.string()).default([]),
  backoffSeconds: z.number().default(1),
  backoffFactor: z.number().default(1.15),
  maxLaunchDelaySeconds: z.number().default(300),
  taskKillGracePeriodSeconds: z.number().default(common.STOP_GRACE_SECONDS),
  upgradeStrategy: common.upgrade,
  unreachableStrategy: common.unreachableStrategy,
  residency: z
    .strictObject({
      taskLostBehavior: unsupported('WAIT_FOREVER'),
      relaunchEscalationTimeoutSeconds: reported,
    })
    .optional(),
  killSelection: common.killSelection,
  executor: unsupported('', '//cmd'),
  executorResources: common.executorResources,
  check: unsupported(),
  ipAddress: z
    .strictObject({
      networkName: z.string().optional(),
      groups: unsupported(),
      labels: unsupported(),
      discovery: unsupported({ ports: [] }),
    })
    .optional(),
  storeUrls: unsupported(),
  tty: unsupported(false),
  version: reported,
  versionInfo: reported,
  tasks: reported,
  tasksStaged: reported,
  tasksRunning: reported,
  tasksHealthy: reported,
  tasksUnhealthy: reported,
  taskStats: reported,
  tasksStats: reported,
  deployments: reported,
  readinessCheckResults: reported,
  lastTaskFailure: reported,
});

export type App = z.output<typeof appSchema>;
