/** The schema of one container or process, in an instance of a service or in a run of a job. */
import { z } from 'zod';
import { healthCheck, readinessCheck } from './checks.js';
import { dockerFields } from './docker-options.js';
import {
  command,
  cpus,
  label,
  line,
  listOf,
  megabytes,
  sandboxPath,
  seconds,
  text,
  variableName,
  withShortForm,
} from './fields.js';

const uri = withShortForm(
  z.strictObject({
    uri: line
      .regex(
        /^(?:https?:\/\/|file:\/\/|\/|software:\/\/\w[\w.-]*#sha256=[\da-f]{64}$)/i,
        'must be an http, https or file URI, or an absolute path on the agent',
      )
      .describe(
        'An `http:`, `https:` or `file:` URI, or an absolute path on the agent. `tepui install` writes `software:` URIs.',
      ),
    path: sandboxPath.optional().describe("The file's path in the sandbox. Default: the URI's last part."),
    extract: z.boolean().default(true).describe('Whether an archive is unpacked.'),
    executable: z.boolean().default(false).describe('Whether the file is made executable.'),
    cache: z.boolean().default(false).describe('Whether each agent downloads it only once.'),
  }),
  (short) => ({ uri: short }),
);

const file = z.strictObject({
  path: sandboxPath.describe("The file's path in the sandbox."),
  content: text.describe("The file's text, as a Liquid template."),
  from: z
    .never({ error: 'must be the name of a file, which only `tepui apply` reads' })
    .optional()
    .describe("In place of `content`: a file that `tepui apply` reads, relative to the spec's file."),
  template: z.boolean().default(true).describe('With `false`, the text is written as it is.'),
  executable: z.boolean().default(false).describe('Whether the file is made executable.'),
});

/**
 * The accepted options of Docker's mounts. Only `ro` and `nocopy` have an effect: the others ask for the default, or
 * for SELinux labels, which agents do not use.
 */
const MOUNT_OPTIONS = new Set([
  'ro',
  'rw',
  'z',
  'cached',
  'delegated',
  'consistent',
  'nocopy',
  'private',
  'rprivate',
]);

const mount = withShortForm(
  z.strictObject({
    source: line.describe(
      'An absolute path on the agent, or a relative name: a volume, what `files` or `uris` put into the sandbox, or a directory that the containers of a pod share.',
    ),
    path: line.describe('Where it appears in the container.'),
    readOnly: z.boolean().default(false).describe('Whether the container may only read it.'),
    noCopy: z
      .boolean()
      .default(false)
      .describe("Whether a new volume stays empty, instead of getting the image's files at `path`."),
  }),
  (short, refuse) => {
    const [source, path, written, ...more] = short.split(':');
    const options =
      written
        ?.toLowerCase()
        .split(',')
        .map((one) => one.trim()) ?? [];
    const unknown = options.find((one) => !MOUNT_OPTIONS.has(one));
    if (path === undefined) return refuse('must be SOURCE:PATH, such as data:/var/lib/db');
    if (more.length > 0)
      return refuse('has too many colons. For a path with one, write {source: …, path: …}');
    if (unknown !== undefined)
      return refuse(
        `the option ${JSON.stringify(unknown)} is not supported: write SOURCE:PATH or SOURCE:PATH:ro. For a path with a colon, write {source: …, path: …}`,
      );
    if (options.includes('ro') && options.includes('rw')) return refuse('has both ro and rw: remove one');
    return { source, path, readOnly: options.includes('ro'), noCopy: options.includes('nocopy') };
  },
);

const unlimited = z.literal('unlimited');

export const processFields = {
  command: command
    .optional()
    .describe(
      "A command line for `/bin/sh`, or a list of the program and its arguments. It replaces an image's entrypoint.",
    ),
  image: line
    .regex(/^\S+$/, 'must not contain spaces')
    .optional()
    .describe('A container image, such as `nginx:1.27`.'),
  args: listOf(text, 1000)
    .optional()
    .describe("Arguments for the image's entrypoint, in place of `command`."),
  pull: z
    .enum(['missing', 'always'])
    .default('missing')
    .describe(
      'Whether each version of a service, or run of a job, asks the registry what the tag stands for.',
    ),
  user: line
    .optional()
    .describe(
      "A Unix user of the agent's host. Default: the image's user, or the agent's. For a team or a package without an image, the default and `nobody` stand for its own user. An admin's `nobody` stands for the admins' user.",
    ),
  workingDir: line
    .optional()
    .describe(
      "The directory in which the command, its checks and `tepui exec` start. With an image, an absolute path in the container. Without one, a path in the sandbox, which is created, or an absolute path on the agent. Default: the image's, or the sandbox.",
    ),
  cpus: cpus.default(0.1).describe('The CPUs that are set aside.'),
  mem: megabytes.min(1).default(128).describe('The memory that is set aside.'),
  disk: megabytes.default(0).describe('The disk space that is set aside for the sandbox.'),
  gpus: z.int().min(0).max(1024).default(0).describe('The number of GPUs.'),
  resources: z
    .record(
      line.refine((name) => !['cpus', 'mem', 'disk', 'gpus', 'ports'].includes(name), 'has a key of its own'),
      z.number().min(0.001).max(1e9),
    )
    .default({})
    .describe('Other scalar resources by name.'),
  limits: z
    .strictObject({
      cpus: z.union([cpus, unlimited]).optional().describe('The most CPUs that it may use.'),
      mem: z.union([megabytes, unlimited]).optional().describe('The most memory that it may use.'),
    })
    .default({})
    .describe('How far it may burst above what is set aside.'),
  env: z.record(variableName, text).default({}).describe('Environment variables.'),
  envTemplates: z
    .record(variableName, text)
    .optional()
    .describe('Environment variables whose values are Liquid templates, such as `{{ lookups.db.address }}`.'),
  envFile: z
    .never({ error: 'must name files, which only `tepui apply` reads' })
    .optional()
    .describe(
      "Files of `NAME=value` lines that `tepui apply` adds to `env`, relative to the spec's file. Each is a path, or `{path, required, format}`.",
    ),
  secrets: z
    .record(variableName, line)
    .default({})
    .describe('Environment variables whose values are secrets: the variable, then the name of the secret.'),
  secretFiles: z
    .record(line, line)
    .optional()
    .describe(
      'Files whose content is a secret: the path, then the name of the secret. An absolute path needs an image.',
    ),
  uris: listOf(uri, 256).default([]).describe('Files that are fetched into the sandbox before the start.'),
  files: listOf(file, 64).default([]).describe('Files that are rendered into the sandbox before the start.'),
  mounts: listOf(mount, 64)
    .default([])
    .describe('Directories to mount, as `SOURCE:PATH` or `SOURCE:PATH:ro`.'),
  privileged: z
    .boolean()
    .default(false)
    .describe('Whether the container is privileged. The agent must allow it.'),
  capabilities: z
    .array(
      z
        .string()
        .toUpperCase()
        .regex(/^[A-Z_]+$/, 'must be a capability such as NET_RAW'),
    )
    .max(64)
    .optional()
    .describe("Linux capabilities, in place of a container's default ones."),
  readsSandboxes: z
    .boolean()
    .optional()
    .describe(
      'Whether its `user` may enter every sandbox of its agent, as a log shipper must. It needs an admin.',
    ),
  stopGrace: seconds.default(10).describe('The time between SIGTERM, or `stopSignal`, and SIGKILL.'),
  ...dockerFields,
};

export const checkFields = {
  health: healthCheck
    .optional()
    .describe(
      'A check whose failure restarts the instance. Short forms: a path such as `/health`, or `tcp`.',
    ),
  ready: readinessCheck
    .optional()
    .describe(
      'A check that must pass for the instance to get traffic and for a rollout to go on. Short forms as for `health`.',
    ),
};

export const container = z.strictObject({
  name: label.describe("The container's name."),
  ...processFields,
  ...checkFields,
});

export type ContainerSpec = z.output<typeof container>;
