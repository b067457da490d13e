// Validates the specs and settings that clients send, and says what makes two specs the same task.
import { isDeepStrictEqual } from 'node:util';
import { LONGEST_GRACE_MS, MAX_TASK_RETRIES, TepuiError } from '../../base/primitives/index.js';
import { DEFAULT_ROLE, roleFault } from '../../base/resources/index.js';
import {
  checkConstraint,
  checkRequest,
  type Constraint,
  type PlacementRequest,
} from '../../client/placement/index.js';
import { compileCost } from '../../cluster/master/hosted/index.js';
import { userFault } from '../../protocol/auth/index.js';
import { plainPath } from '../../protocol/files/index.js';
import { scheduledTaskCodec, type api } from '../../protocol/wire/index.js';
import { hexDigest } from './records.js';

const ID_BYTES = 1024;
const NAME_BYTES = 255;
/** Mesos counts a time limit in nanoseconds, in 63 bits. */
const LONGEST_TIMEOUT_MS = 9e12;
const MAX_PORTS = 1000;
const MAX_CONSTRAINTS = 64;
/** The limit for the cost of a task's regular expressions, which the leader compiles in each round of placement. */
const MAX_COMPILE_COST = 5_000;
const MAX_INPUTS = 1000;
const MAX_OUTPUTS = 100;
const PATH_BYTES = 255;
/** The names of the files that the agent itself keeps in a sandbox, which no input may replace. */
const OWN_FILES = ['stdout', 'stderr', '.tepui-result'];
const SETTINGS_BYTES = 16_384;
const MAX_ROLES = 64;
const MAX_FITNESS = 16;

/** The spec fields that make two tasks the same work, each mapped to the name that the SDKs give it. */
const IDENTITY = {
  shell: 'command',
  arguments: 'command',
  image: 'image',
  user: 'user',
  role: 'role',
  env: 'env',
  secrets: 'secrets',
  volumes: 'volumes',
  ports: 'ports',
  container_ports: 'containerPorts',
  inputs: 'inputs',
  outputs: 'outputs',
} as const;
type IdentityField = keyof typeof IDENTITY;
const IDENTITY_FIELDS = Object.keys(IDENTITY) as IdentityField[];

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}

/** Returns a field in a form that does not depend on the order of a map's keys, or of the outputs. */
function canonical(spec: api.ScheduledTask, field: IdentityField): unknown {
  const sorted = (entries: [string, unknown][]): unknown => entries.sort(([a], [b]) => (a < b ? -1 : 1));
  if (field === 'env' || field === 'secrets') return sorted(Object.entries(spec[field]));
  if (field === 'outputs') return spec.outputs.toSorted();
  if (field !== 'inputs') return spec[field];
  return sorted(
    Object.entries(spec.inputs).map(([path, one]) => [path, [one.sha256, one.directory, one.executable]]),
  );
}

/** Returns the clients' name of the first field in which two tasks do something different, or null. */
export function differingField(a: api.ScheduledTask, b: api.ScheduledTask): string | null {
  const field = IDENTITY_FIELDS.find((one) => !isDeepStrictEqual(canonical(a, one), canonical(b, one)));
  return field === undefined ? null : IDENTITY[field];
}

/** Returns whether two specs differ in resources, retries or time limit. A failed task with a derived id then runs again. */
export function hasOtherLimits(a: api.ScheduledTask, b: api.ScheduledTask): boolean {
  const limits = (one: api.ScheduledTask): unknown => [
    one.cpus,
    one.mem_mb,
    one.scalars,
    one.retries,
    one.timeout_ms,
  ];
  return !isDeepStrictEqual(limits(a), limits(b));
}

/**
 * Returns a salted digest of the fields that say what a task does. Stored results are found by it, so the digest of an
 * existing spec must never change: a new field may count only where it is set.
 */
export function identityDigest(salt: string, spec: api.ScheduledTask): string {
  return hexDigest(JSON.stringify([salt, ...IDENTITY_FIELDS.map((field) => canonical(spec, field))]), 20);
}

