// Builds the `TaskLaunch`, which has the settings that Mesos's messages lack.
import { UNRESTRICTED, type AuthorGrant } from '../../../protocol/auth/index.js';
import {
  containersOf,
  writesSharedVolume,
  writtenShares,
  type ContainerSpec,
  type ServiceSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import { emptyLaunch, type api } from '../../../protocol/wire/index.js';
import type { PlacementGrant } from '../engine/core.js';
import { healthCheckOf, portCheckOf, type PortCheck, type PortOf } from './checks.js';
import { usesHost } from './host-access.js';
import { sharesAndDevices } from './shares.js';
import { isInClusterNetwork, networkLaunch } from './network.js';

/** The values of a `TaskLaunch` that depend on the instance or run, and not on the spec. */
export interface TaskLaunchFacts {
  /** The paths of the volumes that were used before. Their directories must already exist on the agent. */
  readonly used?: readonly string[] | undefined;
  /** The ids of the volumes that the task reads without having them among its resources. */
  readonly borrowed?: readonly string[] | undefined;
  readonly shared?: readonly api.TaskLaunchSharedVolume[] | undefined;
  readonly copySets?: readonly api.TaskLaunchCopySetEpoch[] | undefined;
  /** Whether the agent only prepares the task, and starts it after `releaseTask`. */
  readonly held?: boolean | undefined;
  /** The port on which this rank's MPI launcher takes connections from the other ranks. It is among the task's resources. */
  readonly launcherPort?: number | undefined;
  readonly directPorts?: readonly api.TaskLaunchDirectPort[];
  /** The id of the instance whose network namespace the task joins. */
  readonly networkOf?: string | undefined;
  readonly isDrill?: boolean;
  /** The main container's ports without a route. The agent reports those that listen only on loopback. */
  readonly unroutedPorts?: readonly string[] | undefined;
  /** The main container's readiness check on its ports. */
  readonly portCheck?: PortCheck | undefined;
  /** The id under which the agent keeps the main container's writable layer after the task has ended. */
  readonly filesId?: string | undefined;
  /** The names of the ports on which the main container must not listen only on loopback. */
  readonly routedPorts?: readonly string[] | undefined;
  /** What the author of the spec may launch. */
  readonly allowed: AuthorGrant;
  /** Whether containers run without no_new_privs. Absent for specs stored by release 0.2.0 or earlier. */
  readonly mayGainPrivileges?: true | undefined;
  /** Whether the agent refuses an image with a VOLUME at which nothing is mounted. */
  readonly requiresVolumes?: true | undefined;
  /** The package installation whose uid the tasks run under, if they belong to a package. */
  readonly installation?: string | undefined;
  readonly adminsUser?: true | undefined;
}

interface Setting {
  /** Whether the container is the main one, and not a sidecar. */
  readonly isMain: boolean;
  readonly isPod: boolean;
  readonly portOf: PortOf;
  readonly portVariableNames: readonly string[];
}

export function taskLaunch(
  spec: Spec,
  container: ContainerSpec,
  {
    used = [],
    borrowed = [],
    shared = [],
    copySets = [],
    held,
    isDrill,
    portCheck,
    filesId,
    launcherPort,
    routedPorts = [],
    unroutedPorts = [],
    networkOf,
    directPorts = [],
    allowed,
    mayGainPrivileges,
    requiresVolumes,
  }: TaskLaunchFacts,
  { isMain, isPod, portOf, portVariableNames }: Setting,
): api.TaskLaunch {
  const isService = spec.kind === 'service';
  const imageCheck = isService && isMain ? spec.imageCheck : undefined;
  return {
    ...launchOwner(spec),
    // Give only a service's task a policy for restarts in place, since a job's task runs at most once.
    ...(isService && { restart: restartPolicy(spec, isMain, filesId) }),
    ...(container.workingDir !== undefined && { working_dir: container.workingDir }),
    ...(isService && isMain && spec.idle === true && { idle: true }),
    ...(requiresVolumes && container.image !== undefined && { requires_volumes: true }),
    ...(container.tty && { tty: true }),
    ...(container.stdinOpen && { stdin_open: true }),
    ...(allowed === UNRESTRICTED && container.readsSandboxes === true && { reads_sandboxes: true }),
    ...(isDrill && { drill: true }),
    ...apiLaunch(spec),
    ...(held && { barrier: { mpi: launcherPort !== undefined } }),
    extra_health: isService && isMain ? spec.extraHealth.map((check) => healthCheckOf(check, portOf)) : [],
    ...(isMain && portCheck && { port_check: portCheckOf(portCheck, portOf) }),
    ...(isMain && routedPorts.length > 0 && { routed_ports: { ports: routedPorts.map(portOf) } }),
    ...(isMain &&
      unroutedPorts.length > 0 && {
        unrouted_ports: portCheckOf({ ports: unroutedPorts, required: [] }, portOf),
      }),
    https_check: container.ready?.type === 'https',
    ...(imageCheck && { image_check: { own_command: imageCheck.command !== undefined } }),
    ...tuningLaunch(container),
    filled_mounts: filledMounts(spec, container),
    ...(!isPod && networkLaunch(spec, networkOf)),
    used_volume_paths: isPod ? [] : used,
    borrowed_volume_ids: borrowed,
    ...sharesAndDevices(container),
    shared_volumes: isPod ? [] : shared,
    copy_sets: isPod ? [] : copySets,
    direct_ports: isPod ? [] : directPorts,
    ...(allowed === UNRESTRICTED && usesHost(container) && { by_admin: true }),
    ...(container.image !== undefined &&
      imageLaunch(container, portVariableNames, mayGainPrivileges === true)),
  };
}

function tuningLaunch({
  maxPids,
  oomScoreAdj,
  useAgentHostname,
  secretPermissions = {},
}: ContainerSpec): Pick<
  api.TaskLaunch,
  'max_pids' | 'oom_score_adj' | 'use_agent_hostname' | 'secret_permissions'
> {
  const files = Object.entries(secretPermissions).map(([path, text]) => {
    const [uid, gid, mode] = text.split(':');
    return { path, uid: Number(uid), gid: Number(gid), mode: parseInt(mode!, 8) };
  });
  return {
    ...(maxPids !== undefined && { max_pids: maxPids }),
    ...(oomScoreAdj !== undefined && { oom_score_adj: oomScoreAdj }),
    ...(useAgentHostname === true && { use_agent_hostname: true }),
    ...(files.length > 0 && { secret_permissions: { files } }),
  };
}

function imageLaunch(
  { env, secrets, noNewPrivileges, privileged }: ContainerSpec,
  portVariableNames: readonly string[],
  mayGainPrivileges: boolean,
): Pick<api.TaskLaunch, 'new_privileges' | 'port_variables'> {
  const names = portVariableNames.filter(
    (name) => !Object.hasOwn(env, name) && !Object.hasOwn(secrets, name),
  );
  return {
    new_privileges: !noNewPrivileges && (mayGainPrivileges || privileged),
    ...(names.length > 0 && { port_variables: { names } }),
  };
}

/** Returns the `TaskLaunch` of a pod's executor, which holds the pod's network and volumes. */
export function podLaunch(
  spec: Spec,
  { used = [], shared = [], copySets = [], directPorts = [] }: TaskLaunchFacts,
  agent: PlacementGrant['agent'],
): api.TaskLaunch {
  return {
    ...emptyLaunch(),
    // In the cluster network, name the pod's service or job here too, since the agent needs it before the tasks start.
    ...(isInClusterNetwork(spec, agent) && launchOwner(spec)),
    ...apiLaunch(spec),
    filled_mounts: containersOf(spec).flatMap((container) => filledMounts(spec, container)),
    ...networkLaunch(spec),
    used_volume_paths: used,
    shared_volumes: shared,
    copy_sets: copySets,
    direct_ports: directPorts,
  };
}

function apiLaunch({ api }: Spec): Pick<api.TaskLaunch, 'api'> {
  if (api === undefined) return {};
  const { principal = '', policies = [], generation } = api;
  return { api: { principal, policies, ...(generation !== undefined && { generation }) } };
}

function launchOwner({ kind, name }: Spec): Pick<api.TaskLaunch, 'service' | 'job'> {
  return kind === 'service' ? { service: name } : { job: name };
}

function restartPolicy(
  spec: ServiceSpec,
  isMain: boolean,
  filesId: string | undefined,
): api.TaskLaunchRestart {
  const { delay, factor, maxDelay, keepFiles, maxRestarts } = spec.restart;
  return {
    delay_ms: delay * 1000,
    factor,
    max_delay_ms: maxDelay * 1000,
    may_finish: !isMain || !spec.restart.afterSuccess,
    stateful: spec.stateful || writesSharedVolume(spec) || writtenShares(spec).length > 0,
    ...(keepFiles && { keep_files: true }),
    ...(isMain && filesId !== undefined && { files_id: filesId }),
    ...(isMain && maxRestarts !== undefined && { max_restarts: maxRestarts }),
  };
}

function filledMounts(spec: Spec, { image, mounts }: ContainerSpec): api.TaskLaunchFilledMount[] {
  const mayFill =
    image !== undefined &&
    (spec.sharedVolumes.length > 0 || (spec.kind === 'service' && spec.volumes.length > 0));
  return mounts
    .filter(({ source, noCopy }) => mayFill && !noCopy && !source.startsWith('/'))
    .map(({ source, path }) => ({ source, path }));
}
