/** The keys of a container that stand for options of `docker run`. */
import { z } from 'zod';
import {
  CONTAINER_HOSTNAME,
  isOptionFault,
  parseAddedCapability,
  parseCapability,
  parseExtraHost,
  parseGroup,
  parseImageUser,
  parseSignal,
  parseTmpfs,
  sysctlNamespace,
} from '../../base/primitives/index.js';
import { line, listOf, megabytes } from './fields.js';
import { devices, networkShares } from './network-shares.js';

const ULIMITS =
  'as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack'.split(
    ' ',
  );
const MOST_SYSCTLS = 64;
/** The highest `maxPids`, which is the number of process ids that Linux has. */
export const MOST_PIDS = 4_194_304;
/** The keys that adjust how a container's processes run, as opposed to what they run. */
export const TUNING_KEYS = ['maxPids', 'oomScoreAdj', 'useAgentHostname', 'secretPermissions'] as const;

function parsedBy(parse: (text: string) => unknown) {
  return line.superRefine((text, context) => {
    const parsed = parse(text);
    if (isOptionFault(parsed)) context.addIssue({ code: 'custom', message: parsed.fault });
  });
}

const amount = z.int().min(-1);

export const dockerFields = {
  stopSignal: parsedBy(parseSignal)
    .optional()
    .describe("The signal that stops the container, such as `SIGQUIT`. Default: the image's, or SIGTERM."),
  init: z
    .boolean()
    .default(false)
    .describe('Whether process 1 of the container is an init, which passes signals on and reaps zombies.'),
  tty: z
    .boolean()
    .default(false)
    .describe('Whether the program has a terminal. All its output then goes to stdout.'),
  stdinOpen: z.boolean().default(false).describe('Whether reading stdin waits, instead of finding its end.'),
  hostname: z
    .string()
    .regex(CONTAINER_HOSTNAME, 'must be up to 64 letters, digits, dots and hyphens')
    .optional()
    .describe("The container's host name. Default: the agent's in its network, or else the container's id."),
  extraHosts: listOf(parsedBy(parseExtraHost), 256)
    .default([])
    .describe(
      "Lines for the container's `/etc/hosts`, as `NAME=ADDRESS`. `host-gateway` is the agent's host.",
    ),
  tmpfs: listOf(parsedBy(parseTmpfs), 64)
    .default([])
    .describe('Directories in memory, as `PATH` or `PATH:size=64m,mode=1777`. Their files count as `mem`.'),
  networkShares,
  devices,
  shmSize: megabytes
    .min(1)
    .optional()
    .describe('The size of `/dev/shm`, whose files count as `mem`. Default: 64 MB.'),
  readOnlyRoot: z
    .boolean()
    .default(false)
    .describe("Whether the image's files are read-only. Mounts, `tmpfs` and the sandbox stay writable."),
  noNewPrivileges: z
    .boolean()
    .default(false)
    .describe(
      'Whether setuid programs and file capabilities have no effect, as always for a limited caller.',
    ),
  ulimits: z
    .record(
      line,
      z.union([
        amount,
        z.strictObject({
          soft: amount.describe('The limit that the process starts with.'),
          hard: amount.describe('How far it may raise that.'),
        }),
      ]),
    )
    .default({})
    .describe('Resource limits such as `nofile`: a number, or `{soft, hard}`. -1 is unlimited.'),
  sysctls: z
    .record(line, line)
    .default({})
    .describe("Kernel parameters of the container's own namespaces, such as `net.core.somaxconn`."),
  maxPids: z
    .int()
    .min(1)
    .max(MOST_PIDS)
    .optional()
    .describe(
      "The most processes and threads in the container. The agent's `isolation.maxPids` also applies.",
    ),
  oomScoreAdj: z
    .int()
    .min(0)
    .max(1000)
    .optional()
    .describe('The higher it is, the sooner Linux kills the container when its host runs out of memory.'),
  useAgentHostname: z
    .boolean()
    .optional()
    .describe(
      "Whether the container has the name of its agent's host in every network, in place of `hostname`.",
    ),
  secretPermissions: z
    .record(
      line,
      z.string().regex(/^\d{1,9}:\d{1,9}:0?[0-7]{3}$/, 'must be UID:GID:MODE, such as 999:999:0400'),
    )
    .optional()
    .describe('For paths of `secretFiles`, their owner and mode as `UID:GID:MODE`. Default: `0:0:0444`.'),
  imageUser: parsedBy(parseImageUser)
    .optional()
    .describe("In place of `user`: `USER` or `USER:GROUP`, as numbers or as names of the image's own."),
  extraGroups: z
    .array(parsedBy(parseGroup))
    .max(64)
    .default([])
    .describe("More groups for the image's user, as numbers or as names of the image's own."),
  capAdd: z
    .array(parsedBy(parseAddedCapability))
    .max(64)
    .default([])
    .describe('Capabilities that root in the container has besides the default ones.'),
  capDrop: z
    .array(parsedBy(parseCapability))
    .max(64)
    .default([])
    .describe('Default capabilities that it lacks, or `ALL`.'),
};