export function derivedId(salt: string, spec: api.ScheduledTask, occurrence: number): string {
  return `task-${identityDigest(salt, spec)}${occurrence === 0 ? '' : `-${occurrence}`}`;
}

export function placementRequestOf(spec: api.ScheduledTask): PlacementRequest & { readonly group: string } {
  const { id, cpus, mem_mb: memMb, scalars, ports, volumes, priority, group, role } = spec;
  const constraints = spec.constraints.map(
    ({ field, operator, value }) => ({ field, operator, value: value || undefined }) as Constraint,
  );
  return { id, cpus, memMb, scalars, ports, volumes, priority, group, constraints, role: role || undefined };
}

export function checkId(id: string): void {
  if (id === '' || Buffer.byteLength(id) > ID_BYTES) invalid(`a task's id must have 1 to ${ID_BYTES} bytes`);
}

/** Checks all of a spec that does not depend on the scheduler or the caller. Throws INVALID_ARGUMENT or TOO_LARGE. */
export function checkSpec(spec: api.ScheduledTask): void {
  scheduledTaskCodec.encode(spec);
  checkId(spec.id);
  const { shell, arguments: argv, image, ports, container_ports: containerPorts } = spec;
  if (Buffer.byteLength(spec.name) > ID_BYTES) invalid(`its name has more than ${ID_BYTES} bytes`);
  if (shell !== '' && argv.length > 0)
    invalid('it has both a command line and a list of arguments; give one');
  if (shell === '' && (argv.length === 0 ? image === '' : argv[0] === ''))
    invalid('it needs a command or an image');
  if ([shell, ...argv].some((text) => text.includes('\0'))) invalid('its command has a zero byte');
  for (const [name, value] of [...Object.entries(spec.env), ...Object.entries(spec.secrets)])
    if (!/^[^=\0]+$/.test(name) || value.includes('\0'))
      invalid(`the variable ${JSON.stringify(name.slice(0, 100))} needs a name without =, and no zero byte`);
  if (spec.retries > MAX_TASK_RETRIES)
    invalid(`retries is ${spec.retries}; the limit is ${MAX_TASK_RETRIES}`);
  if (spec.timeout_ms > LONGEST_TIMEOUT_MS) invalid(`its time limit is above ${LONGEST_TIMEOUT_MS} ms`);
  if ((spec.kill_grace_ms ?? 0) > LONGEST_GRACE_MS) invalid('its grace period is above 24 hours');
  if (ports.length > MAX_PORTS) invalid(`it has ${ports.length} ports; the limit is ${MAX_PORTS}`);
  if ([...ports, ...containerPorts].some((port) => port > 65_535) || containerPorts.includes(0))
    invalid('a port must be from 1 to 65535, or 0 for any host port');
  if (containerPorts.length > 0 && image === '') invalid('containerPorts needs an image');
  if (containerPorts.length > ports.length)
    invalid('it needs one of ports for each of containerPorts; write 0 for any port');
  for (const name of ['cpus', 'mem', 'ports'])
    if (Object.hasOwn(spec.scalars, name))
      invalid(`scalars must not have ${name}, which has a field of its own`);
  checkPlacement(spec);
  checkFiles(spec);
}

function checkPlacement(spec: api.ScheduledTask): void {
  const request = placementRequestOf(spec);
  checkRequest(request);
  const amounts = [spec.cpus, spec.mem_mb, ...Object.values(spec.scalars)];
  if (amounts.every((amount) => amount < 0.0005) && spec.ports.length + spec.volumes.length === 0)
    invalid('it asks for no resources; give it cpus and memory');
  const { constraints = [] } = request;
  if (constraints.length > MAX_CONSTRAINTS)
    invalid(`it has ${constraints.length} constraints; the limit is ${MAX_CONSTRAINTS}`);
  const patterns = constraints.filter(({ operator }) => operator === 'LIKE' || operator === 'UNLIKE');
  if (patterns.reduce((sum, { value = '' }) => sum + compileCost(value), 0) > MAX_COMPILE_COST)
    invalid('the regular expressions of its constraints are too costly; use fewer or smaller repetitions');
  for (const constraint of constraints) checkConstraint(constraint);
}

