/** Reads a local file or directory into the entries of a bundle. */
import { posix } from 'node:path';
import { ARCHIVE_LIMITS, TepuiError, type ArchiveLimits } from '../../../../../base/primitives/index.js';
import { NO_FILES, type ProjectFiles } from '../../load/files.js';
import type { ArchiveEntry } from '../../../../spec/archive/index.js';

export const TOO_LARGE_REMEDY =
  'Put the files into the image, or give the bind `x-tepui: {kind: data}` in the long syntax to copy them into a volume once';

function refuse(text: string): never {
  throw new TepuiError('BAD_SPEC', text);
}

export class ProjectTreeReader {
  readonly entries: ArchiveEntry[] = [];
  /** The local paths of the regular files in `entries`. */
  readonly sources: string[] = [];
  private readonly files: ProjectFiles;
  /** The limits for all files of one service together, before compression. */
  private readonly limits: ArchiveLimits;
  private bytes = 0;

  constructor(files: ProjectFiles) {
    this.files = files;
    // Without local files, the parser is a master. It cannot upload an archive, so the files must fit in the spec.
    this.limits = ARCHIVE_LIMITS[files === NO_FILES ? 'bundle' : 'upload'];
  }

  /** Adds `root` and all below it under `name`, without the `hidden` paths that other mounts cover. Throws BAD_SPEC. */
  read(root: string, name: string, hidden: ReadonlySet<string>, mode?: number): void {
    const visit = (relative: string): void => {
      const [source, path] = [posix.join(root, relative), posix.join(name, relative)];
      const linkpath = relative === '' ? undefined : this.files.linkTarget(source);
      if (linkpath !== undefined) {
        checkLink(source, relative, linkpath);
        return this.add({ path, type: 'SymbolicLink', linkpath });
      }
      const facts = this.files.stat(source) ?? refuse(`${source} does not exist`);
      if (facts.kind === 'other')
        refuse(`${source} is a socket, a pipe or a device, which cannot be copied. Remove it, or bind less`);
      if (facts.kind === 'file') {
        // As in Git, only the executable bit counts. The other bits differ between checkouts.
        const own = (facts.mode & 0o100) === 0 ? 0o644 : 0o755;
        const content = this.files.read(source, this.limits.bytes - this.bytes);
        this.sources.push(source);
        return this.add({ path, type: 'File', mode: mode ?? own, content });
      }
      this.add({ path, type: 'Directory' });
      for (const child of this.files.list(source))
        if (child !== '.git' && !hidden.has(posix.join(relative, child))) visit(posix.join(relative, child));
    };
    visit('');
  }

  fitsInSpec(): boolean {
    const { entries, bytes } = ARCHIVE_LIMITS.bundle;
    return this.entries.length <= entries && this.bytes <= bytes;
  }

  add(entry: ArchiveEntry): void {
    this.bytes += entry.type === 'File' ? entry.content.length : 0;
    if (this.entries.push(entry) > this.limits.entries)
      refuse(`the service's local files are more than ${this.limits.entries}. ${TOO_LARGE_REMEDY}`);
    if (this.bytes > this.limits.bytes)
      refuse(
        `the service's local files have more than ${this.limits.bytes / 2 ** 20} MiB. ${TOO_LARGE_REMEDY}`,
      );
  }
}

/** Refuses a symbolic link that agents would not unpack. Its target must stay inside, with any `..` at the start. */
function checkLink(source: string, relative: string, target: string): void {
  const steps = target.split('/').filter((step) => step !== '' && step !== '.');
  const climbs = steps.lastIndexOf('..') + 1;
  const isPlain = steps.slice(0, climbs).every((step) => step === '..');
  if (target.startsWith('/') || !isPlain || climbs >= relative.split('/').length)
    refuse(
      `${source} is a link to ${JSON.stringify(target)}, which may lead out of the directory. Replace it with a copy, or bind its target at that place`,
    );
}
