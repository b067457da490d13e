import {
  LEVEL_OF,
  ByteReader,
  ByteWriter,
  MalformedError,
  TepuiError,
  type SessionId,
} from '../../base/primitives/index.js';
import { ACCEPT_CODECS } from './accept/codec.js';
import { AGENT_CODECS } from './agents/codec.js';
import { CLUSTER_CODECS } from './cluster/codec.js';
import type { CodecsOf, CommandCodec } from './codec.js';
import type { Command, PlainCommand, WithTransaction } from './command.js';
import { COORDINATION_CODECS } from './zookeeper/codec.js';
import { CONVERSION_CODECS } from './conversions/codec.js';
import { RECORD_CODECS } from './records/records.js';
import { WITH_RECORDS_CODECS } from './records/with-records.js';
import { EXECUTOR_CODECS } from './executors/codec.js';
import { FRAMEWORK_CODECS } from './frameworks/codec.js';
import { MEMBERSHIP_CODECS } from './membership/codec.js';
import { OPERATION_CODECS } from './operations/codec.js';
import { RESTORE_CODECS } from './restores/codec.js';
import { ROLE_CODECS } from './roles/roles.js';
import { SESSION_CODECS } from './sessions/codec.js';
import { TASK_CODECS } from './tasks/codec.js';
import {
  TRANSACTION_CODECS,
  transactionVersion,
  readFence,
  readTransaction,
  writeFence,
  writeTransaction,
} from './transactions/codec.js';
import { TREE_CODECS } from './tree/codec.js';

/**
 * The command level of this release. Raise it when you add a command, a version of a command, a rule of apply or a key
 * of specs. Masters report their level in `member-info`, and a command is proposed only once every master has reached
 * the command's level.
 */
export const COMMAND_LEVEL = 18;

/**
 * The lowest command level. It stands for what the previous release knows, which needs no check of its own, because
 * the replica makes writes wait until every master has that release's level.
 */
export const FIRST_LEVEL = 1;

/** A master whose command level is higher than this release's. */
interface NewerMember {
  readonly member: string;
  readonly release: string;
  readonly commandLevel: number;
}

/**
 * Thrown for a command that only a newer release knows. If such a command is committed, this master stops applying the
 * log and reports this error.
 */
export class UnknownCommandError extends TepuiError {
  readonly number: number;
  readonly version: number;

  /** `newer` lists the masters that have reported a higher command level, and so may know the command. */
  constructor(number: number, version: number, newer: readonly NewerMember[] = []) {
    const which = `command ${number} version ${version} is unknown to this release (command level ${COMMAND_LEVEL})`;
    const who = newer
      .map((one) => `${one.member} runs ${one.release} (level ${one.commandLevel})`)
      .join(', ');
    const needed =
      who === ''
        ? 'upgrade this master to the newest release in the cluster'
        : `upgrade this master to a newer release: ${who}`;
    super('NEWER_FORMAT', `${which}; ${needed}`, { fields: { number, version, level: COMMAND_LEVEL } });
    this.number = number;
    this.version = version;
  }
}

/** The number that identifies each command in the log. Append only: a number must never change or be reused. */
export const COMMAND_NUMBERS: Readonly<Record<Command['kind'], number>> = {
  'in-session': 1,
  'session-open': 2,
  'session-close': 3,
  'session-expire': 4,
  'tree-create': 5,
  'tree-set': 6,
  'tree-delete': 7,
  'agent-register': 8,
  'agent-reregister': 9,
  'agent-disconnect': 10,
  'agent-unreachable': 11,
  'agent-remove': 12,
  'framework-subscribe': 13,
  'framework-disconnect': 14,
  'framework-failover-remaining': 15,
  'framework-teardown': 16,
  'framework-suppress': 17,
  'framework-revive': 18,
  'task-launch': 19,
  'task-kill': 20,
  'task-update': 21,
  'task-master-update': 22,
  'task-acknowledge': 23,
  sweep: 24,
  checkpoint: 25,
  'checkpoint-digest': 26,
  'cluster-init': 27,
  'member-info': 28,
  'member-forget': 29,
  'revision-raise': 30,
  'role-weight': 31,
  'alarm-raise': 32,
  'alarm-clear': 33,
  'join-token-issue': 34,
  'join-token-redeem': 35,
  'member-mark': 36,
  'member-retire': 37,
  'upkeep-set': 38,
  'member-retired': 39,
  'restore-begin': 40,
  'restore-chunk': 41,
  'restore-settle': 42,
  'restore-commit': 43,
  'restore-abandon': 44,
  'coordination-open': 45,
  'coordination-attach': 46,
  'coordination-authenticate': 47,
  'coordination-close': 48,
  'coordination-expire': 49,
  'coordination-write': 50,
  'coordination-collect': 51,
  'coordination-members': 52,
  'agent-reregister-smaller': 53,
  'coordination-delete-container': 54,
  accept: 55,
  'executor-shutdown': 56,
  'executor-exit': 57,
  'framework-update': 58,
  'records-write': 59,
  'agent-convert': 60,
  'volume-deleted': 61,
  'operation-acknowledge': 62,
  'agent-mode': 63,
  'agent-revocable': 64,
  'tree-transaction': 65,
  'with-transaction': 66,
  'with-records': 67,
};

