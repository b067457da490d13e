// Translates the edits of the Container Device Interface (CDI) into parts of an OCI runtime's `config.json`.
import { toolPath } from '../../../base/tools/index.js';
import type { BindMount, ProcessUser } from '../../tasks/supervisor/port.js';
import { deviceOf, type OciDevice } from '../runtime/devices.js';
import type { CdiEdits } from './specs.js';

/**
 * Adds the CDI hooks to the container's own. Each hook gets an environment, because runc would otherwise run it as root
 * with the container's variables, such as LD_PRELOAD.
 */
export function withCdiHooks(own: Readonly<Record<string, readonly object[]>>, { hooks }: CdiEdits): object {
  const all = { ...own };
  for (const { hookName, path, args, env, timeout } of hooks) {
    const hook = {
      path,
      args: args.length > 0 ? args : [path],
      env: env.length > 0 ? env : [`PATH=${toolPath()}`],
      timeout,
    };
    all[hookName] = [...(all[hookName] ?? []), hook];
  }
  return all;
}

/** Returns the CDI mounts, parents first, except those at a path where the container has its own mount. */
export function cdiMounts({ mounts }: CdiEdits, binds: readonly BindMount[]): object[] {
  return mounts
    .filter(({ containerPath }) => !binds.some(({ target }) => target === containerPath))
    .sort((a, b) => a.containerPath.length - b.containerPath.length)
    .map(({ hostPath, containerPath, type, options }) => ({
      source: hostPath,
      destination: containerPath,
      type,
      options,
    }));
}

/** Adds the CDI devices. As in Docker, a device file belongs to the container's user unless the spec names an owner. */
export function withCdiDevices(
  own: readonly OciDevice[],
  { deviceNodes }: CdiEdits,
  user: ProcessUser,
): OciDevice[] {
  const added = deviceNodes.map(
    ({ path, hostPath = path, permissions, fileMode, uid = user.uid, gid = user.gid }) => {
      const [device] = deviceOf(hostPath);
      if (device === undefined)
        throw new Error(`${hostPath} is no device file; correct the CDI spec that names it`);
      const access = permissions === 'none' ? '' : permissions || 'rwm';
      return { ...device, path, fileMode: (fileMode ?? device.fileMode) & 0o777, uid, gid, access };
    },
  );
  return [...new Map([...own, ...added].map((device) => [device.path, device])).values()];
}
