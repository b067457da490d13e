import type { AcceptedConnection } from '../../../base/tools/index.js';

/** Identifies a process even if its pid is reused. `startTime` is opaque, and constant for the life of the process. */
export interface ProcessIdentity {
  readonly pid: number;
  readonly startTime: string;
  readonly bootId: string;
}

export interface UnixUser {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  /** All of the user's groups, including `gid`. */
  readonly groups: readonly number[];
  readonly home: string;
}

export interface Kinship {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
}

/** How the processes of one task are recognised, also after its first process has gone. */
export interface TaskMark {
  /** The first process of the task: leader of a session and of a process group. */
  readonly leader?: { readonly pid: number; readonly startTime: string };
  /**
   * True while the leader's pid cannot have been reused: its parent has not reaped it, or has only just done so.
   * Otherwise the group counts as the task's only if the leader still runs with the right start time.
   */
  readonly leaderIsOurs: boolean;
  /** True if the leader started so recently that the host's pids cannot have gone through a full cycle since. */
  readonly isRecent?: boolean;
  /** `NAME=value` of a variable that every process of the task was started with, and no other process. */
  readonly variable?: string;
  /** The number that the task's processes inherit as their soft limit on file locks (see `markProcess`). */
  readonly mark?: number | undefined;
}

/** The interface to the operating system's processes and users. */
export interface Platform {
  /** An id that changes when the host reboots. */
  readonly bootId: string;
  /** Returns the start time of a live process; undefined if there is none, or only a zombie. */
  startTime(pid: number): string | undefined;
  /** Pids of live processes that surely belong to one of the tasks. */
  membersOf(tasks: readonly TaskMark[]): number[];
  /** Returns the host's processes, except zombies. */
  liveProcesses(): readonly Kinship[];
  /**
   * Returns the leader of the task that holds the client's end of the connection. Only the leader's session and its
   * descendants count, since an outsider cannot join those.
   */
  ownerOfOtherEnd(leaders: readonly number[], connection: AcceptedConnection): number | undefined;
  /** Whether this process may start others as another user. */
  readonly switchesUsers: boolean;
  /** Looks up a user by name or number. Returns undefined if there is no such user. */
  userIds(user: string): UnixUser | undefined;
}

export function identityOf(platform: Platform, pid: number): ProcessIdentity | undefined {
  const startTime = platform.startTime(pid);
  return startTime === undefined ? undefined : { pid, startTime, bootId: platform.bootId };
}

export function isAlive(platform: Platform, identity: ProcessIdentity): boolean {
  return identity.bootId === platform.bootId && platform.startTime(identity.pid) === identity.startTime;
}
