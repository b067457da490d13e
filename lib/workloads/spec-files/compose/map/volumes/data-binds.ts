/** Finds the relative binds that a container may write to, and the volume that each becomes. All others are copied. */
import { posix } from 'node:path';
import { TepuiError, index } from '../../../../../base/primitives/index.js';
import { BUNDLE_DIRECTORY } from '../../../../spec/index.js';
import type { ProjectFiles } from '../../load/index.js';
import type { ComposeFrame } from '../frame.js';
import { asLabel } from '../names.js';
import { overrideValue, overridesIn } from '../overrides.js';
import { looksLikeData } from './data-paths.js';
import { allowsVolumes, type ProjectVolumes } from './project-volumes.js';
import type { MountUse } from './use.js';

/** A local directory or file that has a volume of its own. */
export interface DataRoot {
  readonly source: string;
  readonly written: string;
  readonly key: string;
  readonly content: 'missing' | 'empty' | 'directory' | 'file';
  /** Whether `apply` copies local edits into the volume. It does if all writable binds look like configuration. */
  readonly followsEdits: boolean;
}

/** The files that only keep an empty directory in Git. A directory with nothing else counts as empty. */
const PLACEHOLDERS: ReadonlySet<string> = new Set(['.gitkeep', '.keep', '.gitignore']);
const CONFIGURATION_TARGET = /\/etc(?:\/|$)|^\/docker-entrypoint/;

export function writtenSource({ loaded }: ComposeFrame, { at, mount, written }: MountUse): string {
  return written ?? loaded.writtenPath([...at, 'source']) ?? mount.source!;
}

/** Returns the bind's `x-tepui.kind`, if the user has set it. `checkChoice` validates the value. */
export function chosenKind({ mount }: MountUse): unknown {
  return overrideValue(overridesIn(mount), 'service', 'kind');
}

export class DataBinds {
  private readonly frame: ComposeFrame;
  private readonly projectVolumes: ProjectVolumes;
  private readonly usesBySource: Map<string, Set<MountUse>> = new Map();
  private readonly candidates: Map<string, DataRoot> = new Map();
  private readonly dataSources: Set<string> = new Set();

  /** `uses` are the mounts of all services, without those of `volumes_from`. */
  constructor(frame: ComposeFrame, projectVolumes: ProjectVolumes, uses: readonly MountUse[]) {
    this.frame = frame;
    this.projectVolumes = projectVolumes;
    const takenNames = new Set<string>();
    for (const use of uses) {
      const { type, source } = use.mount;
      if (type === 'volume' && source !== undefined) takenNames.add(projectVolumes.nameOfNamed(source));
      if (type === 'bind' && !writtenSource(frame, use).startsWith('/') && chosenKind(use) !== 'config')
        index(this.usesBySource, source!, use);
    }
    for (const [source, [first]] of this.usesBySource)
      frame.attempt(first!.at, () => this.classify(source, writtenSource(frame, first!), takenNames));
  }

  /**
   * Returns the local directory or file whose volume serves the bind, or undefined if the bind's files are copied. It
   * is the outermost data directory around the source, so that services share files as under Docker.
   */
  rootOf(use: MountUse): DataRoot | undefined {
    const source = use.mount.source!;
    const own = this.candidates.get(source);
    if (own === undefined || chosenKind(use) === 'config') return undefined;
    const isData = this.dataSources.has(source);
    if (!isData && own.content === 'file') return undefined;
    if ((!isData || own.followsEdits) && !allowsVolumes(use.owner)) return undefined;
    let root: DataRoot | undefined;
    for (const path of [source, ...parentsOf(source)]) {
      if (this.dataSources.has(path)) root = this.candidates.get(path);
      // Stop at an existing volume, which already has the data. Also stop at a link, since a copy of the directory
      // above it would lack the link's target.
      if ((root !== undefined && this.exists(root)) || isLink(this.frame.loaded.files, path)) break;
    }
    return root;
  }

  /**
   * Returns whether a bind that would count as data stays a copy of local files because it is deployed as one. A volume
   * would no longer receive the local edits.
   */
  staysCopy(use: MountUse): boolean {
    const candidate = this.candidates.get(use.mount.source!);
    if (candidate === undefined || !hasFiles(candidate.content) || chosenKind(use) !== undefined)
      return false;
    if (looksLikeData(candidate.source, use.target, candidate.content)) return false;
    const uses = this.exists(candidate) ? [use] : [...this.usesBySource.get(candidate.source)!];
    return uses.some((one) => isDeployedAsCopy(this.frame, one)) && this.holdsData(candidate, use);
  }

  /** Returns the nearest data directory that contains the bind's source, if there is one. */
  dataAbove({ mount }: MountUse): DataRoot | undefined {
    return this.candidates.get(parentsOf(mount.source!).find((path) => this.dataSources.has(path)) ?? '');
  }

  /**
   * Finds a bind of a parent directory that does not share the volume of `use`, and so shows stale files for that
   * subdirectory. Returns that outer bind, and the subdirectory's path in its container.
   */
  staleView(use: MountUse): { readonly outer: MountUse; readonly target: string } | undefined {
    const source = use.mount.source!;
    const same = [...this.usesBySource.get(source)!];
    return parentsOf(source)
      .flatMap((parent) => [...(this.usesBySource.get(parent) ?? [])])
      .filter((outer) => this.rootOf(outer) !== this.rootOf(use))
      .map((outer) => ({
        outer,
        target: posix.join(outer.target, posix.relative(outer.mount.source!, source)),
      }))
      .find(({ outer, target }) => !same.some((one) => one.owner === outer.owner && one.target === target));
  }

