// Checks the types and the spelling of a task's spec, and converts it to its wire form. The masters check the rest.
import { createHash } from 'node:crypto';
import { MAX_TASK_RETRIES, TepuiError } from '../../base/primitives/index.js';
import { scheduledTaskCodec, type Given, type api } from '../../protocol/wire/index.js';
import type { ImageTaskSpec } from '../framework/tasks.js';
import {
  FLAG,
  checkOptions,
  isRecord,
  wholeNumber,
  wrongArgument,
  type ArgumentRule,
  type OptionRules,
} from '../tree/arguments.js';
import { encodeOperations, type WireOperation } from '../tree/operations.js';
import type { TransactionOperation } from '../tree/types.js';
import type { RunSpec } from './types.js';

const ID_BYTES = 1024;

export const isText = (value: unknown): value is string => typeof value === 'string';
const isAmount = (value: unknown): boolean =>
  typeof value === 'number' && Number.isFinite(value) && value >= 0;

export function between(least: number, most: number): ArgumentRule {
  return {
    expected: `a whole number from ${least} to ${most}`,
    accepts: (value) => Number.isInteger(value) && (value as number) >= least && (value as number) <= most,
  };
}

export function listOf(expected: string, accepts: (item: unknown) => boolean): ArgumentRule {
  return {
    expected: `a list of ${expected}`,
    accepts: (value) => Array.isArray(value) && Array.from(value).every(accepts),
  };
}

function recordOf(expected: string, accepts: (item: unknown) => boolean): ArgumentRule {
  return {
    expected: `a plain object whose values are ${expected}`,
    accepts: (value) => isRecord(value) && !(value instanceof Map) && Object.values(value).every(accepts),
  };
}

export const TEXT: ArgumentRule = {
  expected: 'a string that is not empty',
  accepts: (value) => isText(value) && value !== '',
};
export const TEXTS: ArgumentRule = listOf('strings', isText);
const AMOUNT: ArgumentRule = { expected: 'a number of 0 or more', accepts: isAmount };

export const TASK_ID: ArgumentRule = {
  expected: `a string of 1 to ${ID_BYTES} bytes`,
  accepts: (value) => TEXT.accepts(value) && Buffer.byteLength(value as string) <= ID_BYTES,
};
const REFERENCE: ArgumentRule = {
  expected: "a file's reference, from `await upload(path)` or from a result's outputs",
  accepts: (value) => isRecord(value) && isText(value['sha256']) && wholeNumber(0).accepts(value['size']),
};

const FIELDS: OptionRules = {
  id: TASK_ID,
  name: TEXT,
  command: {
    expected: 'a command line, or a list of a program and its arguments',
    accepts: (value) => TEXT.accepts(value) || (TEXTS.accepts(value) && TEXT.accepts((value as string[])[0])),
  },
  image: TEXT,
  user: TEXT,
  cpus: AMOUNT,
  memMb: AMOUNT,
  env: recordOf('strings', isText),
  secrets: recordOf('strings', isText),
  scalars: recordOf('numbers of 0 or more', isAmount),
  ports: listOf('ports, with 0 for any port', between(0, 65_535).accepts),
  containerPorts: listOf('ports', between(1, 65_535).accepts),
  volumes: TEXTS,
  retries: between(0, MAX_TASK_RETRIES),
  // Mesos counts this time in nanoseconds, in 63 bits.
  timeoutMs: between(1, 9e12),
  priority: between(-(2 ** 31), 2 ** 31 - 1),
  constraints: listOf(
    "objects like { field: 'hostname', operator: 'UNIQUE' }, whose value is a string",
    (one) => isRecord(one) && isText(one['field']) && isText(one['operator']) && isText(one['value'] ?? ''),
  ),
  group: TEXT,
  role: TEXT,
  killGraceMs: between(0, 9e12),
  inputs: recordOf("files' references", REFERENCE.accepts),
  outputs: TEXTS,
  reuse: FLAG,
};

const STRING: ArgumentRule = { expected: 'a string', accepts: isText };
const ENTRIES: OptionRules = {
  command: STRING,
  env: STRING,
  secrets: STRING,
  scalars: AMOUNT,
  inputs: REFERENCE,
};

