import type { AcceptedConnection } from '../../../base/tools/index.js';

/**
 * A process as more than a number: the pid alone may have been given to another one. `startTime` is opaque, and
 * the same for one process as long as it lives.
 */
export interface ProcessIdentity {
  readonly pid: number;
  readonly startTime: string;
  readonly bootId: string;
}

export interface UnixUser {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  /** All of them, `gid` included. */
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
   * True while nobody else can have got the leader's pid: its parent has not collected it, or has this very
   * moment. Else the leader must still be there with the right start time for its group to be believed.
   */
  readonly leaderIsOurs: boolean;
  /** The leader started so recently that the host cannot have gone through all its pids since. */
  readonly isRecent?: boolean;
  /** `NAME=value` of a variable that every process of the task was started with, and no other process. */
  readonly variable?: string;
  /** See `markProcess`. */
  readonly mark?: number | undefined;
}

/** All knowledge of /proc, cgroups and their likes. */
export interface Platform {
  /** Changes when the host restarts. */
  readonly bootId: string;
  /** Start time of a live process; undefined when there is none, or only its remains (a zombie). */
  startTime(pid: number): string | undefined;
  /** Pids of live processes that surely belong to one of the tasks. */
  membersOf(tasks: readonly TaskMark[]): number[];
  /** All but zombies. */
  liveProcesses(): readonly Kinship[];
  /**
   * The one of `leaders` that began the task in which the client's end of the connection is open. That is decided by
   * what an outsider cannot join: the leader's session and its descendants.
   */
  ownerOfOtherEnd(leaders: readonly number[], connection: AcceptedConnection): number | undefined;
  /** Whether this process may start others as another user. */
  readonly switchesUsers: boolean;
  /** Ids of a user by name or number, undefined when there is no such user. */
  userIds(user: string): UnixUser | undefined;
}

export function identityOf(platform: Platform, pid: number): ProcessIdentity | undefined {
  const startTime = platform.startTime(pid);
  return startTime === undefined ? undefined : { pid, startTime, bootId: platform.bootId };
}

export function isAlive(platform: Platform, identity: ProcessIdentity): boolean {
  return identity.bootId === platform.bootId && platform.startTime(identity.pid) === identity.startTime;
}
