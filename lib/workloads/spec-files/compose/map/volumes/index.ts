/** Maps named and anonymous volumes, binds, configs, and mounts of type tmpfs. */
import { posix } from 'node:path';
import { configsOf, mapLocalFiles, type LocalFile } from '../files/index.js';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { checkChoice, checkBind, type Bind } from './binds.js';
import { DataBinds, type DataRoot } from './data-binds.js';
import { imageVolumes, type ImageVolume } from './image-volumes.js';
import { ProjectVolumes } from './project-volumes.js';
import { isShare, mapShare } from './driver-options.js';
import { lenderOf, usesByWorkload } from './mounts.js';
import type { MountUse } from './use.js';

export function mapVolumes(frame: ComposeFrame): void {
  const projectVolumes = new ProjectVolumes(frame);
  const uses = usesByWorkload(frame);
  const listed = [...uses].flatMap(([workload, all]) => all.filter((use) => use.owner === workload));
  for (const use of listed) checkChoice(frame, use);
  const binds = listed.filter((use) => use.mount.type === 'bind');
  const data = new DataBinds(frame, projectVolumes, listed);
  const checked = new Map(
    binds.map((use) => [use.mount, frame.attempt(use.at, () => checkBind(frame, projectVolumes, use, data))]),
  );
  const ofImages = new Map<ComposeWorkload, ImageVolume[]>();
  for (const [workload, all] of uses) {
    ofImages.set(workload, imageVolumes(frame, projectVolumes, workload, all, ofImages));
    mapMounts(frame, projectVolumes, workload, all, ofImages.get(workload)!, (use) => checked.get(use.mount));
  }
}

function mapMounts(
  frame: ComposeFrame,
  projectVolumes: ProjectVolumes,
  workload: ComposeWorkload,
  uses: readonly MountUse[],
  ofImages: readonly ImageVolume[],
  bindOf: (use: MountUse) => Bind | undefined,
): void {
  const { draft, service } = workload;
  const local: LocalFile[] = configsWithBorrowed(frame, workload, uses);
  const volumes: [name: string, use: MountUse][] = [];
  for (const use of uses) {
    const { mount, at, target, readOnly } = use;
    const { type, source = '' } = mount;
    const bind = bindOf(use);
    if (type === 'tmpfs') draft.add('tmpfs', tmpfsOf(use), at);
    else if (isShare(frame, mount)) mapShare(frame, workload, use);
    else if (type === 'volume')
      volumes.push([
        source === ''
          ? anonymous(frame, projectVolumes, workload, use, uses)
          : projectVolumes.named(source, workload),
        use,
      ]);
    else if (type !== 'bind')
      frame.error(
        [...at, 'type'],
        `${type} is not supported. Use a named volume, or put the files into the service's image`,
      );
    else if (bind?.kind === 'volume')
      volumes.push([
        bindVolume(projectVolumes, bind.root, workload, use),
        { ...use, mount: { ...mount, volume: { subpath: bind.subpath } } },
      ]);
    else if (bind?.kind === 'agent') draft.add('mounts', { source, path: target, readOnly }, at);
    else if (bind?.kind === 'local')
      local.push({ at, source, target, readOnly: readOnly || bind.readOnly, mayBeMissing: true });
  }
  volumes.push(...ofImages);
  mountVolumes(frame, workload, volumes);
  // Put the files' digests into a job's spec, so that the job runs again after an edit of those files.
  const digests = volumes.flatMap(([name]) => frame.answers.bindDigests?.[name] ?? []);
  if (workload.kind === 'job' && digests.length > 0)
    draft.put('env', 'TEPUI_FILES_DIGEST', digests.sort().join(' '), [...workload.at, 'volumes']);
  const ofReplicas = new Set(draft.get('volumes')?.map(({ path }) => path));
  const others = [
    ...(draft.get('mounts') ?? []).flatMap((one) =>
      typeof one !== 'string' && ofReplicas.has(one.source) ? one.path : [],
    ),
    ...(service.tmpfs ?? []).map((one) => one.split(':')[0]!),
    ...uses.flatMap(({ mount, target }) => (mount.type === 'tmpfs' || isShare(frame, mount) ? target : [])),
  ];
  mapLocalFiles(frame, workload, local, [...volumes.map(([, { target }]) => target), ...others]);
}

/**
 * Returns a workload's configs and those that it gets through `volumes_from`, which passes on configs with `file`
 * because Compose binds them. A workload that is deployed without such a config stays without it.
 */