const FIRST_VERSION = 1;

/**
 * A command may start with this byte and a u32: the account that pays for what the command adds to the state. Older
 * releases take the byte for the number of an unknown command.
 */
const CHARGED = 0xf0;
const CHARGE_BYTES = 5;
const CHARGE_NEED: CommandNeed = { what: "a command with a team's account", level: LEVEL_OF.teamAccounts };

/** Returns the offset of the number of the command in `bytes[from, to)`, which follows its account if it has one. */
export function afterAccount(bytes: Uint8Array, from: number = 0, to: number = bytes.length): number {
  return bytes[from] === CHARGED && to - from > CHARGE_BYTES ? from + CHARGE_BYTES : from;
}

/**
 * The command level that each version of a command needs, starting with version 1. A command that is not listed has one
 * version, which needs `FIRST_LEVEL`.
 */
const LEVELS: Partial<Readonly<Record<Command['kind'], readonly number[]>>> = {
  'in-session': [FIRST_LEVEL, FIRST_LEVEL],
  // This command carries state records. When you add a table, a record version or a limit, add a version of this
  // command at the same level.
  'restore-chunk': [FIRST_LEVEL, FIRST_LEVEL, FIRST_LEVEL, LEVEL_OF.teamAccounts],
  'restore-commit': [FIRST_LEVEL, FIRST_LEVEL],
  'agent-register': [FIRST_LEVEL, FIRST_LEVEL],
  'agent-reregister': [FIRST_LEVEL, FIRST_LEVEL],
  'framework-subscribe': [FIRST_LEVEL, FIRST_LEVEL, FIRST_LEVEL],
  'framework-disconnect': [FIRST_LEVEL, FIRST_LEVEL],
  'task-update': [FIRST_LEVEL, FIRST_LEVEL],
  'records-write': [FIRST_LEVEL, FIRST_LEVEL],
  // When you add a version of a scheduler's call, add a version of this command at the same level.
  'with-transaction': [FIRST_LEVEL, FIRST_LEVEL],
  'tree-transaction': [FIRST_LEVEL, FIRST_LEVEL],
};

const CODECS: CodecsOf<PlainCommand> = {
  ...SESSION_CODECS,
  ...TREE_CODECS,
  ...TRANSACTION_CODECS,
  ...AGENT_CODECS,
  ...FRAMEWORK_CODECS,
  ...TASK_CODECS,
  ...ACCEPT_CODECS,
  ...EXECUTOR_CODECS,
  ...CONVERSION_CODECS,
  ...RECORD_CODECS,
  ...WITH_RECORDS_CODECS,
  ...OPERATION_CODECS,
  ...CLUSTER_CODECS,
  ...COORDINATION_CODECS,
  ...MEMBERSHIP_CODECS,
  ...RESTORE_CODECS,
  ...ROLE_CODECS,
  'with-transaction': {
    grows: false,
    version: ({ transaction }) => transactionVersion(transaction?.ops ?? []),
    write: writeWithTransaction,
    read: readWithTransaction,
  },
};

const IN_SESSION = COMMAND_NUMBERS['in-session'];
const WITH_TRANSACTION = COMMAND_NUMBERS['with-transaction'];
const BY_NUMBER: readonly (CommandCodec<PlainCommand> | undefined)[] = byNumber();

