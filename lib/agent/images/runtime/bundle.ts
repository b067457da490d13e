import fs from 'node:fs';
import path from 'node:path';
import { orElse } from '../../../base/primitives/index.js';
import { runTool, swapFileSync } from '../../../base/tools/index.js';
import type { ImageHealthcheck } from '../../tasks/checks/image-check.js';
import { openToAll, removeTree } from '../../common/confined/index.js';
import { detach, type CniAttachment } from '../../network/containers/cni.js';
import { addDockerFiles, type DockerFiles } from './docker-files.js';
import type { OciProcess } from './oci-config.js';
import type { ShareMount } from './shares.js';

/**
 * A bundle is the directory of one container. All that is needed to enter or remove the container is in it, so the
 * supervisor can remove it while the agent is down.
 *
 *     network.json    written before the network is touched
 *     net             the network namespace
 *     record.json     this and the following: only with an image
 *     lower           a link to the image's `rootfs`: see `overlay.ts`
 *     upper, work     the writable layer
 *     rootfs, binds   mount points, used only in the runtime's own mount namespace
 *     start.sh        makes those mounts: see `start.ts`
 *     stdin           a named pipe, if the input stays open
 *     state, pid      the runtime's state and pid file
 */
export interface BundleRecord {
  readonly id: string;
  /** The OCI runtime's program and its global options. */
  readonly runtime: readonly [string, ...string[]];
  readonly runOptions: readonly string[];
  /** The host paths that are mounted at `binds/0`, `binds/1`, …. */
  readonly sources: readonly string[];
  /** Whether no task can replace any of `sources` with a symlink. If so, a shell script may mount them. */
  readonly hasFixedSources?: boolean;
  /** The options of each tmpfs. They are mounted in `binds`, numbered after `sources`. */
  readonly tmpfs?: readonly string[];
  /** The network shares. They are mounted in `binds`, numbered after `tmpfs`. */
  readonly shares?: readonly ShareMount[];
  readonly digest?: string | undefined;
  readonly dockerFiles?: DockerFiles;
  /** The path to which the writable layer is moved when the container ends, so that its successor can reuse it. */
  readonly keptLayer?: string | undefined;
  readonly unkeptVolumes?: readonly string[];
  readonly replacedVariables?: readonly string[];
  readonly healthcheck?: ImageHealthcheck | undefined;
  readonly process: OciProcess;
  /** The program's standard input. If absent, the program reads end-of-file at once. */
  readonly input?: 'terminal' | 'pipe' | undefined;
  /** The image's entrypoint, which goes before each command that is run in an idle container (one without a program). */
  readonly entrypoint?: readonly string[];
  readonly imageEnv: readonly string[];
  readonly hostVariables: Readonly<Record<string, string>>;
}

const DELETE_LIMIT_MS = 20_000;

/** The exit code of a container that could not be set up, as with `docker run`, and how its message begins. */
export const NOT_STARTED = 125;
export const CANNOT_START = 'Cannot start the container';

export function runtimeRunArgs(bundle: string, { runtime, runOptions, id }: BundleRecord): string[] {
  return [...runtime, 'run', ...runOptions, `--pid-file=${bundle}/pid`, id];
}

export function writeRecord(bundle: string, record: BundleRecord): void {
  write(path.join(bundle, 'record.json'), record);
}

export function readRecord(bundle: string): BundleRecord | undefined {
  return read(path.join(bundle, 'record.json')) as BundleRecord | undefined;
}

export function writeAttachment(bundle: string, attachment: CniAttachment): void {
  write(path.join(bundle, 'network.json'), attachment);
}

export function readAttachment(bundle: string): CniAttachment | undefined {
  return read(path.join(bundle, 'network.json')) as CniAttachment | undefined;
}

/**
 * Keeps the runtime's configuration and state off the disk. Both can hold secrets: the configuration has the
 * container's environment, and crun copies it into its state.
 */
export function keepInMemory(bundle: string, memory: string): void {
  const directory = path.join(memory, 'runtime');
  fs.mkdirSync(path.join(directory, 'state'), { recursive: true, mode: 0o700 });
  for (const name of ['config.json', 'state'])
    fs.symlinkSync(path.join(directory, name), path.join(bundle, name));
}

