// Runs containers with the agent's runtime isolator and runc. A whole agent would take too long under emulation.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import path from 'node:path';
import { pino } from 'pino';
import type { SpawnOrder } from '../../../../../lib/agent/tasks/supervisor/port.js';
import { Bundles } from '../../../../../lib/agent/images/bundles.js';
import { RuntimeIsolator } from '../../../../../lib/agent/images/runtime-isolator.js';
import { CONTAINER_SETTINGS } from '../../../../../lib/agent/common/container-settings.js';
import type { Image } from '../../../../../lib/agent/images/store/store.js';
import type { Container } from '../../../../../lib/agent/tasks/isolation/types.js';
import { sharePasswords, sharesAndDevices } from '../../../../../lib/platform/orchestrator/launch/shares.js';
import { parseSpec, type ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { parseContainerSpec, emptyLaunch } from '../../../../../lib/protocol/wire/index.js';
import { runTool } from '../../../../compat/frameworks/install.js';

export interface Running {
  readonly output: () => string;
  /** Resolves with the exit status. */
  readonly ended: Promise<unknown>;
  remove(): Promise<void> | undefined;
}

export function makeImage(directory: string): void {
  const script = `mkdir -p "$0/bin" "$0/etc" "$0/seed"; cd "$0"; cp /bin/busybox bin; echo seed > seed/file; chown 101 seed/file
    for one in sh cat ls sleep touch; do ln -s busybox bin/$one; done`;
  runTool('sh', ['-ec', script, path.join(directory, 'rootfs')]);
}

/** A share's `passwordSecret` is the name of a file in the directory. */
export async function startContainer(
  directory: string,
  script: string,
  networkShares: ServiceInput['networkShares'],
): Promise<Running> {
  const spec = parseSpec({ name: 'app', image: 'app', networkShares });
  const [id, rootfs] = [randomBytes(16).toString('hex'), path.join(directory, 'rootfs')];
  const sandbox = path.join(directory, id);
  const launch = { ...emptyLaunch(), ...sharesAndDevices(spec), by_admin: true };
  const container = { id, sandbox, launch, tasks: () => [] } as unknown as Container;
  const config = { user: '', env: ['PATH=/bin'], entrypoint: [], cmd: [], workingDir: '/' };
  const bundles = new Bundles(path.join(directory, 'bundles'), pino());
  const isolator = new RuntimeIsolator({
    keptLayers: { pathOf: (id) => path.join(directory, 'kept', id, 'layer') },
    bundles,
    settings: CONTAINER_SETTINGS,
    provisionOf: () => ({
      spec: parseContainerSpec({ type: 'DOCKER', docker: { image: 'app', network: 'NONE' } }),
      command: { value: script },
      image: { config, rootfs, lower: rootfs } as unknown as Image,
    }),
    podAttachmentOf: () => undefined,
    podExecutorOf: () => undefined,
    devicesOf: () => [],
    cdiEditsOf: () => ({ env: [], deviceNodes: [], mounts: [], hooks: [], additionalGids: [] }),
    memoryOf: () => undefined,
  });
  const mounts = Object.entries(sharePasswords(spec)).map(([target, name]) => ({
    source: path.join(directory, name),
    target,
    readOnly: true,
  }));
  const { file, argv, env } = await isolator.prepare(container, {
    sandbox,
    mounts,
    env: {},
  } as unknown as SpawnOrder);
  const child = spawn(file, argv.slice(1), { env });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString())).pipe(process.stderr, { end: false });
  return {
    output: () => output,
    ended: once(child, 'close').then(() => child.exitCode),
    remove: () => bundles.destroy(container),
  };
}