  /** Returns the other services' binds of the directories above this bind's source. */
  private outerBinds({ mount, owner }: MountUse): MountUse[] {
    return parentsOf(mount.source!)
      .flatMap((parent) => [...(this.usesBySource.get(parent) ?? [])])
      .filter((other) => other.owner !== owner);
  }

  private classify(source: string, written: string, takenNames: Set<string>): void {
    const content = contentOf(this.frame.loaded.files, source);
    if (content === undefined) return;
    let key = asLabel(written.replaceAll(/^(?:~|\.\.?)(?:\/\.\.)*\/?/g, '') || posix.basename(source));
    // If the name is taken, use the path from the project directory. Each included file may have its own ./data.
    const fromProject = posix.relative(this.frame.loaded.directory, source).replaceAll('../', 'up/');
    if (takenNames.has(this.projectVolumes.nameOf(key))) key = asLabel(`${fromProject}-bind`);
    const uses = [...this.usesBySource.get(source)!];
    const followsEdits = uses.every(
      (use) => chosenKind(use) === undefined && (use.readOnly || this.looksLikeConfiguration(content, use)),
    );
    const candidate = { source, written, key, content, followsEdits };
    this.candidates.set(source, candidate);
    const writers = uses.filter((use) => this.holdsData(candidate, use) && !this.staysCopy(use));
    if (writers.length === 0) return;
    takenNames.add(this.projectVolumes.nameOf(key));
    this.dataSources.add(source);
    // Other services' binds of the parent directories become data too. The exception is a bind that follows local
    // edits, whose parent directories must go on following edits.
    if (followsEdits) return;
    for (const outer of writers.flatMap((use) => this.outerBinds(use)))
      if (!writtenSource(this.frame, outer).startsWith('~')) this.dataSources.add(outer.mount.source!);
  }

  private holdsData(candidate: DataRoot, use: MountUse): boolean {
    const { source, written, content } = candidate;
    if (chosenKind(use) === 'data') return true;
    if (use.readOnly) return false;
    if (content === 'missing' || content === 'empty' || this.exists(candidate)) return true;
    if (written.startsWith('~')) return false;
    if (looksLikeData(source, use.target, content)) return true;
    return allowsVolumes(use.owner);
  }

  private looksLikeConfiguration(content: DataRoot['content'], use: MountUse): boolean {
    const source = use.mount.source!;
    if (!hasFiles(content) || looksLikeData(source, use.target, content)) return false;
    if (content === 'file') return true;
    const isRead = [...this.usesBySource.get(source)!].some(({ readOnly }) => readOnly);
    if (isRead && use.owner.kind === 'job') return false;
    return CONFIGURATION_TARGET.test(use.target) && !hasState(this.frame.loaded.files, source);
  }

  followsEdits({ mount }: MountUse): boolean {
    return this.candidates.get(mount.source!)?.followsEdits === true;
  }

  exists({ key }: DataRoot): boolean {
    return this.frame.answers.existingVolumes?.has(this.projectVolumes.nameOf(key)) === true;
  }
}

function hasFiles(content: DataRoot['content']): content is 'file' | 'directory' {
  return content === 'file' || content === 'directory';
}

export function isDeployedAsCopy({ answers }: ComposeFrame, { owner, target }: MountUse): boolean {
  const mount = answers.deployed?.get(owner.name)?.mounts.find(({ path }) => path === target);
  return mount !== undefined && !mount.readOnly && mount.source.startsWith(`${BUNDLE_DIRECTORY}/`);
}

/** Returns the ancestor directories of a path, nearest first. */
function parentsOf(path: string): string[] {
  return [...path.matchAll(/(?<=.)\//g)].map((slash) => path.slice(0, slash.index)).reverse();
}

/**
 * Runs `read`, and returns undefined if the path cannot be read. A database's directory is often closed to the user who
 * applies, and only the first apply has to read it.
 */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return undefined;
  }
}

function isLink(files: ProjectFiles, path: string): boolean {
  return unlessUnreadable(() => files.linkTarget(path)) !== undefined;
}

/** Returns what is at a local path, or undefined for a socket, a pipe or a device. */
export function contentOf(files: ProjectFiles, source: string): DataRoot['content'] | undefined {
  const kind = files.stat(source)?.kind ?? 'missing';
  if (kind !== 'directory') return kind === 'other' ? undefined : kind;
  const isEmpty = unlessUnreadable(() => files.list(source))?.every((name) => PLACEHOLDERS.has(name));
  return isEmpty === true ? 'empty' : 'directory';
}

/**
 * Returns whether a directory holds private files or a database, or cannot be read. Programs that keep state in /etc,
 * such as Certbot, GitLab and Pi-hole, leave such files there.
 */
function hasState(files: ProjectFiles, directory: string): boolean {
  const isState = (name: string): boolean => {
    const path = posix.join(directory, name);
    const facts = isLink(files, path) ? undefined : files.stat(path);
    if (facts === undefined) return false;
    if ((facts.mode & 0o077) === 0) return true;
    return facts.kind === 'directory' ? hasState(files, path) : looksLikeData(path, '', 'file');
  };
  return unlessUnreadable(() => files.list(directory).some(isState)) ?? true;
}