/** Names the wrong entry of a list or an object, such as a variable that is undefined. */
function checkEntries(spec: Readonly<Record<string, unknown>>): void {
  for (const [field, rule] of Object.entries(ENTRIES)) {
    const entries = spec[field];
    if (!(field === 'command' ? Array.isArray(entries) : isRecord(entries))) continue;
    for (const [key, value] of Object.entries(entries as object)) {
      if (rule.accepts(value)) continue;
      const position = field === 'command' ? key : JSON.stringify(key);
      throw wrongArgument(`${field}[${position}] of a task`, rule.expected, value);
    }
  }
}

/** Checks a task's spec, and returns a copy in its wire form. Throws INVALID_ARGUMENT or TOO_LARGE. */
export function wireSpecOf(given: RunSpec): Given<api.ScheduledTask> {
  if (isRecord(given)) checkEntries(given);
  checkOptions('a task', given, FIELDS);
  for (const key of ['cpus', 'memMb', ...(given.image === undefined ? ['command' as const] : [])] as const)
    if (given[key] === undefined)
      throw wrongArgument(`the ${key} of a task`, FIELDS[key]!.expected, undefined);
  const spec = given as Partial<ImageTaskSpec> & RunSpec;
  const { command, inputs } = spec;
  // A program may queue a million specs, so all have one shape, and no empty lists or maps as defaults.
  const wire = {
    id: spec.id ?? '',
    name: spec.name,
    shell: isText(command) ? command : undefined,
    arguments: isText(command) ? undefined : command?.slice(),
    image: spec.image,
    user: spec.user,
    cpus: spec.cpus,
    mem_mb: spec.memMb,
    env: spec.env && { ...spec.env },
    secrets: spec.secrets && { ...spec.secrets },
    scalars: spec.scalars && { ...spec.scalars },
    ports: spec.ports?.slice(),
    container_ports: spec.containerPorts?.slice(),
    volumes: spec.volumes?.slice(),
    retries: spec.retries,
    timeout_ms: spec.timeoutMs,
    priority: spec.priority,
    constraints: spec.constraints?.map(({ field, operator, value }) => ({ field, operator, value })),
    group: spec.group,
    role: spec.role,
    kill_grace_ms: spec.killGraceMs,
    inputs: inputs && Object.fromEntries(Object.entries(inputs).map(([path, file]) => [path, { ...file }])),
    outputs: spec.outputs?.slice(),
    versions: undefined as Given<api.ScheduledTask>['versions'],
    reuse: spec.reuse,
  } satisfies Record<keyof api.ScheduledTask, unknown>;
  checkSpecSize(wire as api.ScheduledTask);
  return wire;
}

function checkSpecSize(wire: api.ScheduledTask): void {
  try {
    scheduledTaskCodec.encode(wire);
  } catch (cause) {
    if (!(cause instanceof TepuiError && cause.code === 'TOO_LARGE')) throw cause;
    const { fields } = cause;
    const task = wire.id === '' ? 'a task' : `the task ${JSON.stringify(wire.id)}`;
    throw new TepuiError(
      'TOO_LARGE',
      `${task} has ${String(fields['sizeBytes'])} bytes in its command, variables and other fields, and the limit is ${String(fields['limitBytes'])}. Upload large data, and pass it in \`inputs\``,
      { cause, fields },
    );
  }
}

/** Returns a key that is equal for specs with an equal identity, whatever the order of their entries. */
export function identityKeyOf(wire: Given<api.ScheduledTask>): string {
  // The round trip fills in the defaults, as at the masters.
  const spec = scheduledTaskCodec.decode(scheduledTaskCodec.encode(wire as api.ScheduledTask));
  const entries = (map: object): string[] =>
    Object.entries(map)
      .map((one) => JSON.stringify(one))
      .sort();
  const identity = [
    [spec.shell, spec.arguments, spec.image, spec.user, spec.role, spec.ports, spec.container_ports],
    [spec.env, spec.secrets, spec.inputs].map(entries),
    [spec.volumes, spec.outputs.toSorted()],
  ];
  return createHash('sha256').update(JSON.stringify(identity)).digest('base64').slice(0, 22);
}

/** Converts the operations of `withLaunch` or `withResult`. Throws INVALID_ARGUMENT. */
export function ownOperations(option: string, operations: readonly TransactionOperation[]): WireOperation[] {
  if (Array.isArray(operations)) return encodeOperations(operations);
  throw new TepuiError('INVALID_ARGUMENT', `${option} must give a list of operations`);
}
