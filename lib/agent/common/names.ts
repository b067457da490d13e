import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { RunRef, TaskRef } from './types.js';

const PLAIN = /^[A-Za-z0-9_-]$/;
/** The most bytes in a name from `fileName`. File systems allow 255, and the rest is reserved for suffixes. */
const LONGEST = 180;

/**
 * Turns an id into a file name: letters, digits, `_`, `-` and inner dots stay, and other bytes become `%XX`. Different
 * ids get different names. A name is never empty, `.`, `..` or hidden, and has no separator. A name that is too long
 * keeps its beginning and gets the digest of the whole id.
 */
export function fileName(id: string): string {
  let name = '';
  for (const character of id) {
    name += PLAIN.test(character) || (character === '.' && name !== '') ? character : percent(character);
  }
  if (name === '') return '%';
  if (name.length <= LONGEST) return name;
  return `${name.slice(0, LONGEST - 34)}%~${createHash('sha256').update(id).digest('hex').slice(0, 32)}`;
}

function percent(character: string): string {
  let text = '';
  for (const byte of Buffer.from(character, 'utf8')) {
    text += `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return text;
}

/** The paths in an agent's data directory, which one agent process owns at a time (see `lock.ts`). */
export interface AgentDirectory {
  readonly root: string;
  readonly meta: string;
  readonly checkpoint: string;
  readonly agentLock: string;
  readonly supervisorLock: string;
  readonly supervisorJournal: string;
  readonly supervisorSocket: string;
  readonly supervisorOutput: string;
  readonly supervisorPipes: string;
  readonly httpAddress: string;
  readonly catalogue: string;
  readonly networkPlan: string;
  /** The file that marks a removed agent. While it exists, the agent does not register. */
  readonly removalMark: string;
  readonly wireguardKey: string;
  readonly fetcherCache: string;
  readonly outputStaging: string;
  readonly views: string;
  readonly tasks: string;
}

export function agentDirectory(root: string): AgentDirectory {
  const meta = path.join(root, 'meta');
  return {
    root,
    meta,
    checkpoint: path.join(meta, 'agent.log'),
    agentLock: path.join(meta, 'agent.lock'),
    supervisorLock: path.join(meta, 'supervisor.lock'),
    supervisorJournal: path.join(meta, 'supervisor.log'),
    supervisorSocket: path.join(meta, 'supervisor.sock'),
    supervisorOutput: path.join(meta, 'supervisor.out'),
    supervisorPipes: path.join(meta, 'supervisor.pipes'),
    httpAddress: path.join(meta, 'http-address'),
    catalogue: path.join(meta, 'catalogue'),
    networkPlan: path.join(meta, 'network.json'),
    removalMark: path.join(meta, 'removed'),
    wireguardKey: path.join(meta, 'wireguard.key'),
    fetcherCache: path.join(meta, 'fetcher-cache'),
    outputStaging: path.join(meta, 'outputs'),
    views: path.join(meta, 'views'),
    tasks: path.join(root, 'tasks'),
  };
}

export function sandboxOf(directory: AgentDirectory, ref: TaskRef): string {
  return path.join(directory.tasks, fileName(ref.frameworkId), fileName(ref.taskId));
}

/** Returns an executor run's sandbox. It cannot collide with a task's, since `fileName` escapes `@`. */
export function executorSandboxOf(directory: AgentDirectory, run: RunRef): string {
  return path.join(directory.tasks, fileName(run.frameworkId), `${fileName(run.executorId)}@${run.revision}`);
}

/** Lists the sandboxes on disk, of both running and ended tasks. */
export function listSandboxes({ tasks }: AgentDirectory): string[] {
  return directoriesIn(tasks).flatMap(directoriesIn);
}

export function directoriesIn(directory: string): string[] {
  if (!fs.existsSync(directory)) return [];
  return fs
    .readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => path.join(directory, entry.name));
}

/** Resolves links, and omits missing directories. Use it only for the agent's own directories, whose paths no task can change. */
export function realPaths(directories: readonly string[]): string[] {
  return directories.filter((one) => fs.existsSync(one)).map((one) => fs.realpathSync(one));
}

/** Returns whether two paths in a sandbox are the same after normalisation. Links are not followed. */
export function isSamePath(one: string, other: string): boolean {
  return path.relative(`/${one}`, `/${other}`) === '';
}

/** Where a container sees its sandbox. */
export const SANDBOX = '/mnt/mesos/sandbox';

/** The file in the sandbox of a scheduler's task that $TEPUI_RESULT names. */
export const RESULT_FILE = '.tepui-result';

/** The directory in the sandbox of a team's task to which $TMPDIR leads. */
export const TASK_TMP = '.tepui-tmp';

/** The home directory of teams' users, and on most hosts of `nobody`. */
export const NO_HOME = '/nonexistent';
