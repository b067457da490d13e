// Creates the systemd scope, beside the agent's unit, that holds the tasks' cgroups v2. lib/agent/DESIGN.md says why.
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { runTool, runToolSync } from '../../../../base/tools/index.js';
import { readControl, writeControl } from '../../../common/platform/cgroup-files.js';

const LIMIT_MS = 30_000;
const POLL_MS = 20;
/** The child cgroup for the process that keeps the scope alive while it has no tasks. */
const IDLE = 'idle';

/** Returns this process's systemd unit, if it is a system service with `Delegate=yes`. */
export function delegatingUnit(membership: string): string | undefined {
  const unit = /^0::(?:\/[^/\n]+\.slice)*\/([\w:.@-]+\.service)(?:\/|$)/m.exec(membership)?.[1];
  if (unit === undefined || process.getuid?.() !== 0 || !fs.existsSync('/run/systemd/system'))
    return undefined;
  // Skip a user's own service manager, which also has `Delegate=yes`.
  if (unit.startsWith('user@')) return undefined;
  return systemctl('show', '--property=Delegate', '--value', unit) === 'yes' ? unit : undefined;
}

/**
 * Starts a delegated scope for the tasks of `unit`, unless it is active. Returns the scope's name, which is also its
 * cgroup's.
 */
export function openScope(mountPoint: string, unit: string): string {
  const scope = `${unit.replace(/\.service$/, '').replace('@', '-')}-tasks.scope`;
  const directory = path.join(mountPoint, scope);
  if (systemctl('show', '--property=ActiveState', '--value', scope) !== 'active') startScope(directory, unit);
  // Move the scope's processes to a child, since a cgroup that has processes cannot enable controllers for its children.
  fs.mkdirSync(path.join(directory, IDLE), { recursive: true });
  for (const pid of membersOf(directory)) writeControl(path.join(directory, IDLE), 'cgroup.procs', pid);
  return scope;
}

export function isTasksScope(directory: string): boolean {
  return directory.endsWith('-tasks.scope');
}

/** Sets a property through systemd, which owns the scope's control files and would overwrite them at its next reload. */
export async function setScopeProperty(directory: string, assignment: string): Promise<void> {
  await runTool('systemctl', ['set-property', '--runtime', path.basename(directory), assignment], {
    timeoutMs: LIMIT_MS,
  });
}

function startScope(directory: string, unit: string): void {
  const scope = path.basename(directory);
  const args = [
    '--scope',
    '--quiet',
    '--collect',
    `--unit=${scope}`,
    `--description=Tasks of ${unit}`,
    // In the root slice, no parent slice caps the scope's memory protection.
    '--slice=-.slice',
    // `Before` makes systemd stop the agent before the scope at a shutdown.
    ...['Delegate=yes', 'TasksMax=infinity', `Before=${unit}`].map((one) => `--property=${one}`),
    'sleep',
    'infinity',
  ];
  const env = { PATH: process.env['PATH'] };
  spawn('systemd-run', args, { detached: true, stdio: 'ignore', cwd: '/', env })
    .on('error', () => {})
    .unref();
  for (let waitedMs = 0; membersOf(directory).length === 0; waitedMs += POLL_MS) {
    if (waitedMs > LIMIT_MS) throw new Error(`systemd-run did not create ${scope} within ${LIMIT_MS} ms`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
  }
}

function membersOf(cgroup: string): string[] {
  return readControl(cgroup, 'cgroup.procs')?.split('\n').filter(Boolean) ?? [];
}

function systemctl(...args: string[]): string {
  return runToolSync('systemctl', args, { timeoutMs: LIMIT_MS }).trim();
}
