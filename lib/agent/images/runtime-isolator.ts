import fs from 'node:fs';
import { hostname as hostName } from 'node:os';
import path from 'node:path';
import { TepuiError, must } from '../../base/primitives/index.js';
import { unkeptVolumeText, unkeptVolumes } from '../../workloads/spec/index.js';
import { hasImage, type ValidatedContainer } from '../../protocol/wire/index.js';
import { makeRoot } from '../common/confined/index.js';
import type { ProcessCommand, BindMount, SpawnOrder } from '../tasks/supervisor/port.js';
import { runtimeCgroup } from '../tasks/isolation/cgroups/inner.js';
import { limitOf } from '../tasks/isolation/demand.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import type { Bundles } from './bundles.js';
import type { CdiEdits } from './cdi/specs.js';
import { containerInfoOf, type Provision } from './image-isolator.js';
import type { KeptLayers } from './kept-layers.js';
import type { CniAttachment } from '../network/containers/cni.js';
import { addExtraHosts, nameMounts, ownHostname, writeNameFiles } from '../network/containers/name-files.js';
import {
  containerArgs,
  containerEnvironment,
  hostVariables,
  replacedVariables,
  workingDirOf,
} from './process.js';
import { prepareBindMounts, chownFetchedFiles, hasFixedSources, parentsFirst } from './runtime/binds.js';
import {
  keepInMemory,
  makeLayers,
  readAttachment,
  readRecord,
  resetBundle,
  takeKeptLayer,
  writeRecord,
  type BundleRecord,
} from './runtime/bundle.js';
import { capabilitiesOf } from './runtime/capabilities.js';
import { runtimeCall } from './runtime/commands.js';
import { planDockerFiles } from './runtime/docker-files.js';
import { execCommand, finishExec, readPid, releaseExec, signalExec } from './runtime/exec.js';
import { openStreamsHook, visibleLimitsHook, withLateQuota } from './runtime/hooks.js';
import { ociConfig, ociProcess, processJson, type OciInput } from './runtime/oci-config.js';
import {
  INIT_PATH,
  checkSysctls,
  findInit,
  gainsPrivileges,
  idleArgs,
  isRestricted,
  shmMbOf,
  stopSignalRule,
  tmpfsMountOptions,
} from './runtime/options.js';
import { checkProgram } from './runtime/program.js';
import { prepareStart } from './runtime/start.js';
import type { ContainerSettings } from '../common/container-settings.js';
import { findRuntime } from './tools.js';
import { withNamedDevices } from './runtime/devices.js';
import { takeShares } from './runtime/shares.js';

export interface RuntimeOptions {
  readonly bundles: Bundles;
  readonly keptLayers: Pick<KeptLayers, 'pathOf'>;
  readonly settings: ContainerSettings;
  readonly provisionOf: (container: Container) => Provision | undefined;
  readonly podAttachmentOf: (container: Container) => CniAttachment | undefined;
  readonly podExecutorOf: (container: Container) => Container | undefined;
  readonly devicesOf: (container: Container) => readonly string[];
  readonly cdiEditsOf: (container: Container) => CdiEdits;
  /** Returns the container's directory on a tmpfs, which exists only if the container has secrets. */
  readonly memoryOf: (container: Container) => string | undefined;
}

/**
 * Rewrites the spawn order of a container with an image to run the OCI runtime. No later isolator may change the
 * command.
 */
export class RuntimeIsolator implements Isolator {
  private readonly options: RuntimeOptions;

  constructor(options: RuntimeOptions) {
    this.options = options;
  }

  async prepare(container: Container, whole: SpawnOrder): Promise<SpawnOrder> {
    const { bundles, settings, provisionOf } = this.options;
    const provision = provisionOf(container);
    if (provision === undefined) return whole;
    const { launch } = container;
    if (launch.network_shares.length + launch.devices.length > 0 && launch.by_admin !== true)
      throw new Error('network shares and devices need an admin; apply the spec as one');
    const [shares, given] = takeShares(launch, whole);
    const bundle = bundles.pathOf(container);
    const owner = { uid: given.uid ?? 0, gid: given.gid ?? 0 };
    const cdi = withNamedDevices(this.options.cdiEditsOf(container), launch.devices, settings.devices);
    makeRoot(given.sandbox);
    const binds = prepareBindMounts(
      provision.spec,
      given,
      owner,
      settings,
      container.launch.by_admin === true,
    );
    await chownFetchedFiles(binds, given.sandbox, owner, given.workingDir);
    const filesId = launch.restart?.files_id;
    const keptLayer = filesId && this.options.keptLayers.pathOf(filesId, provision.image.digest ?? '');
    const record = {
      ...this.recordOf(container, given, provision, binds, cdi),
      ...(keptLayer && { keptLayer }),
      ...(shares.length > 0 && { shares }),
    };
    const { order, hooks } = withLateQuota(await bundles.open(container, given));
    hooks.push(visibleLimitsHook(given, container.id, container.launch.max_pids), openStreamsHook());
    const memory = this.options.memoryOf(container);
    if (memory !== undefined) keepInMemory(bundle, memory);
    // The record omits the environment, since each command that enters the container brings its own.
    writeRecord(bundle, { ...record, process: { ...record.process, env: [] } });
    if (keptLayer) {
      await bundles.awaitKeptLayer(path.dirname(keptLayer));
      await takeKeptLayer(bundle, keptLayer);
    }
    makeLayers(bundle, provision.image.lower, record.dockerFiles);
    const process = { ...record.process, terminal: record.input === 'terminal' };
    this.writeConfig(container, order, { spec: provision.spec, process, binds, hooks, cdi });
    const stop = stopSignalRule(
      container,
      provision.spec,
      provision.image.config.stopSignal,
      provision.command.shell ?? true,
    );
    return { ...asRoot(order, prepareStart(bundle, record)), owner, ...(stop && { stop }) };
  }

