// Decides which stored series a caller may read, and to which host, workload, project or volume (subject) each belongs.
import type { Access } from '../../../protocol/auth/index.js';
import { volumeLabel, type SampleLabels } from '../../../workloads/history/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import {
  holderNames,
  parseVolumeName,
  seesVolume,
  volumesUnder,
  type World,
} from '../../orchestrator/index.js';
import type { SeriesRequest } from './request.js';

/** Returns the name of a series' host, workload, project or volume, or undefined if it is forbidden or not asked for. */
export type SubjectNamer = (labels: SampleLabels) => string | undefined;

export async function subjectNamer(
  request: SeriesRequest,
  access: Access,
  world: () => World,
): Promise<SubjectNamer> {
  if (request.kind === 'volume') return volumeNamer(request, access, world());
  if (request.kind === 'host') return ({ host }) => (access.allows('agent.read', {}) ? host : undefined);
  // Check the role that the sample was recorded with, so that a team that takes over a name cannot read its past.
  return ({ kind, role = '', name = '' }) => {
    if (!access.allows(kind === 'job' ? 'job.read' : 'service.read', { role, name })) return undefined;
    return request.kind === 'project' ? request.name || /^[^/]+(?=\/)/.exec(name)?.[0] : name;
  };
}

/** Returns a namer that maps volumes' ids to their names, since agents label a volume's samples only with its id. */
async function volumeNamer(
  { name, project }: SeriesRequest,
  access: Access,
  world: World,
): Promise<SubjectNamer> {
  const names = new Map<string, string>();
  const wanted = parseVolumeName(name);
  const holders = holderNames(world).filter(
    (one) => (name === '' || one === wanted.name) && (project === '' || one.startsWith(`${project}/`)),
  );
  await eachInSlices(holders, (holder) => {
    for (const volume of volumesUnder(world, holder)) {
      const {
        place,
        path,
        holder: { ordinal },
      } = volume;
      const isWanted = (wanted.ordinal ?? ordinal) === ordinal && (wanted.path ?? path) === path;
      if (place?.id && isWanted && seesVolume(access, volume))
        names.set(`${volume.role} ${volumeLabel(place.id)}`, volume.name);
    }
  });
  return ({ role, volume }) => names.get(`${role} ${volume}`);
}
