/** Decides what a bind is: a path of the agent, files that travel, or a directory for data. */
import { posix } from 'node:path';
import { index } from '../../../../base/index.js';
import type { Frame } from '../frame.js';
import { asLabel } from '../names.js';
import { describeAgentPath, refuseEngineBind } from './agent-paths.js';
import { looksLikeData } from './data-paths.js';
import type { Keepers } from './keepers.js';
import type { Use } from './mounts.js';

export type Bind = { readonly kind: 'agent' | 'local' } | { readonly kind: 'volume'; readonly key: string };

/** What keeps an empty directory in Git. */
const PLACEHOLDERS: ReadonlySet<string> = new Set(['.gitkeep', '.keep', '.gitignore']);

function writtenSource({ loaded }: Frame, { at, mount }: Use): string {
  return loaded.writtenPath([...at, 'source']) ?? mount.source!;
}

/** What the binds of the whole project do with each source. */
interface BindSources {
  readonly writable: ReadonlySet<string>;
  /** The binds that do not name a path of the agent. */
  readonly local: ReadonlyMap<string, ReadonlySet<Use>>;
}

export function bindSources(frame: Frame, binds: readonly Use[]): BindSources {
  const local = new Map<string, Set<Use>>();
  for (const use of binds)
    if (!writtenSource(frame, use).startsWith('/')) index(local, use.mount.source!, use);
  return { local, writable: new Set(binds.flatMap((use) => (use.readOnly ? [] : use.mount.source!))) };
}

/** Another service's bind of a directory above this one. */
function outerBind({ local }: BindSources, { mount, owner }: Use): Use | undefined {
  for (const slash of mount.source!.matchAll(/\//g))
    for (const other of local.get(mount.source!.slice(0, slash.index)) ?? [])
      if (other.owner !== owner) return other;
  return undefined;
}

/** Undefined after an error. Throws if the local path cannot be read. */
export function judgeBind(frame: Frame, keepers: Keepers, use: Use, all: BindSources): Bind | undefined {
  const { at, mount, target, readOnly } = use;
  const [source, written] = [mount.source!, writtenSource(frame, use)];
  const refuse = (text: string): undefined => {
    frame.error(at, text);
  };
  if (refuseEngineBind(frame, use, written)) return undefined;
  if (/shared|slave/.test(mount.bind?.propagation ?? ''))
    frame.warn(at, 'its `propagation` is ignored, so later mounts below this path are not passed on');
  if (written.startsWith('/')) {
    describeAgentPath(frame, use, written);
    return { kind: 'agent' };
  }
  const { files } = frame.loaded;
  const kind = files.stat(source)?.kind;
  const key = asLabel(written.replaceAll(/^(?:~|\.\.?)(?:\/\.\.)*\/?/g, '') || posix.basename(source));
  const line = `write \`${key}:${target}\` here, and \`${key}: {}\` under the file's \`volumes\``;
  const isWritten = all.writable.has(source);
  const isEmpty = kind === 'directory' && files.list(source).every((name) => PLACEHOLDERS.has(name));
  if (
    kind === undefined &&
    (!isWritten || posix.extname(source) !== '' || mount.bind?.create_host_path !== true)
  )
    return refuse(`${written} does not exist. Create it, or correct the path. If it is for data, ${line}`);
  if ((kind === undefined || isEmpty) && isWritten) {
    const outer = outerBind(all, use);
    if (outer !== undefined)
      return refuse(
        `${written} is for data, but ${outer.owner.key} would not see it through its bind of ${writtenSource(frame, outer)}. To share it, ${line}, and mount that in both`,
      );
    frame.warn(
      at,
      `${written} ${isEmpty ? 'is empty' : 'does not exist'}, so the volume ${keepers.nameOf(key)} takes its place, which is empty at first. To say so, ${line}`,
    );
    return { kind: 'volume', key };
  }
  if (isEmpty)
    frame.warn(
      at,
      `${written} is empty, and so is ${target} in the container. Add its files, or remove the bind`,
    );
  if (!readOnly && (kind === 'file' || kind === 'directory') && looksLikeData(source, target, kind)) {
    const keep =
      kind === 'file'
        ? 'Keep it in a directory that is a named volume'
        : `To keep it, ${line}; \`tepui volumes import ${keepers.nameOf(key)}\` brings the present files`;
    return refuse(
      `${written} looks like data, which each new instance would lose. ${keep}. If it is only read, add :ro`,
    );
  }
  // Such as ~/.ssh or ~/.aws.
  if (written.startsWith('~'))
    return refuse(
      `${written} is in your home directory, whose files are not copied into a spec. Pass credentials under \`secrets\`, copy other files beside the Compose file, or write an agent's absolute path`,
    );
  if (!readOnly)
    frame.warn(
      at,
      `each instance gets its own copy of ${written}, and what it writes there is lost when it is replaced. Add :ro, or use a named volume for data`,
    );
  return { kind: 'local' };
}
