/** Decides what a bind becomes: a path on the agent, local files that are copied with the spec, or a volume. */
import { posix } from 'node:path';
import type { ComposeFrame } from '../frame.js';
import { OVERRIDES, overridesIn } from '../overrides.js';
import { describeAgentPath, refuseEngineBind } from './agent-paths.js';
import {
  chosenKind,
  contentOf,
  isDeployedAsCopy,
  writtenSource,
  type DataBinds,
  type DataRoot,
} from './data-binds.js';
import { allowsVolumes, type ProjectVolumes } from './project-volumes.js';
import type { MountUse } from './use.js';

export type Bind =
  | { readonly kind: 'agent' }
  | { readonly kind: 'local'; readonly readOnly: boolean }
  | { readonly kind: 'volume'; readonly root: DataRoot; readonly subpath: string };

const CHOOSE_DATA = 'give the bind `x-tepui: {kind: data}` in the long syntax';

/** Checks a mount's `x-tepui`, which must be `{kind: data}` or `{kind: config}` on a bind with a relative path. */
export function checkChoice(frame: ComposeFrame, use: MountUse): void {
  const { mount, at } = use;
  if (mount[OVERRIDES] === undefined) return;
  const kind = chosenKind(use);
  if (mount.type !== 'bind' || writtenSource(frame, use).startsWith('/'))
    frame.error([...at, OVERRIDES], 'is only for a bind with a relative path. Remove it');
  else if (Object.keys(overridesIn(mount)).length > 1 || (kind !== 'data' && kind !== 'config'))
    frame.error([...at, OVERRIDES], 'must be {kind: data} or {kind: config}');
}

/** Decides what one bind becomes. Returns undefined after reporting an error. Throws if the local path cannot be read. */
export function checkBind(
  frame: ComposeFrame,
  projectVolumes: ProjectVolumes,
  use: MountUse,
  data: DataBinds,
): Bind | undefined {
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
  const content = contentOf(frame.loaded.files, source);
  const root = data.rootOf(use);
  if (content === 'missing' && (posix.extname(source) !== '' || mount.bind?.create_host_path !== true))
    return refuse(
      `${written} does not exist. Create it, or correct the path. If it is for data, use a named volume`,
    );
  const subject = `${use.owner.name}: ${written} at ${target}`;
  if (root !== undefined) {
    const name = projectVolumes.nameOf(root.key);
    const stale = data.staleView(use);
    if (stale !== undefined)
      frame.warn(
        at,
        `${written} has the volume ${name}, which ${stale.outer.owner.key} does not see through its bind of ${writtenSource(frame, stale.outer)}. To share it, bind ${written} at ${stale.target} there too`,
      );
    if (root.content === 'missing' && root.source === source && !data.exists(root))
      frame.warn(
        at,
        `${written} does not exist, so the volume ${name} takes its place, which is empty at first. To say so, write \`${root.key}:${target}\` here, and \`${root.key}: {}\` under the file's \`volumes\``,
      );
    const { instances } = use.owner;
    const replicas = typeof instances === 'number' && instances > 1 ? ', whose agent runs all replicas' : '';
    frame.notes.push(
      root.followsEdits
        ? `${subject} follows your edits, and is kept in the volume ${name}${replicas}. If no container writes there, add :ro, so that its services can move between hosts`
        : `${subject} is data, and is kept in the volume ${name}${replicas}`,
    );
    if (use.owner.service.build?.context === source && chosenKind(use) === undefined)
      frame.notes.push(
        `${subject} is also the build's context, so the volume hides the code of later builds. To deploy your edits, remove the bind or give it \`x-tepui: {kind: config}\``,
      );
    const top = root.content === 'file' ? posix.dirname(source) : root.source;
    return { kind: 'volume', root, subpath: posix.relative(top, source) };
  }
  const hasFiles = content !== 'empty' && content !== 'missing';
  if (!hasFiles)
    frame.warn(
      at,
      `${written} ${content === 'empty' ? `is empty, and so is ${target}` : `does not exist, so ${target} is an empty directory`} in the container. Add its files, or remove the bind`,
    );
  // Do not copy files of the home directory, such as ~/.ssh or ~/.aws, into a spec.
  if (written.startsWith('~') && hasFiles)
    return refuse(
      `${written} is in your home directory, whose files are not copied into a spec. Pass credentials under \`secrets\`, copy other files beside the Compose file, or write an agent's absolute path. If it is data, ${CHOOSE_DATA}`,
    );
  const above = chosenKind(use) === 'config' ? undefined : data.dataAbove(use);
  if (above !== undefined && above.source !== frame.loaded.directory)
    frame.warn(
      at,
      `${written} is a copy of your local file, and not the one in the volume of ${above.written}. To share that one, ${CHOOSE_DATA}`,
    );
  const isWritable = !readOnly && chosenKind(use) !== 'config';
  const staysCopy = isWritable && (data.staysCopy(use) || isDeployedAsCopy(frame, use));
  if (staysCopy) {
    const text = `is deployed as a copy of your files, and stays one, so what a container writes there is lost when it is replaced. If it is data, copy the container's new files into ${written}, and write \`{type: bind, source: ${written}, target: ${target}, x-tepui: {kind: data}}\`. Otherwise write that with \`kind: config\``;
    // Most such binds only lack their `:ro`, so they get a note, which does not fail --strict.
    if (data.followsEdits(use) || !allowsVolumes(use.owner)) frame.notes.push(`${subject} ${text}`);
    else frame.warn(at, `${written} ${text}`);
  }
  const refusesWrites = isWritable && !staysCopy && !allowsVolumes(use.owner);
  frame.notes.push(
    refusesWrites
      ? `${subject} is read-only, since this service can have no volume to keep what it writes. If that may be lost, give the bind \`x-tepui: {kind: config}\``
      : `${subject} is configuration, and follows your edits`,
  );
  return { kind: 'local', readOnly: refusesWrites };
}
