import { z } from 'zod';
import * as common from './common.js';
import { ignoredSection, labels, reportedField } from './common.js';
import { networkNames, networks } from './networks.js';
import { killSelection, linuxInfo, pullConfig } from './without-effect.js';

const command = z
  .looseObject({ shell: z.string().optional(), argv: z.array(z.string()).optional() })
  .refine(({ shell, argv }) => (shell === undefined) !== (argv === undefined), 'needs either shell or argv');

const healthCheck = z
  .looseObject({
    http: z
      .looseObject({
        endpoint: z.string(),
        path: z.string().optional(),
        scheme: z.enum(['HTTP', 'HTTPS']).default('HTTP'),
      })
      .optional(),
    tcp: z.looseObject({ endpoint: z.string() }).optional(),
    exec: z.looseObject({ command }).optional(),
    ...common.checkTiming,
    delaySeconds: z.number().default(15),
  })
  .refine(
    ({ http, tcp, exec }) => [http, tcp, exec].filter(Boolean).length === 1,
    'needs one of http, tcp and exec',
  );

const container = z.looseObject({
  name: z.string(),
  exec: z.looseObject({ command, overrideEntrypoint: z.boolean().default(false) }).optional(),
  resources: z.looseObject({
    cpus: z.number().default(1),
    mem: z.number().default(128),
    disk: z.number().default(0),
    gpus: z.number().default(0),
  }),
  resourceLimits: common.resourceLimits,
  endpoints: z
    .array(
      z.looseObject({
        name: z.string(),
        containerPort: z.int().optional(),
        hostPort: z.int().optional(),
        protocol: z.array(z.string()).default(['tcp']),
        labels,
        networkNames,
      }),
    )
    .default([]),
  image: z
    .looseObject({
      kind: z.literal('DOCKER'),
      id: z.string(),
      forcePull: z.boolean().default(false),
      pullConfig,
      labels,
    })
    .optional(),
  environment: common.variables,
  user: z.string().optional(),
  healthCheck: healthCheck.optional(),
  volumeMounts: z
    .array(z.looseObject({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().default(false) }))
    .default([]),
  artifacts: common.artifacts,
  lifecycle: z
    .looseObject({ killGracePeriodSeconds: z.number().default(common.STOP_GRACE_SECONDS) })
    .prefault({}),
  labels,
  check: ignoredSection,
  linuxInfo,
  tty: z.boolean().optional(),
});

const scheduling = z.looseObject({
  backoff: z
    .looseObject({
      backoff: z.number().default(1),
      backoffFactor: z.number().default(1.15),
      maxLaunchDelay: z.number().default(300),
    })
    .prefault({}),
  upgrade: common.upgrade,
  placement: z
    .looseObject({
      constraints: z
        .array(z.looseObject({ fieldName: z.string(), operator: z.string(), value: z.string().optional() }))
        .default([]),
      acceptedResourceRoles: z.array(z.string()).default([]),
    })
    .prefault({}),
  killSelection,
  unreachableStrategy: common.unreachableStrategy,
});

export const podSchema = z.looseObject({
  id: z.string(),
  labels,
  user: z.string().optional(),
  role: z.string().optional(),
  environment: common.variables,
  secrets: common.secrets,
  containers: z.array(container).min(1),
  volumes: z
    .array(
      z.looseObject({
        name: z.string(),
        host: z.string().optional(),
        persistent: common.persistent.optional(),
        secret: z.string().optional(),
      }),
    )
    .default([]),
  networks,
  scaling: z
    .looseObject({
      kind: z.literal('fixed').default('fixed'),
      instances: z.number().default(1),
    })
    .prefault({}),
  scheduling: scheduling.prefault({}),
  executorResources: common.executorResources,
  linuxInfo,
  legacySharedCgroups: z.boolean().optional(),
  version: reportedField,
});

export type MarathonPod = z.output<typeof podSchema>;