  async restart(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    if (!hasImage(containerInfoOf(container))) return order;
    const bundle = this.options.bundles.pathOf(container);
    await resetBundle(bundle, container.launch.restart?.keep_files === true);
    return { ...order, ...prepareStart(bundle, must(readRecord(bundle), 'the bundle has its record')) };
  }

  /**
   * Returns whether a service's program has yet to start, so that a deployment does not count the setup as running
   * time. The runtime writes the pid file once the program has started.
   */
  isSettingUp(container: Container): boolean {
    if (container.launch.service === undefined || !hasImage(containerInfoOf(container))) return false;
    return !fs.existsSync(path.join(this.options.bundles.pathOf(container), 'pid'));
  }

  programPid(container: Container): number | undefined {
    return hasImage(containerInfoOf(container))
      ? readPid(this.options.bundles.pathOf(container), 'pid')
      : undefined;
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    if (!hasImage(containerInfoOf(container))) return order;
    const bundle = this.options.bundles.pathOf(container);
    const record = readRecord(bundle);
    if (record === undefined)
      throw new TepuiError('UNKNOWN_TASK', `container ${container.id} is not running`);
    const env = containerEnvironment(record.imageEnv, order.env, record.hostVariables);
    const process = {
      ...record.process,
      args: [...(record.entrypoint ?? []), order.file, ...order.argv.slice(1)],
      env,
    };
    // With runc 1.1.5, this process may start with the hard `nofile` limit as its soft limit.
    return asRoot(order, execCommand(bundle, record, processJson(process, order.rlimits)));
  }

  reviewCommand(container: Container, pid: number): void {
    if (hasImage(containerInfoOf(container))) releaseExec(this.options.bundles.pathOf(container), pid);
  }

  signalCommand(container: Container, pid: number, signal: number): boolean {
    return (
      hasImage(containerInfoOf(container)) && signalExec(this.options.bundles.pathOf(container), pid, signal)
    );
  }

  finishCommand(container: Container, pid: number): void {
    if (hasImage(containerInfoOf(container))) finishExec(this.options.bundles.pathOf(container), pid);
  }

  replacedVariables(container: Container): readonly string[] | undefined {
    if (container.launch.port_variables === undefined) return undefined;
    return readRecord(this.options.bundles.pathOf(container))?.replacedVariables;
  }

  private recordOf(
    container: Container,
    order: SpawnOrder,
    { spec, command, image: { config, digest, rootfs } }: Provision,
    binds: readonly BindMount[],
    cdi: CdiEdits,
  ): BundleRecord {
    const ofHost = hostVariables(order.env, command);
    const imageEnv = [`HOSTNAME=${containerHostname(container, order, spec)}`, ...config.env, ...cdi.env];
    const isIdle = container.launch.idle === true;
    const { tty, stdin_open: isInputOpen } = container.launch;
    const program = {
      args: isIdle ? idleArgs() : containerArgs(spec.type, command, config),
      env: containerEnvironment(tty ? ['TERM=xterm', ...imageEnv] : imageEnv, order.env, ofHost),
      cwd: workingDirOf(spec.type, order.workingDir ?? config.workingDir),
    };
    const mountPoints = [
      ...binds.map(({ target }) => target),
      ...[...spec.tmpfs, ...container.launch.network_shares].map((one) => one.path),
    ];
    checkProgram(rootfs, program, [...mountPoints, ...cdi.mounts.map((one) => one.containerPath)]);
    const unkept = unkeptVolumes(config.volumes ?? [], mountPoints);
    if (unkept.length > 0 && container.launch.requires_volumes === true)
      throw new Error(`image: ${unkeptVolumeText(unkept)}. For a Compose file, apply it again instead`);
    const runtime = must(findRuntime(this.options.settings), 'the runtime was found before the pull');
    return {
      id: container.id,
      ...runtimeCall(runtime, this.options.bundles.pathOf(container), order),
      sources: binds.map(({ source }) => source),
      hasFixedSources: hasFixedSources(binds, order),
      tmpfs: spec.tmpfs.map((one) => tmpfsMountOptions(one, limitOf(container, 'mem'))),
      digest,
      ...(spec.type === 'DOCKER' && { dockerFiles: planDockerFiles(rootfs) }),
      input: tty ? 'terminal' : isInputOpen ? 'pipe' : undefined,
      healthcheck: config.healthcheck,
      unkeptVolumes: unkept,
      replacedVariables: replacedVariables(config.env, program.env, container.launch.port_variables?.names),
      process: ociProcess(
        spec.init ? { ...program, args: [INIT_PATH, '--', ...program.args] } : program,
        { ...order, groups: [...(order.groups ?? []), ...cdi.additionalGids] },
        capabilitiesOf(spec, order, isOnHostNetwork(order, spec)),
        !gainsPrivileges(container, spec, order),
      ),
      ...(isIdle && !command.value && { entrypoint: config.entrypoint }),
      imageEnv,
      hostVariables: ofHost,
    };
  }

