/** Stores a service's builds under their names, and finds them again. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { BuildNeed } from '../../../workloads/spec-files/read/index.js';
import type { Builder } from './builder.js';
import type { ImageRepository } from './destination.js';
import { LATEST, LATEST_NAMED, registryTag } from './tags.js';

export interface Push {
  /** Where the next apply finds it. */
  readonly tag: string;
  readonly digest: string;
}

export async function findTag(repository: ImageRepository, tag: string): Promise<Push | null> {
  const digest = await repository.find(tag);
  return digest === null ? null : { tag, digest };
}

/** The build that has the name in the service's `image`.  */
export function findPush(
  repository: ImageRepository,
  { image, names: [name = ''] }: BuildNeed,
): Promise<Push | null> {
  return findTag(repository, image === undefined ? LATEST : registryTag(name));
}

/**
 * Records that an apply uses the push. In the cluster's own registry, `prune` keeps the tags that were written last, so
 * the tag is written each time.
 */
export async function recordUse(repository: ImageRepository, push: Push, isOwn: boolean): Promise<void> {
  if (isOwn && push.tag !== LATEST) await repository.setTag(push.tag, push.digest);
}

/** Resolves with the digest. */
export function pushBuild(
  repository: ImageRepository,
  { names }: BuildNeed,
  builder: Builder,
  scratch: string,
): Promise<string> {
  return repository.push(builder, [LATEST_NAMED, ...names.map(registryTag)], scratch);
}

/**
 * For what an apply can do without: a host may have no tool that reads a registry, a full registry takes no tag, and
 * another role's repository is closed.
 */
export function ifPossible<T>(work: Promise<T>): Promise<T | null> {
  return work.catch((error: unknown) => {
    if (error instanceof TepuiError && ['BUILD_FAILED', 'PERMISSION_DENIED'].includes(error.code))
      return null;
    throw error;
  });
}
