/** Checks binds whose source is on the agent: absolute paths, and Docker's own files. */
import { isCommonHostPath } from '../../../../../base/primitives/index.js';
import type { ComposeFrame } from '../frame.js';
import type { MountUse } from './use.js';

const ENGINE_SOCKET = /(?:^|\/)(?:docker|podman|containerd)\.sock$|^\/var\/lib\/docker(?:\/|$)/;

export function isEnginePath(source: string): boolean {
  return ENGINE_SOCKET.test(source);
}

/** Reports an error and returns true if the source is Docker's socket or data directory. */
export function refuseEngineBind(
  frame: ComposeFrame,
  { at, mount, owner }: MountUse,
  written: string,
): boolean {
  if (!isEnginePath(mount.source!)) return false;
  frame.error(
    at,
    `${written} is Docker's, and agents run containers without Docker. If ${owner.key} works without it, remove this mount. Otherwise remove the service: the cluster routes by host name (\`lb\` in docs/guides/find-services.md), and has health checks, logs, metrics and a web UI`,
  );
  return true;
}

export function describeAgentPath(
  frame: ComposeFrame,
  { at, readOnly, mount }: MountUse,
  written: string,
): void {
  if (isCommonHostPath(written)) return;
  const flag = readOnly ? '--read-only-path' : '--path';
  const creation =
    mount.bind?.create_host_path === false
      ? '. Under containers.hostPaths, a missing directory is created despite create_host_path'
      : '';
  frame.warn(
    at,
    `${written} is a path on the agent's host, where \`tepui config allow ${flag}\` must have allowed it${creation}`,
  );
}