  private writeConfig(
    container: Container,
    order: SpawnOrder,
    { spec, process, binds, hooks, cdi }: Pick<OciInput, 'spec' | 'process' | 'binds' | 'hooks' | 'cdi'>,
  ): void {
    const bundle = this.options.bundles.pathOf(container);
    // Each namespace file is named after its type, as in /proc/PID/ns.
    const joined = Object.fromEntries(
      (order.namespaces ?? []).map((file) => [path.basename(file).replace(/^net$/, 'network'), file]),
    );
    const onHost = isOnHostNetwork(order, spec);
    const hostname = readAttachment(bundle)?.ownerHostname ?? containerHostname(container, order, spec);
    writeNameFiles(
      bundle,
      hostname,
      onHost,
      readAttachment(bundle) ?? this.options.podAttachmentOf(container),
    );
    checkSysctls(spec, onHost, order);
    const executor = this.options.podExecutorOf(container);
    addExtraHosts(
      bundle,
      spec.extraHosts,
      readAttachment(this.options.bundles.pathOf(executor ?? container)),
    );
    const tmpfs = spec.tmpfs.map((one) => ({
      target: one.path,
      readOnly: one.readOnly,
      noExec: !one.executable,
    }));
    const shares = container.launch.network_shares.map((one) => ({
      target: one.path,
      readOnly: one.read_only,
    }));
    const input = {
      spec: { ...spec, shmMb: shmMbOf(spec, limitOf(container, 'mem'), order) },
      hooks,
      cdi,
      process,
      capabilities: capabilitiesOf(spec, order, onHost),
      refusesSetId: order.imageOnly === true,
      hostname: container.launch.use_agent_hostname === true ? hostName() : hostname,
      binds: [
        // Entry points append to /etc/hosts, so these files are writable. They are not with a read-only root, or for a
        // restricted caller, who could use them to evade the disk limit.
        ...nameMounts(bundle).map((one) => ({ ...one, readOnly: spec.readOnlyRoot || isRestricted(order) })),
        ...[...binds, ...tmpfs, ...shares].map((bind, i) => ({
          ...bind,
          source: path.join(bundle, 'binds', String(i)),
        })),
        ...(process.args[0] === INIT_PATH
          ? [{ source: findInit(container.launch.idle), target: INIT_PATH, readOnly: true }]
          : []),
      ].sort(parentsFirst),
      joined,
      oomScoreAdj: order.oomScore ?? container.launch.oom_score_adj,
      devices: this.options.devicesOf(container),
      // The path is relative, so the runtime's cgroup is below those that have the container's limits.
      cgroupsPath: runtimeCgroup(container.id),
    };
    fs.writeFileSync(path.join(bundle, 'config.json'), ociConfig(input, order.rlimits));
  }
}

function isOnHostNetwork({ namespaces = [] }: SpawnOrder, { network }: ValidatedContainer): boolean {
  return network.kind === 'host' && !namespaces.some((file) => path.basename(file) === 'net');
}

function containerHostname({ id }: Container, order: SpawnOrder, spec: ValidatedContainer): string {
  return spec.hostname ?? (isOnHostNetwork(order, spec) ? hostName() : ownHostname({ id }));
}

/**
 * Returns an order that runs the runtime as root, without the settings that the runtime applies itself, such as the
 * user.
 */
function asRoot(order: SpawnOrder, command: ProcessCommand): SpawnOrder {
  const { uid: _uid, gid: _gid, noNewPrivs: _noNewPrivs, workingDir: _workingDir, ...rest } = order;
  return { ...rest, ...command, groups: [], rlimits: [], namespaces: [], mounts: [], relaysSignals: true };
}
