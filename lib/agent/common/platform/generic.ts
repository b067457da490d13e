import os from 'node:os';
import { lsofAddress, runToolSync, type AcceptedConnection } from '../../../base/tools/index.js';
import type { Kinship, Platform, TaskMark } from './types.js';
import { unixUser } from './unix-user.js';

/**
 * Implements `Platform` with `ps` and `sysctl`, for macOS and the BSDs. It cannot recognise a daemon that left its
 * session, since the environment of other processes cannot be read.
 */
export function genericPlatform(): Platform {
  return {
    bootId: bootId(),
    startTime,
    membersOf,
    liveProcesses,
    ownerOfOtherEnd,
    switchesUsers: process.getuid?.() === 0,
    userIds: unixUser,
  };
}

function bootId(): string {
  return (
    run('sysctl', ['-n', 'kern.bootsessionuuid']) ??
    // Seconds since the epoch at boot, rounded: the two readings are not taken at the same moment.
    `boot-${Math.round((Date.now() / 1000 - os.uptime()) / 10)}`
  );
}

function startTime(pid: number): string | undefined {
  const line = run('ps', ['-o', 'stat=,lstart=', '-p', String(pid)]);
  if (line === undefined || line === '' || line.startsWith('Z')) return undefined;
  return line.slice(line.indexOf(' ')).trim();
}

function membersOf(tasks: readonly TaskMark[]): number[] {
  const ours = new Set<number>();
  for (const { leader, leaderIsOurs } of tasks) {
    if (leader === undefined) continue;
    if (leaderIsOurs || startTime(leader.pid) === leader.startTime) ours.add(leader.pid);
  }
  return liveProcesses()
    .filter(({ group }) => ours.has(group))
    .map(({ pid }) => pid);
}

/** Asks `lsof` which leader's process group holds the client's socket. Without `lsof`, executors must send their tokens. */
function ownerOfOtherEnd(leaders: readonly number[], connection: AcceptedConnection): number | undefined {
  const client = lsofAddress(connection.remoteAddress, connection.remotePort);
  const server = lsofAddress(connection.localAddress, connection.localPort);
  return leaders.find((leader) => {
    const names = run('lsof', ['-nP', '-a', '-g', String(leader), '-iTCP', '-Fn']) ?? '';
    return names.split('\n').includes(`n${client}->${server}`);
  });
}

function liveProcesses(): Kinship[] {
  return (run('ps', ['-axo', 'pid=,ppid=,pgid=,stat=']) ?? '')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, , , stat]) => stat !== undefined && !stat.startsWith('Z'))
    .map(([pid, parent, group]) => ({ pid: Number(pid), parent: Number(parent), group: Number(group) }));
}

function run(program: string, args: readonly string[]): string | undefined {
  try {
    const env = { PATH: '/usr/bin:/bin:/usr/sbin:/sbin', LC_ALL: 'C' };
    return runToolSync(program, args, { env, cleanEnv: true }).trim();
  } catch {
    return undefined;
  }
}
