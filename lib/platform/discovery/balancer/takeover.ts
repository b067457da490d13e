// Starts an HAProxy, or takes over the HAProxy that a killed `tepui lb` left. Each HAProxy's private directory has a
// file `owner.PID.START_TIME` with its settings. A successor renames that file, which only one successor can do.
import { lstat, mkdtemp, readdir, readFile, readlink, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import { Haproxy, type HaproxyOptions } from './haproxy.js';
import { processIdentity, isProcessAlive, type BalancerProcessId } from './process-identity.js';
import { parentDirectory } from './unprivileged.js';

export type HaproxySettings = Omit<HaproxyOptions, 'directory'>;

interface Found {
  readonly haproxy: Haproxy;
  readonly master: BalancerProcessId;
  readonly config: string;
  /** The `tepui lb` process that owns the HAProxy, or null if an older release started it. */
  readonly owner: BalancerProcessId | null;
}

const PREFIX = 'tepui-lb-';

/** Creates a private directory, and returns an HAProxy for it that is not started yet. */
export async function newHaproxy(settings: HaproxySettings): Promise<Haproxy> {
  const directory = await mkdtemp(path.join(parentDirectory(), PREFIX));
  const self = processIdentity(process.pid);
  if (self !== null) await writeFile(ownerFile(directory, self), await textOf(settings));
  return new Haproxy({ ...settings, directory });
}

/**
 * Takes over the HAProxy on `listen` whose `tepui lb` has exited. Returns null if no HAProxy of this user's `tepui lb`
 * listens there, and rejects with PORT_IN_USE if one does but cannot be taken over.
 */
export async function takeOver(listen: string, settings: HaproxySettings): Promise<Haproxy | null> {
  const names = (await readdir(parentDirectory()).catch(() => [])).filter((name) => name.startsWith(PREFIX));
  const inspected = names.map((name) =>
    inspect(path.join(parentDirectory(), name), listen, settings).catch(() => null),
  );
  const found = (await Promise.all(inspected)).filter((one) => one !== null);
  if (found.length === 0) return null;
  const refusal = (why: string): TepuiError =>
    new TepuiError('PORT_IN_USE', `cannot listen on ${listen}: ${why}`);
  for (const { owner } of found) {
    if (owner !== null && isProcessAlive(owner))
      throw refusal(
        `another \`tepui lb\` (pid ${owner.pid}) has it; stop that, or choose another with --listen`,
      );
  }
  const { haproxy, master, config, owner } = found[0]!;
  const pids = found.map((one) => one.master.pid).join(' ');
  const remedy = `stop it with \`kill -USR1 ${pids}\``;
  if (owner === null || found.length > 1)
    throw refusal(
      `the HAProxy (pid ${pids}) of an earlier \`tepui lb\` has it; if that has ended, ${remedy}`,
    );
  const file = ownerFile(haproxy.directory, owner);
  try {
    if ((await readFile(file, 'utf8')) !== (await textOf(settings))) {
      throw refusal(
        `the HAProxy (pid ${pids}) that a killed \`tepui lb\` left has it; to take it over, give the same --haproxy and --include as then, or else ${remedy}`,
      );
    }
    await rename(file, ownerFile(haproxy.directory, processIdentity(process.pid)!));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw refusal('another `tepui lb` has just taken it over; choose another with --listen');
  }
  haproxy.adopt(master, config);
  return haproxy;
}

async function inspect(directory: string, listen: string, settings: HaproxySettings): Promise<Found | null> {
  const stats = await lstat(directory);
  if (!stats.isDirectory() || stats.uid !== process.getuid?.() || (stats.mode & 0o007) !== 0) return null;
  const haproxy = new Haproxy({ ...settings, directory });
  const config = await readFile(haproxy.file, 'utf8');
  if (!config.includes(` bind ${listen}\n`)) return null;
  const master = await haproxy.findMaster();
  if (master === null) return null;
  const [, pid, startTime] = /^owner\.(\d+)\.(\d+)$/m.exec((await readdir(directory)).join('\n')) ?? [];
  const owner = startTime === undefined ? null : { pid: Number(pid), startTime };
  return { haproxy, master, config, owner };
}

function ownerFile(directory: string, { pid, startTime }: BalancerProcessId): string {
  return path.join(directory, `owner.${pid}.${startTime}`);
}

/** Returns the owner file's text: the settings that a reload cannot change. */
async function textOf({ program, includes }: HaproxySettings): Promise<string> {
  const network = await readlink('/proc/self/ns/net').catch(() => '');
  return JSON.stringify({ program, includes: includes.map((file) => path.resolve(file)), network });
}
