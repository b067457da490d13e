// Decides who may name an image of the cluster's registry, an archive or an upload in a spec. A caller who may write a stored spec
// may also use what that spec names, so a team can change a spec that an admin has stored for it.
import { SELF, type LaunchRights } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  fileRefusal,
  holdsFile,
  imageRefusal,
  isUploadComplete,
  mayRunFrom,
  ownRepositoryOf,
} from '../../../cluster/master/index.js';
import { storedFileOf, type StoredFile } from '../../../protocol/wire/index.js';
import { containersOf, type Spec } from '../../../workloads/spec/index.js';
import { liveRecord } from '../api/references.js';
import { mayWrite } from '../api/rights.js';
import { storedSpecs } from '../api/upload-users.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { containerRights } from '../launch/index.js';
import { ServiceRecords } from '../services/records.js';
import { withPackageTargets } from './packages.js';
import { repositoryRoles, type ContentContext } from './repositories.js';

function filesOf(spec: Spec): StoredFile[] {
  const uploads = [spec.bundle?.upload, spec.upload];
  return [
    ...uploads.flatMap((id) => (id === undefined ? [] : ({ kind: 'upload', id } as const))),
    ...containersOf(spec).flatMap(({ uris }) => uris.flatMap(({ uri }) => storedFileOf(uri) ?? [])),
  ];
}

function mayWriteSome({ world, access }: ContentContext, names: (spec: Spec) => boolean): boolean {
  const writer = withPackageTargets(world, access);
  return storedSpecs(world).some((spec) => names(spec) && mayWrite(writer, spec));
}

export function mayUseFile(context: ContentContext, file: StoredFile): boolean {
  return (
    holdsFile(context.stateMachine, context.access, file) ||
    mayWriteSome(context, (spec) => filesOf(spec).some(({ id }) => id === file.id))
  );
}

/** Whether the spec names the image `wanted`, or has a tag that is pinned to it. `tepui run --like` names the pinned image. */
function runsImage(world: World, spec: Spec, wanted: string): boolean {
  const isPinned = (image: string): boolean =>
    wanted.startsWith(`${image}@`) &&
    Object.values(new ServiceRecords(world, spec.name).status()?.pins ?? {}).some(
      (digests) => wanted === `${image}@${digests[image]}`,
    );
  return containersOf(spec).some(({ image }) => image !== undefined && (image === wanted || isPinned(image)));
}

export function checkImage(context: ContentContext, image: string, rights: LaunchRights): void {
  const { stateMachine, world, access } = context;
  const repository = ownRepositoryOf(stateMachine, image);
  if (repository === undefined || mayRunFrom(access, repositoryRoles(context, repository), rights)) return;
  if (!mayWriteSome(context, (spec) => runsImage(world, spec, image))) throw imageRefusal(access, image);
}

/**
 * Throws unless the caller may use the spec's images and files. A dry run checks only
 * images: it comes before the archives are sent, and stores nothing.
 */
export function checkContent(context: ContentContext, spec: Spec, isDryRun: boolean): void {
  for (const one of containersOf(spec))
    if (one.image !== undefined) checkImage(context, one.image, containerRights(spec.role, one, SELF));
  for (const file of isDryRun ? [] : filesOf(spec)) if (!mayUseFile(context, file)) throw fileRefusal(file);
  if (!isDryRun) checkUploadIsComplete(context, spec);
}

/**
 * Throws if the spec newly names an incomplete upload. No task could start, or the upload's
 * sender could later choose what the tasks run.
 */
function checkUploadIsComplete({ stateMachine, world }: ContentContext, { kind, name, upload }: Spec): void {
  if (upload === undefined || isUploadComplete(stateMachine, upload)) return;
  if (liveRecord(world, ownerOf(kind, name))?.spec.upload === upload) return;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `${kind} ${name}: upload: the masters have no complete upload with this id. Name a local directory, and apply the file with \`tepui apply\``,
  );
}
