import fs from 'node:fs';
import { orElse } from '../../../base/primitives/index.js';
import { clientSocket, type AcceptedConnection } from '../../../base/tools/index.js';
import { holdsSocket } from './linux-sockets.js';
import { markIn } from './rlimits.js';
import type { Kinship, Platform, TaskMark } from './types.js';
import { unixUser } from './unix-user.js';

export interface ProcessStat extends Kinship {
  readonly zombie: boolean;
  readonly session: number;
  /** The start time, in clock ticks since boot. */
  readonly startTime: string;
}

export function linuxPlatform(): Platform {
  return {
    bootId: fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim(),
    startTime: (pid) => {
      const stat = readStat(pid);
      return stat === undefined || stat.zombie ? undefined : stat.startTime;
    },
    membersOf,
    liveProcesses,
    ownerOfOtherEnd,
    switchesUsers: process.getuid?.() === 0,
    userIds: unixUser,
  };
}

/** Parses proc_pid_stat(5). Its second field is the program's name, which may contain spaces and brackets. */
export function readStat(pid: number): ProcessStat | undefined {
  const text = readProc(`/proc/${pid}/stat`);
  if (text === undefined) return undefined;
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return {
    pid,
    zombie: fields[0] === 'Z' || fields[0] === 'X',
    parent: Number(fields[1]),
    group: Number(fields[2]),
    session: Number(fields[3]),
    startTime: fields[19]!,
  };
}

/** Reads a file in /proc. Returns undefined if the process is gone or belongs to another user. */
function readProc(file: string): string | undefined {
  return orElse(undefined, () => fs.readFileSync(file, 'utf8'));
}

function membersOf(tasks: readonly TaskMark[]): number[] {
  const ours = new Set<number>();
  let earliest = Infinity;
  for (const { leader, leaderIsOurs } of tasks) {
    // The start time is not a number if the leader exited before it could be read.
    earliest = Math.min(earliest, Number(leader?.startTime) || 0);
    if (leader === undefined) continue;
    if (leaderIsOurs || readStat(leader.pid)?.startTime === leader.startTime) ours.add(leader.pid);
  }
  const carriesMark = markedBy(tasks);
  return statsOf(possibleMembers(tasks))
    .filter(
      ({ pid, group, session, startTime }) =>
        ours.has(group) || ours.has(session) || (Number(startTime) >= earliest && carriesMark(pid)),
    )
    .map(({ pid }) => pid);
}

/**
 * Returns the pids that may belong to the tasks. Linux allocates pids cyclically, so a recent leader's descendants lie
 * between its pid and the latest one.
 */
function possibleMembers(tasks: readonly TaskMark[]): number[] {
  const pids = allPids();
  const leaders = tasks.map(({ leader, isRecent }) => (isRecent === true ? (leader?.pid ?? NaN) : NaN));
  const latest = Number(readProc('/proc/sys/kernel/ns_last_pid'));
  // If a leader is not recent (NaN), or the pids have wrapped around since its start, any pid may be a member.
  if (!leaders.every((pid) => pid <= latest)) return pids;
  const first = leaders.reduce((a, b) => Math.min(a, b), latest);
  return pids.filter((pid) => pid >= first && pid <= latest);
}

function ownerOfOtherEnd(leaders: readonly number[], connection: AcceptedConnection): number | undefined {
  const socket = clientSocket(connection);
  if (socket === undefined) return undefined;
  const owners = leaders.filter((leader) => holdsSocket(leader, socket));
  if (owners.length > 0) return onlyOne(owners);
  const all = liveProcesses();
  return onlyOne(
    leaders.filter((leader) => {
      const family = new Set(all.filter(({ session }) => session === leader).map(({ pid }) => pid));
      for (const member of family) for (const { pid, parent } of all) if (parent === member) family.add(pid);
      return [...family].some((pid) => holdsSocket(pid, socket));
    }),
  );
}

/** Returns the pid only if it is unique. If `holdsSocket` can only compare users, two tasks of one user both match. */
function onlyOne(pids: readonly number[]): number | undefined {
  return pids.length === 1 ? pids[0] : undefined;
}

function liveProcesses(): ProcessStat[] {
  return statsOf(allPids());
}

/** Lists the pids of the host, without that of this process. */
function allPids(): number[] {
  return fs
    .readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && pid !== process.pid);
}

/** Reads the stats of these processes, and omits those that have ended. */
function statsOf(pids: readonly number[]): ProcessStat[] {
  return pids.flatMap((pid) => readStat(pid) ?? []).filter(({ zombie }) => !zombie);
}

/** Returns a predicate for pids that carry a task's rlimit mark or variable. A daemon keeps these when it leaves the session. */
function markedBy(tasks: readonly TaskMark[]): (pid: number) => boolean {
  const marks = new Set(tasks.map(({ variable }) => variable));
  const numbers = new Set(tasks.map(({ mark }) => mark));
  return (pid) =>
    numbers.has(markIn(readProc(`/proc/${pid}/limits`))) ||
    (readProc(`/proc/${pid}/environ`) ?? '').split('\0').some((entry) => marks.has(entry));
}
