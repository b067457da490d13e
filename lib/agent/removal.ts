// Takes an agent off its host, from outside the agent's process.
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { findTool } from '../base/tools/index.js';
import { removeTree } from './common/confined/index.js';
import { unmountCopySetsOf } from './data/copies/store/disk.js';
import { COPIES } from './data/copies/store/layout.js';
import { removeBundle } from './images/runtime/bundle.js';
import { resolverFile } from './network/dns/resolver/protocol.js';
import { killProcess } from './tasks/supervisor/signals.js';
import { BRIDGE_DEVICE } from './network/containers/networks.js';
import { LeaseFiles } from './tasks/supervisor/lease-files.js';
import { lockOwner } from './common/lock.js';
import { agentDirectory, directoriesIn } from './common/names.js';
import { removeNetworkOf } from './network/remove.js';
import { setBridgePortsOpen } from './network/firewall/forward-chain.js';
import { toolOutput } from './network/firewall/tools.js';
import { identityOf, isAlive, thisPlatform } from './common/platform/index.js';
import { closeViews } from './tasks/isolation/views/view.js';
import { SecretDirectories } from './tasks/secrets/directories.js';

const POLL_MS = 50;
const EXIT_LIMIT_MS = 60_000;

/** Ends the agent's processes and tasks, and removes its network devices, rules, mounts and id. Volumes and sandboxes stay. */
export async function removeAgentFromHost(dataDir: string): Promise<void> {
  const { meta, agentLock, supervisorLock } = agentDirectory(dataDir);
  if (!fs.existsSync(meta)) return;
  const platform = thisPlatform();
  const stop = (lock: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> =>
    stopProcess(lockOwner(lock, platform)?.pid, signal);
  // A task supervisor ends its tasks before it exits.
  for (const lock of [agentLock, supervisorLock]) await stop(lock, 'SIGTERM');
  await stop(new LeaseFiles(dataDir, platform.bootId).guardLock, 'SIGKILL');
  for (const kind of ['host', 'cluster'] as const) await stop(resolverFile(meta, kind, 'lock'), 'SIGKILL');
  // The agent may have died between the end of a task and the removal of its container. Errors are ignored, so that a
  // failing CNI plug-in cannot keep the host in the cluster.
  for (const bundle of directoriesIn(path.join(meta, 'containers')))
    await removeBundle(bundle).catch(() => {});
  await closeViews(agentDirectory(dataDir), platform);
  await removeNetworkOf(dataDir);
  if (fs.existsSync(path.join(meta, 'containers'))) await removeIdleBridge();
  await unmountCopySetsOf(dataDir);
  for (const links of ['secrets', 'launchers']) {
    const directories = new SecretDirectories(path.join(meta, links));
    for (const id of directories.list()) directories.remove(id);
  }
  fs.rmSync(path.join(dataDir, COPIES, 'identity.pem'), { force: true });
  // Keep `meta/volumes`, since it describes the volumes that stay on the host.
  for (const name of fs.readdirSync(meta)) if (name !== 'volumes') await removeTree(path.join(meta, name));
}

/** Sends the signal, and resolves once the process has exited. */
export async function stopProcess(pid: number | undefined, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  const platform = thisPlatform();
  const identity = pid === undefined ? undefined : identityOf(platform, pid);
  if (identity === undefined) return;
  killProcess(identity.pid, signal);
  for (let waitedMs = 0; isAlive(platform, identity); waitedMs += POLL_MS) {
    if (waitedMs >= EXIT_LIMIT_MS) throw new Error(`process ${pid} has not exited after ${signal}`);
    await pause(POLL_MS);
  }
}

/** Deletes the containers' bridge, unless a container is attached. All agents of a host share the bridge. */
async function removeIdleBridge(): Promise<void> {
  if (process.getuid?.() !== 0 || findTool('ip') === undefined) return;
  const links = JSON.parse(await toolOutput('ip', ['-json', 'link', 'show'])) as {
    ifname: string;
    master?: string;
  }[];
  if (
    !links.some(({ ifname }) => ifname === BRIDGE_DEVICE) ||
    links.some(({ master }) => master === BRIDGE_DEVICE)
  )
    return;
  await setBridgePortsOpen(false);
  await toolOutput('ip', ['link', 'delete', BRIDGE_DEVICE]);
}
