import fs from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { hasImage } from '../../protocol/wire/index.js';
import type { DevicesIsolator } from '../tasks/isolation/devices.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import { SANDBOX } from '../common/names.js';
import { HostFirewall } from '../network/firewall/host-firewall.js';
import { serviceAccounts } from '../images/accounts.js';
import { Bundles } from '../images/bundles.js';
import { gpuEdits } from '../images/cdi/gpus.js';
import { HostPathDisks } from '../images/host-path-disks.js';
import { ImageIsolator, containerInfoOf } from '../images/image-isolator.js';
import { NetworkIsolator } from '../images/network-isolator.js';
import { NameRemounter } from '../network/containers/name-remounter.js';
import { bridgeObstacle } from '../network/containers/networks.js';
import { RuntimeIsolator } from '../images/runtime-isolator.js';
import { CONTAINER_SETTINGS } from '../common/container-settings.js';
import { imageObstacle } from '../images/tools.js';
import { resolveInImage } from '../images/user.js';
import type { WiringContext } from './context.js';
import type { AgentVolumeParts } from './data.js';
import type { ImageCache } from './images.js';
import type { NetworkParts } from './network.js';
import type { TaskStateParts } from './task-state.js';

export interface ImageIsolatorParts {
  readonly tasks: TaskStateParts;
  readonly data: AgentVolumeParts;
  readonly images: ImageCache;
  readonly net: NetworkParts;
}

export interface ImageIsolators {
  /** Pulls the image. It must come before the isolators that need to know the container's user. */
  readonly image: Isolator;
  /** Set up the container's files and network. They must come after all isolators that add mounts or namespaces. */
  readonly network: readonly Isolator[];
  /** Wraps the command in the OCI runtime. It must come after all isolators that change the command or its environment. */
  readonly runtime: Isolator;
  /** Returns the directory of a container's writable layer, or nothing if it has no image. */
  readonly layersOf: (container: Container) => string[];
  /** The uids of the service accounts of a container's image, if it has one. */
  readonly accountsOf: (container: Container) => number[];
  /** Returns the host's path of the directory `inside` in the container's image, or undefined if the image lacks it. */
  readonly directoryOf: (container: Container, inside: string) => string | undefined;
}

export function imageIsolators(
  { options, directory }: WiringContext,
  parts: ImageIsolatorParts,
  devices: DevicesIsolator,
): ImageIsolators {
  const { containers, dns, logger, timers } = options;
  const { secrets } = parts.tasks;
  const { podExecutorOf } = parts.data;
  const { network: cluster, bridgeResolver } = parts.net;
  const { store, keptLayers } = parts.images;
  const settings = { ...CONTAINER_SETTINGS, ...containers };
  const obstacle = imageObstacle(settings) ?? bridgeObstacle(settings);
  // Do not warn if the settings are the defaults, since the operator may not want containers at all.
  if (obstacle !== undefined)
    logger[isDeepStrictEqual(settings, CONTAINER_SETTINGS) ? 'info' : 'warn']({}, obstacle);
  const bundles = new Bundles(path.join(directory.meta, 'containers'), logger);
  const disks = new HostPathDisks(path.join(directory.meta, 'host-path-disks'));
  const image = new ImageIsolator(settings, store, (container) => bundles.pathOf(container), secrets, disks);
  const firewall = new HostFirewall({
    mayOpen: options.network?.openFirewall === true,
    onReport: (report) => options.monitor?.setFirewall(report),
    timers,
    logger,
  });
  const network = new NetworkIsolator(
    settings,
    bundles,
    dns,
    podExecutorOf,
    cluster,
    firewall,
    bridgeResolver,
  );
  const runtime = new RuntimeIsolator({
    bundles,
    keptLayers,
    settings,
    provisionOf: image.provisionOf.bind(image),
    podAttachmentOf: (container) => network.podAttachmentOf(container),
    podExecutorOf,
    devicesOf: (container) => devices.of(container),
    cdiEditsOf: (container) => gpuEdits(devices.gpusOf(container), settings.cdiSpecDirs),
    memoryOf: (container) => secrets.directoryOf(container),
  });
  return {
    image,
    network: [
      keptLayers,
      bundles,
      network,
      new NameRemounter((container) => network.nameMountsOf(container), logger),
    ],
    runtime,
    accountsOf: (container) => {
      const rootfs = store.filesOf(container.id);
      return rootfs === undefined ? [] : serviceAccounts(rootfs);
    },
    directoryOf: (container, inside) => {
      const rootfs = image.provisionOf(container)?.image.rootfs;
      const found = rootfs && resolveInImage(rootfs, path.resolve(SANDBOX, inside));
      return found && fs.existsSync(found) && fs.lstatSync(found).isDirectory() ? found : undefined;
    },
    layersOf: (container) =>
      hasImage(containerInfoOf(container)) ? [path.join(bundles.pathOf(container), 'upper')] : [],
  };
}
