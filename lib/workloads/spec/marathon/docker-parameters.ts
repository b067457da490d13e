/** Translates `docker.parameters`, which are options of `docker run`, to and from the keys of a spec. */
import type { KeyPath } from '../../../base/documents/index.js';
import type { ContainerSpec } from '../container.js';
import type { MarathonNotes } from './common.js';

export interface MarathonParameter {
  readonly key: string;
  readonly value: string;
}

const TEXTS = {
  'stop-signal': 'stopSignal',
  hostname: 'hostname',
  user: 'imageUser',
  workdir: 'workingDir',
} as const;
const FLAGS = { init: 'init', 'read-only': 'readOnlyRoot' } as const;
const LISTS = {
  'add-host': 'extraHosts',
  tmpfs: 'tmpfs',
  'group-add': 'extraGroups',
  'cap-add': 'capAdd',
  'cap-drop': 'capDrop',
} as const;

/** The keys of a spec that, in Marathon's format, only `docker.parameters` can set. */
export const PARAMETER_KEYS: readonly string[] = [
  ...[TEXTS, FLAGS, LISTS].flatMap((table) => Object.values(table)),
  'shmSize',
  'ulimits',
  'sysctls',
];

/** The parameters that are ignored with a warning, since a container works without them, each with the reason. */
const WITHOUT_EFFECT: readonly (readonly [RegExp, string])[] = [
  [/^(?:label|name|rm|expose|interactive|tty|detach)$/, 'it only means something to a Docker engine'],
  [/^log-(?:driver|opt)$/, 'output goes to the sandbox, where `tepui logs` reads it'],
  [/^restart$/, 'a task that ends is always restarted'],
  [/^(?:health-.*|no-healthcheck)$/, 'only healthChecks are run'],
  [/^stop-timeout$/, 'set taskKillGracePeriodSeconds'],
  [
    /^(?:cpus|cpu-.*|(?:kernel-)?memory.*|oom-.*|blkio-weight|pids-limit)$/,
    'limits come from cpus, mem and resourceLimits',
  ],
];

export interface MarathonDockerOptions {
  /** The values that the parameters give to keys of the spec, by key. */
  readonly keys: Record<string, unknown>;
  readonly env: Record<string, string>;
  /** The mounts of `volume` parameters, in the spec's short form. */
  readonly mounts: string[];
  readonly entrypoint: string | undefined;
}

function lookUp(table: Readonly<Record<string, string>>, key: string): string | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined;
}

/** Converts a size of Docker's to megabytes. Its units are binary, and a number without a unit is in bytes. */
function megabytes(text: string): number | undefined {
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])i?)?b?$/i.exec(text) ?? [];
  const power = unit === '' ? 0 : 'kmgt'.indexOf(unit.toLowerCase()) + 1;
  return amount === undefined ? undefined : Math.ceil(Number(amount) * 1024 ** (power - 2));
}

export function readParameters(
  parameters: readonly MarathonParameter[],
  network: string,
  at: KeyPath,
  { refuse, warn }: MarathonNotes,
): MarathonDockerOptions {
  const keys: Record<string, unknown> = {};
  const pairs = {
    env: new Map<string, string>(),
    sysctls: new Map<string, string>(),
    ulimits: new Map<string, unknown>(),
  };
  const mounts: string[] = [];
  let entrypoint: string | undefined;
  for (const [i, { key, value }] of parameters.entries()) {
    const fault = (text: string): void => refuse([...at, i], `${JSON.stringify(key.slice(0, 60))} ${text}`);
    const [text, list] = [lookUp(TEXTS, key), lookUp(LISTS, key)];
    const flag = key === 'privileged' ? key : lookUp(FLAGS, key);
    const [, name, setting] = /^([^=]+)=(.*)$/s.exec(value) ?? [];
    const reason = WITHOUT_EFFECT.find(([pattern]) => pattern.test(key))?.[1];
    if (text !== undefined) keys[text] = value || undefined;
    else if (list !== undefined) ((keys[list] ??= []) as string[]).push(value);
    else if (flag !== undefined) {
      if (!/^(?:t|true|1|f|false|0|)$/i.test(value)) fault('must be true or false');
      keys[flag] = !/^[f0]/i.test(value);
    } else if (key === 'env' || key === 'sysctl') {
      if (name === undefined) fault('must be NAME=VALUE');
      else pairs[key === 'env' ? key : 'sysctls'].set(name, setting!);
    } else if (key === 'ulimit') {
      const [, soft, hard] = /^(-?\d+)(?::(-?\d+))?$/.exec(setting ?? '') ?? [];
      if (soft === undefined) fault('must be NAME=SOFT or NAME=SOFT:HARD, such as nofile=1024:4096');
      else
        pairs.ulimits.set(
          name!,
          hard === undefined ? Number(soft) : { soft: Number(soft), hard: Number(hard) },
        );
    } else if (key === 'shm-size') {
      keys['shmSize'] = megabytes(value) ?? fault('must be a size such as 256m');
    } else if (key === 'volume') {
      if (/^\/[^:]*:/.test(value)) mounts.push(value);
      else
        fault(
          "is supported only for a path of the agent. For one of Docker's volumes, use a persistent volume",
        );
    } else if (key === 'entrypoint') entrypoint = value;
    else if (key === 'net' || key === 'network') {
      if (value !== network) fault("differs from the app's network: remove it, and set networks");
    } else if (reason !== undefined)
      warn([...at, i], `${JSON.stringify(key.slice(0, 60))} has no effect: ${reason}`);
    else
      fault(
        'is not supported, and the container would run differently without it. Remove it if it is not needed',
      );
  }
  const [ulimits, sysctls] = [Object.fromEntries(pairs.ulimits), Object.fromEntries(pairs.sysctls)];
  return { keys: { ...keys, ulimits, sysctls }, env: Object.fromEntries(pairs.env), mounts, entrypoint };
}

export function toParameters(one: ContainerSpec): MarathonParameter[] {
  const values: [string, readonly (string | false | undefined)[]][] = [
    ...Object.entries(TEXTS).map(([key, own]): [string, (string | undefined)[]] => [key, [one[own]]]),
    ...Object.entries(FLAGS).map(([key, own]): [string, (string | false)[]] => [key, [one[own] && 'true']]),
    ...Object.entries(LISTS).map(([key, own]): [string, string[]] => [key, one[own]]),
    ['shm-size', [one.shmSize !== undefined && `${Math.ceil(one.shmSize)}m`]],
    [
      'ulimit',
      Object.entries(one.ulimits)
        .map(
          ([name, limit]) => `${name}=${typeof limit === 'number' ? limit : `${limit.soft}:${limit.hard}`}`,
        )
        .sort(),
    ],
    [
      'sysctl',
      Object.entries(one.sysctls)
        .map(([name, value]) => `${name}=${value}`)
        .sort(),
    ],
  ];
  return values.flatMap(([key, all]) => all.flatMap((value) => (value ? { key, value } : [])));
}
