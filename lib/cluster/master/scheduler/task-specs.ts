import {
  TepuiError,
  type AgentId,
  type ExecutorId,
  type FrameworkId,
  type TaskId,
} from '../../../base/primitives/index.js';
import {
  containerPathFault,
  fromMesos,
  isRevocable,
  volumeId,
  type Resources,
} from '../../../base/resources/index.js';
import type { AcceptExecutor, AcceptTask } from '../../../consensus/state/index.js';
import {
  hasImage,
  isSecretVolume,
  toMilliseconds,
  mesosCodecs,
  type mesos,
} from '../../../protocol/wire/index.js';
import { validateChecks } from './task-checks.js';
import { checkImage } from './task-images.js';
import { checkLimits } from './task-limits.js';
import { checkSecrets, checkSecretScope } from './task-secrets.js';

/** Mesos's default grace period between SIGTERM and SIGKILL. */
const DEFAULT_KILL_GRACE_MS = 3_000;
const LONGEST_KILL_GRACE_MS = 24 * 3_600_000;

/** Linux's MAX_ARG_STRLEN with pages of 4 KiB, less the terminating zero. `execve` fails with E2BIG above it. */
const LONGEST_ARGUMENT_BYTES = 131_071;

const ISOLATION = ['docker', 'volumes', 'linux_info', 'tty_info'] as const;

/**
 * Converts a TaskInfo for the `accept` command, and validates everything that does not depend on the cluster's state.
 * Throws INVALID_ARGUMENT or UNSUPPORTED, naming the field.
 */
export function acceptTaskOf(given: mesos.TaskInfo, frameworkId: FrameworkId): AcceptTask {
  const info =
    given.executor === undefined ? given : { ...given, executor: withFramework(given.executor, frameworkId) };
  const { command, executor } = info;
  if ((command === undefined) === (executor === undefined))
    invalid('a task needs either command or executor, and not both');
  validateChecks(info);
  checkLimits(info);
  checkImage(info);
  checkProcess(info, '');
  checkSecretScope(info);
  return {
    taskId: info.task_id.value as TaskId,
    agentId: info.agent_id.value as AgentId,
    name: info.name,
    resources: resourcesOf(info.resources, 'resources'),
    spec: mesosCodecs.taskInfo.encode(info),
    killGraceMs: killGraceMsOf(info.kill_policy) ?? DEFAULT_KILL_GRACE_MS,
    // Every connected agent can run it, unless `authorizeStep` gives it an owner's uid.
    protocol: 0,
    executor: executor === undefined ? null : executorOf(executor),
  };
}

/** Returns the kill policy's grace period in milliseconds, or null if it sets none. */
export function killGraceMsOf(policy: mesos.KillPolicy | undefined): number | null {
  if (policy?.grace_period === undefined) return null;
  return Math.min(periodMs(policy.grace_period, 'kill_policy.grace_period'), LONGEST_KILL_GRACE_MS);
}

function resourcesOf(list: readonly mesos.Resource[] | undefined, field: string): Resources {
  const resources = fromMesos(list, field);
  for (const resource of resources) {
    const id = volumeId(resource);
    const path = resource.traits?.disk?.volume?.containerPath;
    const fault = id === null ? null : path === undefined ? 'lacks disk.volume' : containerPathFault(path);
    if (fault !== null) invalid(`${field}: volume ${id} ${fault}`);
    if (
      isRevocable(resource) &&
      resources.some((other) => other.name === resource.name && !isRevocable(other))
    )
      invalid(`${field} mix revocable and other ${resource.name}; use one kind`);
  }
  return resources;
}

function periodMs(period: mesos.DurationInfo, field: string): number {
  const ms = toMilliseconds(period);
  if (ms < 0) invalid(`${field} is ${ms} ms; it must not be negative`);
  return ms;
}

export function withFramework(executor: mesos.ExecutorInfo, frameworkId: FrameworkId): mesos.ExecutorInfo {
  const named = executor.framework_id?.value ?? frameworkId;
  if (named !== frameworkId) invalid(`executor.framework_id is ${named}; leave it out or use ${frameworkId}`);
  return { ...executor, framework_id: { value: frameworkId } };
}

function executorOf(executor: mesos.ExecutorInfo): AcceptExecutor {
  if (executor.type === 'DEFAULT')
    invalid('executor.type is DEFAULT; a task of LAUNCH needs a CUSTOM executor');
  if (executor.command === undefined) invalid('executor.command is missing');
  return acceptExecutorOf(executor);
}

/**
 * Converts an ExecutorInfo for the `accept` command, and validates the fields that default and custom executors have in
 * common.
 */
export function acceptExecutorOf(executor: mesos.ExecutorInfo): AcceptExecutor {
  const { resources, ...rest } = executor;
  if (executor.shutdown_grace_period !== undefined)
    periodMs(executor.shutdown_grace_period, 'executor.shutdown_grace_period');
  checkProcess(executor, 'executor.');
  return {
    executorId: executor.executor_id.value as ExecutorId,
    resources: resourcesOf(resources, 'executor.resources'),
    spec: mesosCodecs.executorInfo.encode(rest),
  };
}

function checkProcess(process: Pick<mesos.TaskInfo, 'command' | 'container'>, path: string): void {
  const { command, container } = process;
  checkSecrets(process, path);
  for (const [i, { name, type, value }] of (command?.environment?.variables ?? []).entries()) {
    const field = `${path}command.environment.variables[${i}] (${name})`;
    if (type !== 'SECRET' && value === undefined) invalid(`${field} has no value`);
    checkLength(`the variable ${name.slice(0, 100)}`, `${name}=${value ?? ''}`);
  }
  for (const text of [command?.value ?? '', ...(command?.arguments ?? [])]) checkLength('the command', text);
  if (container === undefined || hasImage(container)) return;
  const rest = { ...container, volumes: container.volumes?.filter((volume) => !isSecretVolume(volume)) };
  const isolation = ISOLATION.find((name) => isSet(rest[name]));
  if (isolation !== undefined) unsupported(`${path}container.${isolation} without an image`);
}

function checkLength(what: string, text: string): void {
  const bytes = Buffer.byteLength(text);
  if (bytes <= LONGEST_ARGUMENT_BYTES) return;
  const message = `${what} has ${bytes} bytes, and Linux starts no process with an argument or variable of more than ${LONGEST_ARGUMENT_BYTES}; pass the data in a file`;
  throw new TepuiError('TOO_LARGE', message);
}

function isSet(value: object | undefined): boolean {
  return value !== undefined && Object.keys(value).length > 0;
}

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}

function unsupported(what: string): never {
  throw new TepuiError('UNSUPPORTED', `${what} is not supported by this release`);
}
