import { must } from '../../base/primitives/index.js';
import {
  CLUSTER_NETWORK,
  parseContainerSpec,
  hasImage,
  registryAuthsOf,
  type ValidatedContainer,
  type mesos,
} from '../../protocol/wire/index.js';
import type { ImageHealthcheck } from '../tasks/checks/image-check.js';
import { protectsHardLinks } from '../common/confined/read.js';
import type { SpawnOrder } from '../tasks/supervisor/port.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import type { SecretIsolator } from '../tasks/secrets/isolator.js';
import type { HostPathDisks } from './host-path-disks.js';
import { allowedHostPaths } from './host-paths.js';
import { networkFor } from '../network/containers/networks.js';
import { imageOfBundle, readRecord } from './runtime/bundle.js';
import { checkPrivileges } from './runtime/capabilities.js';
import { findInit } from './runtime/options.js';
import type { ContainerSettings } from '../common/container-settings.js';
import { architectureWarning } from './store/architecture.js';
import { imageSourceOf } from './store/source.js';
import type { Image, ImageStore } from './store/store.js';
import { imageObstacle } from './tools.js';
import { imageUser } from './user.js';

export interface Provision {
  readonly spec: ValidatedContainer;
  readonly command: mesos.CommandInfo;
  readonly image: Image;
}

/** Pulls a container's image and determines its user, so that later isolators can make that user the volumes' owner. */
export class ImageIsolator implements Isolator {
  private readonly settings: ContainerSettings;
  private readonly store: ImageStore;
  private readonly bundleOf: (container: Container) => string;
  private readonly secrets: SecretIsolator;
  private readonly disks: HostPathDisks;
  private readonly provisions: WeakMap<Container, Provision> = new WeakMap();
  private readonly awaitingMounts: Set<string> = new Set();

  constructor(
    settings: ContainerSettings,
    store: ImageStore,
    bundleOf: (container: Container) => string,
    secrets: SecretIsolator,
    disks: HostPathDisks,
  ) {
    this.disks = disks;
    this.settings = settings;
    this.store = store;
    this.bundleOf = bundleOf;
    this.secrets = secrets;
  }

  /**
   * Returns the container's image, spec and command. Undefined without an image, or if an earlier agent process
   * prepared it.
   */
  provisionOf(container: Container): Provision | undefined {
    return this.provisions.get(container);
  }

  recover(containers: readonly Container[]): void {
    const used = containers.flatMap((container) => {
      const rootfs = hasImage(containerInfoOf(container))
        ? imageOfBundle(this.bundleOf(container))
        : undefined;
      return rootfs === undefined ? [] : [[container.id, rootfs] as const];
    });
    this.store.recover(used);
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const info = containerInfoOf(container);
    if (info === undefined || !hasImage(info)) return order;
    const spec = parseContainerSpec(info);
    const command = must((container.task ?? container.executor)?.command, 'what is started has a command');
    checkPrivileges(spec, this.settings, container.launch.by_admin === true);
    this.refuseEarly(spec);
    // Without the sysctl, a user of the host could hard-link any of root's files into the sandbox.
    if (order.imageOnly === true && !protectsHardLinks())
      throw new Error(
        "rootInImages needs the sysctl fs.protected_hardlinks; set it to 1 on the agent's host",
      );
    // The masters authorized `command.user` only with the groups that it has on the host.
    if (command.user !== undefined && (spec.imageUser ?? spec.extraGroups) !== undefined)
      throw new Error('the parameters user and group-add do not go with command.user');
    this.awaitingMounts.add(container.id);
    await this.disks
      .require(allowedHostPaths(spec.volumes, this.settings), signal)
      .finally(() => this.awaitingMounts.delete(container.id));
    const config = await this.secrets.pullConfigOf(container, signal);
    const auths = config === undefined ? spec.auths : registryAuthsOf(config, 'the secret of docker.config');
    const image = await this.store.acquire(
      container.id,
      imageSourceOf({ ...spec, auths }, this.settings, container.role),
      spec.forcePull,
      signal,
    );
    this.provisions.set(container, { spec, command, image });
    // Keep the order's user, which is the command's or else the framework's, unless the image's user applies.
    const keepsUser = command.user !== undefined || (image.config.user === '' && spec.type === 'MESOS');
    if (keepsUser) return order;
    const user = spec.imageUser ?? (image.config.user || '0');
    return { ...order, ...imageUser(image.rootfs, user, spec.extraGroups) };
  }

  imageDigest(container: Container): string | undefined {
    if (!hasImage(containerInfoOf(container))) return undefined;
    return this.provisions.get(container)?.image.digest ?? readRecord(this.bundleOf(container))?.digest;
  }

  architectureWarning(container: Container): string | undefined {
    return architectureWarning(this.provisions.get(container)?.image.config.architecture);
  }

  unkeptVolumes(container: Container): readonly string[] | undefined {
    return hasImage(containerInfoOf(container))
      ? readRecord(this.bundleOf(container))?.unkeptVolumes
      : undefined;
  }

  imageHealthcheck(container: Container): ImageHealthcheck | undefined {
    return hasImage(containerInfoOf(container))
      ? readRecord(this.bundleOf(container))?.healthcheck
      : undefined;
  }

  imageObstacle(): string | undefined {
    return imageObstacle(this.settings);
  }

  isProgressing({ id }: Container): boolean {
    return this.store.isPulling(id) || this.awaitingMounts.has(id);
  }

  reclaim(): Promise<boolean> {
    return this.store.reclaim();
  }

  destroy({ id }: Container): void {
    this.store.release(id);
  }

  /** Runs the checks that do not need the image, so that a launch fails before the pull. */
  private refuseEarly(spec: ValidatedContainer): void {
    const obstacle = imageObstacle(this.settings);
    if (obstacle !== undefined) throw new Error(obstacle);
    if (spec.init) findInit();
    if (spec.network.kind === 'cni' && spec.network.name !== CLUSTER_NETWORK)
      networkFor(spec.network, this.settings);
  }
}

export function containerInfoOf({ task, executor }: Container): mesos.ContainerInfo | undefined {
  return (task ?? executor)?.container;
}