export function makeLayers(bundle: string, rootfs: string, dockerFiles?: DockerFiles): void {
  makeDirectories(bundle);
  if (!fs.existsSync(path.join(bundle, 'upper'))) makeWritableLayer(bundle, dockerFiles);
  fs.symlinkSync(rootfs, path.join(bundle, 'lower'));
}

/** Moves a predecessor's writable layer into the bundle, and deletes those for other images. Call before `makeLayers`. */
export async function takeKeptLayer(bundle: string, keptLayer: string): Promise<void> {
  if (fs.existsSync(keptLayer)) fs.renameSync(keptLayer, path.join(bundle, 'upper'));
  await removeTree(path.dirname(keptLayer));
}

function keepLayer(bundle: string): void {
  const [keptLayer, upper] = [readRecord(bundle)?.keptLayer, path.join(bundle, 'upper')];
  if (keptLayer === undefined || !fs.existsSync(upper) || fs.existsSync(keptLayer)) return;
  try {
    // The layer may have setuid files, so only root may enter its directory.
    fs.mkdirSync(path.dirname(keptLayer), { recursive: true, mode: 0o700 });
    fs.renameSync(upper, keptLayer);
  } catch (error) {
    // On a full disk the layer is deleted with its bundle. The agent and the supervisor may both remove a bundle.
    if (!['ENOSPC', 'EDQUOT', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

function makeDirectories(bundle: string): void {
  for (const name of ['work', 'rootfs', 'binds', 'state'])
    fs.mkdirSync(path.join(bundle, name), { recursive: true, mode: 0o700 });
}

function makeWritableLayer(bundle: string, dockerFiles: DockerFiles | undefined): void {
  fs.mkdirSync(path.join(bundle, 'upper'), { recursive: true, mode: 0o700 });
  // `upper` becomes the container's root directory, so every user must be able to enter it.
  openToAll(path.join(bundle, 'upper'));
  if (dockerFiles !== undefined) addDockerFiles(path.join(bundle, 'upper'), dockerFiles);
}

/** Returns the `rootfs` path of the bundle's image, or undefined if the bundle is missing or has no image. */
export function imageOfBundle(bundle: string): string | undefined {
  const link = path.join(bundle, 'lower');
  return fs.existsSync(link) ? fs.readlinkSync(link) : undefined;
}

/** Kills the container and removes its cgroups, network and files. May be repeated; after a failure the bundle stays. */
export async function removeBundle(bundle: string): Promise<void> {
  await deleteContainer(bundle);
  keepLayer(bundle);
  const attachment = readAttachment(bundle);
  if (attachment !== undefined) await detach(attachment);
  await removeTree(bundle);
}

/**
 * Prepares the bundle for a restart with the same network. Empties the writable layer unless `keepsFiles`. May be
 * repeated.
 */
export async function resetBundle(bundle: string, keepsFiles: boolean): Promise<void> {
  await deleteContainer(bundle);
  for (const name of ['pid', 'work', 'binds']) await removeTree(path.join(bundle, name));
  makeDirectories(bundle);
  if (keepsFiles) return;
  await removeTree(path.join(bundle, 'upper'));
  makeWritableLayer(bundle, readRecord(bundle)?.dockerFiles);
}

async function deleteContainer(bundle: string): Promise<void> {
  const record = readRecord(bundle);
  if (record === undefined || !fs.existsSync(path.join(bundle, 'state', record.id))) return;
  const [runtime, ...options] = record.runtime;
  await runTool(runtime, [...options, 'delete', '--force', record.id], { timeoutMs: DELETE_LIMIT_MS });
}

function write(file: string, value: object): void {
  swapFileSync(file, JSON.stringify(value));
}

/** Parses a JSON file. Returns undefined if the file is missing, or a power failure has left it empty. */
function read(file: string): unknown {
  return orElse(undefined, () => JSON.parse(fs.readFileSync(file, 'utf8')));
}