function byNumber(): (CommandCodec<PlainCommand> | undefined)[] {
  const list: (CommandCodec<PlainCommand> | undefined)[] = [];
  for (const kind of Object.keys(CODECS) as PlainCommand['kind'][])
    list[COMMAND_NUMBERS[kind]] = codecOf(kind);
  return list;
}

function codecOf(kind: PlainCommand['kind']): CommandCodec<PlainCommand> {
  // `CodecsOf` guarantees that the codec matches the kind, but TypeScript loses that link when the index is a union.
  return CODECS[kind] as unknown as CommandCodec<PlainCommand>;
}

const KINDS: readonly (Command['kind'] | undefined)[] = kindsByNumber();

function kindsByNumber(): (Command['kind'] | undefined)[] {
  const kinds: (Command['kind'] | undefined)[] = [];
  for (const kind of Object.keys(COMMAND_NUMBERS) as Command['kind'][]) kinds[COMMAND_NUMBERS[kind]] = kind;
  return kinds;
}

/** The command level that a master needs to apply a command. `what` names the command in error messages. */
export interface CommandNeed {
  readonly what: string;
  readonly level: number;
}

const ANY: CommandNeed = { what: '', level: FIRST_LEVEL };
const NEEDS: readonly (readonly CommandNeed[] | undefined)[] = KINDS.map((kind) => {
  const levels = kind === undefined ? undefined : (LEVELS[kind] ?? [FIRST_LEVEL]);
  return levels?.map((level, i) => ({ what: `${kind} version ${i + 1}`, level }));
});

/**
 * Returns the command level that an encoded command needs. It runs for every proposal, so it reads only the headers.
 * The level is Infinity if this release does not know the command. A truncated command needs only `FIRST_LEVEL`,
 * because apply refuses it.
 */
export function commandNeed(bytes: Uint8Array): CommandNeed {
  const at = afterAccount(bytes);
  const own = higherNeed(needAt(bytes, at), at === 0 ? ANY : CHARGE_NEED);
  if (bytes[at] !== IN_SESSION || own.level > COMMAND_LEVEL) return own;
  return higherNeed(own, needAt(bytes, innerAt(bytes, at)));
}

function higherNeed(first: CommandNeed, second: CommandNeed): CommandNeed {
  return second.level > first.level ? second : first;
}

/** The commands of a task's life. `with-transaction` wraps only a scheduler's calls. */
const TASK_COMMANDS: ReadonlySet<number | undefined> = new Set(
  (
    ['accept', 'task-launch', 'task-update', 'task-acknowledge', 'with-transaction', 'with-records'] as const
  ).map((kind) => COMMAND_NUMBERS[kind]),
);

/** Returns whether an encoded command launches, updates or acknowledges a task. It reads only the headers. */
export function isTaskCommand(bytes: Uint8Array): boolean {
  const at = afterAccount(bytes);
  return TASK_COMMANDS.has(bytes[bytes[at] === IN_SESSION ? innerAt(bytes, at) : at]);
}

const MEMBER_COMMANDS: ReadonlySet<number | undefined> = new Set(
  Object.keys({ ...CLUSTER_CODECS, ...MEMBERSHIP_CODECS }).map(
    (kind) => COMMAND_NUMBERS[kind as Command['kind']],
  ),
);

/** Returns whether an encoded command founds the cluster or manages its members. Every release knows these commands. */
export function isMemberCommand(bytes: Uint8Array): boolean {
  return MEMBER_COMMANDS.has(bytes[0]);
}

function needAt(bytes: Uint8Array, at: number): CommandNeed {
  const number = bytes[at];
  const version = bytes[at + 1];
  if (number === undefined || version === undefined) return ANY;
  const known = NEEDS[number]?.[version - 1];
  return known ?? { what: `command ${number} version ${version}`, level: Infinity };
}

/**
 * Returns the offset of the command inside an `in-session` command. It follows the number, the version, the session id
 * and two counters, and in version 2 the instance.
 */