function configsWithBorrowed(
  frame: ComposeFrame,
  workload: ComposeWorkload,
  uses: readonly MountUse[],
): LocalFile[] {
  const configs = configsOf(frame, workload);
  const taken = new Set([...configs, ...uses].map(({ target }) => target));
  const stored = frame.answers.deployed?.get(workload.name);
  for (const entry of (workload.service.volumes_from ?? []).toReversed()) {
    const lender = lenderOf(frame, entry);
    if (lender === undefined) continue;
    for (const config of configsOf(frame, lender)) {
      const isMounted = ({ path }: { readonly path: string }): boolean => path === config.target;
      const wasLeftOut =
        stored?.mounts.some(isMounted) === false &&
        frame.answers.deployed?.get(lender.name)?.mounts.some(isMounted) === true;
      if (typeof config.source !== 'string' || taken.has(config.target) || wasLeftOut) continue;
      taken.add(config.target);
      configs.push(config);
    }
  }
  return configs;
}

function bindVolume(
  projectVolumes: ProjectVolumes,
  { key, source, written, content, followsEdits }: DataRoot,
  user: ComposeWorkload,
  { at }: MountUse,
): string {
  const isFile = content === 'file';
  const hasFiles = isFile || content === 'directory';
  return projectVolumes.implied(
    projectVolumes.nameOf(key),
    { kind: 'bind', source, written, hasFiles, isFile, followsEdits },
    user,
    at,
  );
}

function tmpfsOf({ mount: { tmpfs: { size, mode } = {} }, target, readOnly }: MountUse): string {
  const options = [
    ...(size ? [`size=${size}`] : []),
    ...(mode ? [`mode=${mode.toString(8)}`] : []),
    ...(readOnly ? ['ro'] : []),
  ];
  return options.length === 0 ? target : `${target}:${options.join(',')}`;
}

/**
 * Returns the cluster name of an anonymous volume, which Compose keeps when it replaces the container. Several replicas
 * are an error, unless the volume lies inside a bind, where it only makes the image's files visible again.
 */
function anonymous(
  frame: ComposeFrame,
  projectVolumes: ProjectVolumes,
  user: ComposeWorkload,
  { owner, target, at }: MountUse,
  uses: readonly MountUse[],
): string {
  const isInBind = uses.some((one) => one.mount.type === 'bind' && target.startsWith(`${one.target}/`));
  if (!isInBind && owner === user && typeof user.instances === 'number' && user.instances > 1)
    frame.error(
      at,
      `replicas cannot each have a volume of their own. Give it a name for all to share it, or write \`tmpfs: ${target}\``,
    );
  return projectVolumes.implied(
    projectVolumes.nameOf(`${owner.key}${target}`),
    { kind: 'anonymous', service: owner.key, target },
    user,
    at,
  );
}

function mountVolumes(
  frame: ComposeFrame,
  { draft, instances, service, at: serviceAt }: ComposeWorkload,
  volumes: readonly [string, MountUse][],
): void {
  if (volumes.length > 0 && instances === 'per-agent')
    return frame.error(
      volumes[0]![1].at,
      'a volume is on one agent, and a global service is on all. Bind the absolute path of a directory that each agent has',
    );
  for (const from of new Set(volumes.map(([name]) => name).sort())) {
    const own = volumes.flatMap(([name, use]) => (name === from ? use : []));
    const path = `volumes/${from.replaceAll('/', '_')}`;
    draft.add('sharedVolumes', { from, path, readOnly: own.every((use) => use.readOnly) }, own[0]!.at);
    for (const { mount, at, target, readOnly } of own) {
      const { subpath = '', nocopy = false } = mount.volume ?? {};
      if (subpath.split('/').includes('..'))
        frame.error([...at, 'volume', 'subpath'], 'must be a path inside the volume, without ..');
      const source = posix.join(path, subpath).replace(/\/$/, '');
      draft.add('mounts', { source, path: target, readOnly, noCopy: nocopy || mount.type === 'bind' }, at);
    }
  }
  const writesShare =
    instances === 1 && draft.get('networkShares')?.some(({ readOnly }) => !readOnly) === true;
  if (
    service.deploy?.update_config?.order === 'start-first' &&
    (writesShare || volumes.some(([, use]) => !use.readOnly))
  )
    frame.warn(
      [...serviceAt, 'deploy', 'update_config', 'order'],
      'is ignored: an instance that writes to a volume stops before its successor starts. Remove it, or mount the volume with :ro',
    );
}
