/** Binds whose source is on the agent: absolute paths, and Docker's own files. */
import type { Frame } from '../frame.js';
import type { Use } from './mounts.js';

const ENGINE_SOCKET = /(?:^|\/)(?:docker|podman|containerd)\.sock$|^\/var\/lib\/docker(?:\/|$)/;

/** Reports an error and returns true if the source is Docker's socket or data directory. */
export function refuseEngineBind(frame: Frame, { at, mount }: Use, written: string): boolean {
  if (!ENGINE_SOCKET.test(mount.source!)) return false;
  frame.error(
    at,
    `${written} is Docker's, and agents run containers without Docker. Remove this service: the cluster has its own balancer (\`ports\`), logs and web UI`,
  );
  return true;
}

export function describeAgentPath(frame: Frame, { at, readOnly }: Use, written: string): void {
  const keys = readOnly ? 'containers.readOnlyHostPaths' : 'containers.hostPaths';
  const advice = readOnly
    ? ''
    : '. Its files stay there if the service moves: for data, use a named volume, or add a placement constraint';
  frame.warn(
    at,
    `${written} is a path on whichever agent runs the service. It must exist there, and be under ${keys} in the agent's configuration${advice}`,
  );
}
