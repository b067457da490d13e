/** The sections of package.yaml, other than its specs. docs/reference/packages.md#the-package-format describes them. */
import { z } from 'zod';
import { orElse } from '../../base/primitives/index.js';

export const NAME = /^[a-z][a-z0-9-]{0,39}$/;
const name = z.string().regex(NAME, 'must be lower-case letters, digits and dashes, at most 40');

function isPattern(text: string): boolean {
  return orElse(false, () => RegExp(text) instanceof RegExp);
}

const parameter = z.strictObject({
  type: z.enum(['string', 'integer', 'number', 'boolean', 'size', 'list']).default('string'),
  description: z.string(),
  default: z.string().optional(),
  upgradeDefault: z.string().optional(),
  values: z.array(z.string()).optional(),
  expected: z.string().optional(),
  pattern: z.string().refine(isPattern, 'must be a regular expression').optional(),
  min: z.number().optional(),
  max: z.number().optional(),
  change: z.enum(['any', 'grow', 'stopped', 'never']).default('any'),
});

/** The keys of package.yaml that describe the package and its parameters. They are read without rendering templates. */
export const headSchema = z.strictObject({
  name,
  version: z.string(),
  description: z.string(),
  /** Which ports take connections without authentication: all, none, or those that are named. */
  unauthenticated: z.union([z.boolean(), z.array(z.string())]).default(false),
  binds: z.record(z.string(), z.string()).default({}),
  parameters: z.record(z.string().regex(/^[a-z]\w*$/i, 'must be letters and digits'), parameter).default({}),
});

const pinned = (pattern: RegExp, example: string) =>
  z.array(z.string().regex(pattern, `must name one version, such as ${example}`)).optional();

const inside = z
  .string()
  .regex(/^\w[\w.-]*(\/\w[\w.-]*)*$/, 'must be a path inside the software, such as conf/env.sh');

const software = z
  .strictObject({
    maven: pinned(/^\w[\w.-]*:[\w.-]+:\d[\w.-]*(:[\w-]+)?$/, 'org.apache.kafka:kafka_2.13:3.9.1'),
    exclude: z.array(z.string().regex(/^[\w.*-]+:[\w.*-]+$/, 'must be GROUP:ARTIFACT')).default([]),
    pip: pinned(/^\w[\w.-]*==\d[\w.+]*$/, 'pyspark==3.5.10'),
    python: z
      .string()
      .regex(/^3\.\d+$/, "must be a version in quotes, such as '3.11'")
      .optional(),
    javaDriver: inside.optional(),
    files: z.record(inside, z.string()).optional(),
    conda: pinned(/^\w[\w.-]*=\d[\w.]*$/, 'opensearch=2.19.1'),
    prefix: z
      .string()
      .regex(/^(\/[\w.-]+)+$/, 'must be an absolute path, such as /usr')
      .optional(),
  })
  .refine(
    ({ maven, pip, conda }) => [maven, pip, conda].filter(Boolean).length === 1,
    'needs exactly one of maven, pip and conda',
  )
  .refine(({ pip, python }) => python === undefined || pip !== undefined, 'python goes with pip')
  .refine(({ conda, prefix }) => prefix === undefined || conda !== undefined, 'prefix goes with conda');

/** The keys that say what must be in place before a service starts. */
export const needsSchema = z.strictObject({
  assert: z.array(z.strictObject({ that: z.string(), else: z.string() })).default([]),
  software: z.record(name, software).default({}),
  java: z.strictObject({ min: z.int(), max: z.int().optional() }).optional(),
  /** The parameter values that `tepui backups recover --as` overrides when it installs a copy of the original installation. */
  copyWith: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])).default({}),
  allowRoot: z.boolean().default(true),
  zookeeper: z.boolean().default(false),
  programs: z.array(z.strictObject({ name: z.string().regex(/^[\w./-]+$/), else: z.string() })).default([]),
  api: z.strictObject({ actions: z.array(z.string()).default([]) }).optional(),
  generatedSecrets: z.record(name, z.enum(['token', 'certificate'])).default({}),
  registry: z.strictObject({ service: z.string(), port: z.string(), host: z.string().optional() }).optional(),
});

const step = z
  .strictObject({
    exec: z.string().optional(),
    command: z.string().optional(),
    on: z.enum(['one', 'each', 'any']).default('one'),
    stdin: z.boolean().default(false),
    secret: name.optional(),
    run: z.string().optional(),
    restart: z.string().optional(),
    replace: z.string().optional(),
  })
  .refine(
    ({ exec, run, restart, replace }) => [exec, run, restart, replace].filter(Boolean).length === 1,
    'needs exactly one of exec, run, restart and replace',
  )
  .refine(({ exec, command }) => (exec === undefined) === (command === undefined), 'exec goes with command')
  .refine(
    ({ secret, exec, on }) => secret === undefined || (exec !== undefined && on !== 'each'),
    'secret goes with exec in one instance',
  );

const steps = z.array(step).default([]);

/** The keys of package.yaml that are used once the services run: hooks, commands, endpoints and notes. */
export const operationsSchema = z.strictObject({
  hooks: z
    .strictObject({ afterInstall: steps, beforeUpgrade: steps, afterUpgrade: steps, beforeUninstall: steps })
    .prefault({}),
  commands: z.record(name, z.strictObject({ description: z.string(), steps })).default({}),
  frameworks: z.array(z.string()).default([]),
  endpoints: z.record(z.string(), z.string()).default({}),
  note: z.string().default(''),
  client: z.string().default(''),
});

export type Head = z.infer<typeof headSchema>;
export type ParameterSpec = z.infer<typeof parameter>;
export type PackageNeeds = z.infer<typeof needsSchema>;
export type PackageSoftware = z.infer<typeof software>;
export type Operations = z.infer<typeof operationsSchema>;
export type PackageStep = z.infer<typeof step>;
