/** Decides whether the source of a bind is local or on the agent. `${PWD}/site.conf` is as local as `./site.conf`. */
import { posix } from 'node:path';
import { isPathWithin } from '../../../../../base/primitives/index.js';
import type { KeyPath } from '../../../../../base/documents/index.js';
import type { ComposeFrame } from '../frame.js';
import { OVERRIDES } from '../overrides.js';
import { boundDirectory } from './driver-options.js';
import type { MountUse } from './use.js';

export function withBindSource(frame: ComposeFrame, use: MountUse): MountUse {
  const { mount, at, readOnly } = use;
  if (mount.type === 'bind') return fromWorkingDirectory(frame, use, [...at, 'source']);
  const bound = boundDirectory(frame, mount);
  if (bound === undefined) return use;
  const key = ['volumes', mount.source!, 'driver_opts', 'device'];
  const written = mount.volume?.subpath ? `${bound.device}/${mount.volume.subpath}` : bound.device;
  const source = posix.resolve(frame.loaded.directoryAt(key), written);
  const bind: MountUse = {
    ...use,
    mount: { ...mount, type: 'bind', source },
    written,
    readOnly: readOnly || bound.readOnly,
  };
  return fromWorkingDirectory(frame, bind, key);
}

function fromWorkingDirectory(frame: ComposeFrame, use: MountUse, key: KeyPath): MountUse {
  const { loaded, answers } = frame;
  const { mount, owner, target } = use;
  if (!loaded.startsWithPwd(key) || answers.pwdIsOnAgent === true) return use;
  const source = posix.resolve(mount.source!);
  const relative = posix.relative(loaded.directoryAt(key), source);
  const written = /^\.\.(?:\/|$)/.test(relative) ? relative : `./${relative}`;
  if (mount[OVERRIDES] !== undefined || !isDeployedOnAgent(frame, use))
    return { ...use, mount: { ...mount, source }, written };
  frame.notes.push(
    `${owner.name}: ${source} at ${target} is deployed as a path on the agent, and stays one. To use your local files, write ${written}`,
  );
  return use;
}

/**
 * Returns whether a `${PWD}` bind is already deployed as a path on the agent, as in earlier releases, so that its data
 * is there. A new mount counts too if it lies within a deployed writable path on the agent.
 */
function isDeployedOnAgent(
  { answers: { deployed } }: ComposeFrame,
  { owner, target, mount }: MountUse,
): boolean {
  const own = deployed?.get(owner.name)?.mounts.find(({ path }) => path === target);
  if (own !== undefined) return own.source.startsWith('/');
  return [...(deployed?.values() ?? [])].some(({ mounts }) =>
    mounts.some(
      ({ source, readOnly }) => !readOnly && source.startsWith('/') && isPathWithin(source, mount.source!),
    ),
  );
}