type DockerKey = keyof typeof dockerFields;
type Options = z.output<z.ZodObject<typeof dockerFields>> & {
  readonly image?: string | undefined;
  readonly user?: string | undefined;
  readonly capabilities?: readonly string[] | undefined;
  readonly secretFiles?: Readonly<Record<string, string>> | undefined;
  readonly mem: number;
  readonly limits: { readonly mem?: number | 'unlimited' | undefined };
};
type Path = readonly (string | number)[];
type Refuse = (path: Path, message: string) => void;

const RIVALS: Partial<Record<DockerKey, 'user' | 'capabilities'>> = {
  imageUser: 'user',
  extraGroups: 'user',
  capAdd: 'capabilities',
  capDrop: 'capabilities',
};

/** Returns the keys of `dockerFields` that differ from their defaults. */
export function dockerKeysInUse(one: Options): DockerKey[] {
  return (Object.keys(dockerFields) as DockerKey[]).filter((key) => {
    const value = one[key] ?? false;
    return typeof value === 'object' ? Object.keys(value).length > 0 : value !== false;
  });
}

/** Returns the soft and hard value of a ulimit, with Infinity for unlimited. */
export function ulimitRange(limit: Options['ulimits'][string]): { soft: number; hard: number } {
  const { soft, hard } = typeof limit === 'number' ? { soft: limit, hard: limit } : limit;
  return { soft: soft < 0 ? Infinity : soft, hard: hard < 0 ? Infinity : hard };
}

export function checkDockerOptions(one: Options, network: string, at: Path, refuse: Refuse): void {
  const within: Refuse = (path, message) => refuse([...at, ...path], message);
  for (const key of dockerKeysInUse(one)) {
    const rival = RIVALS[key];
    if (one.image === undefined && key !== 'ulimits') within([key], 'needs an image');
    else if (rival !== undefined && one[rival] !== undefined)
      within([key], `does not go with ${rival}: remove one`);
  }
  checkMemory(one, within);
  for (const path of Object.keys(one.secretPermissions ?? {}))
    if (!Object.hasOwn(one.secretFiles ?? {}, path))
      within(['secretPermissions', path], 'is no path of secretFiles; add it there, or remove it');
  for (const [name, limit] of Object.entries(one.ulimits)) {
    const { soft, hard } = ulimitRange(limit);
    if (!ULIMITS.includes(name)) within(['ulimits', name], `is not a limit; use ${ULIMITS.join(', ')}`);
    else if (soft > hard) within(['ulimits', name], 'has a soft limit above its hard limit');
    else if (name === 'nofile' && hard === Infinity)
      within(['ulimits', name], 'cannot be unlimited on Linux; write a number, such as 65536');
  }
  const sysctls = Object.entries(one.sysctls);
  if (sysctls.length > MOST_SYSCTLS) within(['sysctls'], `must have at most ${MOST_SYSCTLS} entries`);
  for (const [name, value] of sysctls) {
    const namespace = sysctlNamespace(name, value);
    if (isOptionFault(namespace)) within(['sysctls', name], namespace.fault);
    else if (namespace === 'network' && network === 'host')
      within(['sysctls', name], "would change the host's network; add `network: bridge`");
  }
}

function checkMemory({ tmpfs, shmSize = 0, mem, limits }: Options, refuse: Refuse): void {
  const mostMb = limits.mem === 'unlimited' ? Infinity : (limits.mem ?? mem);
  const tooLarge = `is larger than the container's ${mostMb} MB of memory, which its files count against; raise ${limits.mem === undefined ? 'mem' : 'limits.mem'}`;
  if (shmSize > mostMb) refuse(['shmSize'], tooLarge);
  const paths = new Set<string>();
  for (const [i, parsed] of tmpfs.map(parseTmpfs).entries()) {
    if (isOptionFault(parsed)) continue;
    if ((parsed.bytes ?? 0) > mostMb * 2 ** 20) refuse(['tmpfs', i], tooLarge);
    if (paths.has(parsed.path)) refuse(['tmpfs', i], `${JSON.stringify(parsed.path)} appears twice`);
    paths.add(parsed.path);
  }
}