function innerAt(bytes: Uint8Array, from: number): number {
  // A session id has 16 digits, so its length takes one byte. A command with any other id is refused when it is
  // applied.
  const at = afterUint(bytes, afterUint(bytes, from + 3 + (bytes[from + 2] ?? 0)));
  return bytes[from + 1] === FIRST_VERSION ? at : afterUint(bytes, at);
}

/** Returns the offset just after the varint that starts at `from`. */
export function afterUint(bytes: Uint8Array, from: number): number {
  let at = from;
  while ((bytes[at] ?? 0) >= 0x80) at++;
  return at + 1;
}

/** Returns whether this kind of command counts as growth, which is refused while the state is over its budget. */
export function grows(command: PlainCommand): boolean {
  return codecOf(command.kind).grows;
}

const writer = new ByteWriter(1024);

/** Encodes a command for the log. The master that received the request calls this. */
export function encodeCommand(command: Command): Uint8Array {
  return encodeWithAccount(command, 0);
}

export function encodeWithAccount(command: Command, account: number): Uint8Array {
  writer.reset();
  if (account !== 0) writer.u8(CHARGED).u32(account);
  if (command.kind === 'in-session') {
    writer.u8(IN_SESSION).u8(command.commandVersion ?? FIRST_VERSION);
    writer.text(command.session).uint(command.sequence).uint(command.acknowledgedBelow);
    if (command.commandVersion === 2) writer.uint(command.instance);
    writePlain(writer, command.command);
  } else writePlain(writer, command);
  return writer.finishShort();
}

function writePlain(w: ByteWriter, command: PlainCommand): void {
  const { commandVersion = FIRST_VERSION } = command as { readonly commandVersion?: number };
  const codec = codecOf(command.kind);
  w.u8(COMMAND_NUMBERS[command.kind]).u8(codec.version?.(command) ?? commandVersion);
  codec.write(w, command);
}

function writeWithTransaction(w: ByteWriter, { fence, transaction, command }: WithTransaction): void {
  w.bool(fence !== null);
  if (fence !== null) writeFence(w, fence);
  w.bool(transaction !== null);
  if (transaction !== null) writeTransaction(w, transaction);
  writePlain(w, command);
}

/**
 * Decodes a command. Throws `UnknownCommandError`, after which the master must stop applying, or `MalformedError`,
 * which only refuses the command.
 */
export function decodeCommand(bytes: Uint8Array): Command {
  return readCommand(new ByteReader(bytes, afterAccount(bytes)));
}

/** Like `decodeCommand`, but decodes all remaining bytes of the reader. */
export function readCommand(r: ByteReader): Command {
  const number = r.u8();
  const version = r.u8();
  const command = number === IN_SESSION ? readInSession(r, version) : readPlain(r, number, version);
  r.expectEnd('command');
  return command;
}

function readInSession(r: ByteReader, version: number): Command {
  if (NEEDS[IN_SESSION]?.[version - 1] === undefined) throw new UnknownCommandError(IN_SESSION, version);
  const session = r.recurringText() as SessionId;
  const sequence = r.uint();
  const acknowledgedBelow = r.uint();
  const instance = version === FIRST_VERSION ? null : r.uint();
  const number = r.u8();
  if (number === IN_SESSION) throw new MalformedError('a session command within a session command');
  const command = readPlain(r, number, r.u8());
  return instance === null
    ? { kind: 'in-session', session, sequence, acknowledgedBelow, command }
    : { kind: 'in-session', commandVersion: 2, session, sequence, acknowledgedBelow, instance, command };
}

function readWithTransaction(r: ByteReader): WithTransaction {
  const fence = r.bool() ? readFence(r) : null;
  const transaction = r.bool() ? readTransaction(r) : null;
  const number = r.u8();
  if (number === IN_SESSION || number === WITH_TRANSACTION || number === COMMAND_NUMBERS['with-records'])
    throw new MalformedError('a command with a transaction wraps another wrapper');
  const command = readPlain(r, number, r.u8()) as WithTransaction['command'];
  return { kind: 'with-transaction', fence, transaction, command };
}

function readPlain(r: ByteReader, number: number, version: number): PlainCommand {
  const codec = BY_NUMBER[number];
  if (codec === undefined || NEEDS[number]?.[version - 1] === undefined)
    throw new UnknownCommandError(number, version);
  return codec.read(r, version);
}