function checkFiles({ inputs, outputs }: api.ScheduledTask): void {
  const paths = Object.keys(inputs);
  if (paths.length > MAX_INPUTS || outputs.length > MAX_OUTPUTS) {
    const message = `it has ${paths.length} inputs and ${outputs.length} outputs; the limits are ${MAX_INPUTS} and ${MAX_OUTPUTS}, so put the files into a directory`;
    throw new TepuiError('TOO_LARGE', message);
  }
  for (const path of [...paths, ...outputs]) {
    const parts = plainPath(path).split('/');
    if (
      Buffer.byteLength(path) > PATH_BYTES ||
      path.includes('\0') ||
      parts.some((part) => /^\.{0,2}$/.test(part))
    )
      invalid(
        `${JSON.stringify(path.slice(0, PATH_BYTES))} is no path in the sandbox; write a relative one like data/out.csv, of at most ${PATH_BYTES} bytes, with no .. and no empty part`,
      );
  }
  if (new Set(outputs.map(plainPath)).size < outputs.length) invalid('it names an output twice');
  const places = new Set(paths.map(plainPath));
  if (places.size < paths.length) invalid('it names an input twice');
  for (const path of paths) {
    const parts = plainPath(path).split('/');
    if (OWN_FILES.includes(parts[0]!))
      invalid(`the input ${path} would replace a file of the sandbox; use another name`);
    if (path.endsWith('/') && !inputs[path]!.directory)
      invalid(`the input ${path} is a file, but its path ends with a slash; add the file's name`);
    const outer = parts.findIndex((_, i) => i > 0 && places.has(parts.slice(0, i).join('/')));
    if (outer > 0)
      invalid(
        `the input ${path} lies within the input ${parts.slice(0, outer).join('/')}; put them side by side`,
      );
  }
}

/** Throws INVALID_ARGUMENT if the task could never run under these settings. */
export function checkAgainstSettings(spec: api.ScheduledTask, { roles, gpus }: api.SchedulerSettings): void {
  if (spec.role !== '' && !roles.includes(spec.role))
    invalid(`its role ${spec.role} is not among the scheduler's roles: ${roles.join(', ')}`);
  if ((spec.scalars['gpus'] ?? 0) > 0 && !gpus)
    invalid('it needs gpus, which only a scheduler with the option gpus is offered');
}

/** Validates a scheduler's settings, and returns them with the roles sorted and defaulted. Throws INVALID_ARGUMENT. */
export function checkedSettings(given: api.SchedulerSettings): api.SchedulerSettings {
  if (JSON.stringify(given).length > SETTINGS_BYTES)
    invalid(`a scheduler's roles, labels and other settings may have ${SETTINGS_BYTES} bytes`);
  const badUser =
    userFault(given.user) ?? (Buffer.byteLength(given.user) > NAME_BYTES ? 'it is too long' : null);
  if (badUser !== null) invalid(`user: ${badUser}`);
  const roles = given.roles.length === 0 ? [DEFAULT_ROLE] : [...new Set(given.roles)].sort();
  if (roles.length > MAX_ROLES) invalid(`a scheduler has at most ${MAX_ROLES} roles`);
  for (const fault of roles.map(roleFault)) if (fault !== null) invalid(fault);
  if (given.fitness.length > MAX_FITNESS) invalid(`a scheduler has at most ${MAX_FITNESS} fitness functions`);
  for (const { name, resources, weight } of given.fitness)
    if (!['binPacking', 'spreading'].includes(name) || resources.length === 0 || !Number.isFinite(weight))
      invalid('a fitness must be binPacking or spreading, with at least one resource and a finite weight');
  return { ...given, roles };
}

export function checkSchedulerName(name: string): void {
  if (name === '' || Buffer.byteLength(name) > NAME_BYTES || /\p{Cc}/u.test(name))
    invalid(`a scheduler's name must have 1 to ${NAME_BYTES} bytes, and no control character`);
}
