import { z } from 'zod';
import * as common from './common.js';
import { labels, reported, unsupported } from './common.js';

const command = z
  .strictObject({ shell: z.string().optional(), argv: z.array(z.string()).optional() })
  .refine(({ shell, argv }) => (shell === undefined) !== (argv === undefined), 'needs either shell or argv');

const healthCheck = z
  .strictObject({
    http: z
      .strictObject({
        endpoint: z.string(),
        path: z.string().optional(),
        scheme: z.enum(['HTTP', 'HTTPS']).default('HTTP'),
      })
      .optional(),
    tcp: z.strictObject({ endpoint: z.string() }).optional(),
    exec: z.strictObject({ command }).optional(),
    ...common.checkTiming,
  })
  .refine(
    ({ http, tcp, exec }) => [http, tcp, exec].filter(Boolean).length === 1,
    'needs one of http, tcp and exec',
  );

const container = z.strictObject({
  name: z.string(),
  exec: z.strictObject({ command, overrideEntrypoint: z.boolean().default(false) }).optional(),
  resources: z.strictObject({
    cpus: z.number().default(1),
    mem: z.number().default(128),
    disk: z.number().default(0),
    gpus: z.number().default(0),
  }),
  resourceLimits: common.resourceLimits,
  endpoints: z
    .array(
      z.strictObject({
        name: z.string(),
        containerPort: z.int().optional(),
        hostPort: z.int().default(0),
        protocol: z
          .array(z.enum(['tcp', 'udp', 'http', 'https']))
          .max(1, 'more than one protocol is not supported')
          .default([]),
        labels,
        networkNames: unsupported(),
      }),
    )
    .default([]),
  image: z
    .strictObject({
      kind: z.literal('DOCKER'),
      id: z.string(),
      forcePull: z.boolean().default(false),
      pullConfig: unsupported(),
      labels: unsupported(),
    })
    .optional(),
  environment: common.variables,
  user: z.string().optional(),
  healthCheck: healthCheck.optional(),
  volumeMounts: z
    .array(z.strictObject({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().default(false) }))
    .default([]),
  artifacts: common.artifacts,
  lifecycle: z
    .strictObject({ killGracePeriodSeconds: z.number().default(common.STOP_GRACE_SECONDS) })
    .prefault({}),
  labels: unsupported(),
  check: unsupported(),
  linuxInfo: unsupported(),
  tty: unsupported(false),
});

const scheduling = z.strictObject({
  backoff: z
    .strictObject({
      backoff: z.number().default(1),
      backoffFactor: z.number().default(1.15),
      maxLaunchDelay: z.number().default(300),
    })
    .prefault({}),
  upgrade: common.upgrade,
  placement: z
    .strictObject({
      constraints: z
        .array(z.strictObject({ fieldName: z.string(), operator: z.string(), value: z.string().optional() }))
        .default([]),
      acceptedResourceRoles: z.array(z.string()).default([]),
    })
    .prefault({}),
  killSelection: common.killSelection,
  unreachableStrategy: common.unreachableStrategy,
});

export const podSchema = z.strictObject({
  id: z.string(),
  labels,
  user: z.string().optional(),
  role: z.string().optional(),
  environment: common.variables,
  secrets: common.secrets,
  containers: z.array(container).min(1),
  volumes: z
    .array(
      z.strictObject({
        name: z.string(),
        host: z.string().optional(),
        persistent: common.persistent.optional(),
        secret: unsupported(),
      }),
    )
    .default([]),
  networks: common.networks,
  scaling: z
    .strictObject({
      kind: z.literal('fixed').optional(),
      instances: z.number().default(1),
      maxInstances: unsupported(),
    })
    .prefault({}),
  scheduling: scheduling.prefault({}),
  executorResources: common.executorResources,
  linuxInfo: unsupported(),
  legacySharedCgroups: unsupported(false),
  version: reported,
});

export type Pod = z.output<typeof podSchema>;
