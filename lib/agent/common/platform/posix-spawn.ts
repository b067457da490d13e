// Starts a program with posix_spawn(3). Unlike Node's `spawn`, which forks, it does not copy this process.
import fs from 'node:fs';
import { libc } from './libc.js';

export interface SpawnRequest {
  /** The program's absolute path. */
  readonly file: string;
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** Maps each descriptor number in the child to the descriptor of this process that it copies. Stdin is /dev/null. */
  readonly fds: ReadonlyMap<number, number>;
}

/** POSIX_SPAWN_SETSIGDEF, POSIX_SPAWN_SETSIGMASK and POSIX_SPAWN_SETSID, in glibc and musl. */
const FLAGS = 0x04 | 0x08 | 0x80;
/** A size that exceeds the spawn attributes, the file actions and a signal set, in both glibc and musl. */
const STRUCT_BYTES = 512;

const actions = Buffer.alloc(STRUCT_BYTES);
const pid = new Int32Array(1);
let attributes: Buffer | undefined;

/**
 * Starts the program as the leader of a new session, with this process's user and the default handling of signals.
 * Returns its pid, or undefined if nothing was executed. Linux only. The caller must collect the child's exit.
 */
export function posixSpawn({ file, argv, env, cwd, fds }: SpawnRequest): number | undefined {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  if ([...argv, ...variables].some((text) => text.includes('\0'))) return undefined;
  attributes ??= makeAttributes();
  libc('posix_spawn_file_actions_init', actions);
  try {
    if (!addActions(cwd, fds)) return undefined;
    const error = libc('posix_spawn', pid, file, actions, attributes, [...argv, null], [...variables, null]);
    return error === 0 ? pid[0] : undefined;
  } finally {
    libc('posix_spawn_file_actions_destroy', actions);
  }
}

function makeAttributes(): Buffer {
  const made = Buffer.alloc(STRUCT_BYTES);
  libc('posix_spawnattr_init', made);
  libc('posix_spawnattr_setflags', made, FLAGS);
  // `sigfillset` would leave out the two signals that glibc reserves, and the child would then ignore them.
  libc('posix_spawnattr_setsigdefault', made, Buffer.alloc(STRUCT_BYTES, 0xff));
  libc('posix_spawnattr_setsigmask', made, Buffer.alloc(STRUCT_BYTES));
  return made;
}

/** Returns whether the C library has accepted every action. */
function addActions(cwd: string, fds: SpawnRequest['fds']): boolean {
  const copy = (from: number, to: number): number =>
    libc('posix_spawn_file_actions_adddup2', actions, from, to);
  // A source descriptor whose number is also a target would be overwritten, so it is first copied to a free number.
  const firstFree = Math.max(...fds.keys(), ...fds.values()) + 1;
  const inTheWay = [...fds.values()].filter((source) => fds.has(source));
  const placeOf = (source: number): number =>
    fds.has(source) ? firstFree + inTheWay.indexOf(source) : source;
  return [
    ...inTheWay.map((source) => copy(source, placeOf(source))),
    ...[...fds].map(([target, source]) => copy(placeOf(source), target)),
    ...inTheWay.map((source) => libc('posix_spawn_file_actions_addclose', actions, placeOf(source))),
    libc('posix_spawn_file_actions_addopen', actions, 0, '/dev/null', fs.constants.O_RDONLY, 0),
    libc('posix_spawn_file_actions_addchdir_np', actions, cwd),
  ].every((error) => error === 0);
}
