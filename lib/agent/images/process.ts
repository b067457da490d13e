import path from 'node:path';
import type { ValidatedContainer, mesos } from '../../protocol/wire/index.js';
import { SANDBOX } from '../common/names.js';
import type { ImageConfig } from './store/pull.js';

// Combines a task's command with its image's configuration, by the rules of Mesos's two containerizers.

type Environment = Readonly<Record<string, string>>;

const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const HOST_VARIABLES = new Set(['PATH', 'HOME', 'LANG', 'USER', 'LOGNAME', 'TEPUI_PROGRAM']);

export function containerArgs(
  type: ValidatedContainer['type'],
  command: mesos.CommandInfo,
  image: ImageConfig,
): string[] {
  const { shell = true, value = '', arguments: given = [] } = command;
  if (shell) return ['/bin/sh', '-c', value];
  // With MESOS, `arguments` begins with argv[0]. Drop it, since an OCI runtime always uses the program's path there.
  if (value !== '') return [value, ...(type === 'MESOS' ? given.slice(1) : given)];
  const keepsProgram = type === 'MESOS' && image.entrypoint.length === 0;
  if (image.entrypoint.length + image.cmd.length === 0 && (keepsProgram || given.length === 0))
    throw new Error('the image has no entrypoint and no command; name the program to run');
  if (given.length === 0) return [...image.entrypoint, ...image.cmd];
  return [...(keepsProgram ? image.cmd.slice(0, 1) : image.entrypoint), ...given];
}

export function workingDirOf(type: ValidatedContainer['type'], workingDir: string): string {
  return workingDir === '' && type === 'MESOS' ? SANDBOX : path.resolve('/', workingDir);
}

/** Returns the variables of `env` that describe the host, such as PATH, and so mean nothing in an image. */
export function hostVariables(env: Environment, command: mesos.CommandInfo): Environment {
  const declared = new Set(command.environment?.variables?.map(({ name }) => name));
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => HOST_VARIABLES.has(name) && !declared.has(name)),
  );
}

/**
 * Returns the container's `NAME=value` entries. The spawn order's variables override the image's, except those in
 * `ofHost`.
 */
export function containerEnvironment(
  image: readonly string[],
  order: Environment,
  ofHost: Environment,
): string[] {
  const all = new Map([['PATH', DEFAULT_PATH]]);
  for (const entry of image) {
    const equals = entry.indexOf('=');
    if (equals > 0) all.set(entry.slice(0, equals), entry.slice(equals + 1));
  }
  for (const [name, value] of Object.entries(order)) if (ofHost[name] !== value) all.set(name, value);
  all.set('MESOS_SANDBOX', SANDBOX);
  return [...all].map(([name, value]) => `${name}=${value}`);
}

/** Returns the variables among `names` whose value in the image is overridden in the container. */
export function replacedVariables(
  image: readonly string[],
  container: readonly string[],
  names: readonly string[] = [],
): string[] {
  return names.filter((name) =>
    image.some((entry) => entry.startsWith(`${name}=`) && !container.includes(entry)),
  );
}
