/** Stores a service's builds under their names, and finds them again. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { BuildNeed } from '../../../workloads/spec-files/read/index.js';
import type { Builder } from './builder.js';
import type { ImageRepository } from './destination.js';
import { IDENTIFIED, LATEST, LATEST_NAMED, UNNAMED, registryTag, unnamedTag } from './tags.js';

export interface Push {
  /** Where the next apply finds it. */
  readonly tag: string;
  readonly digest: string;
  /** Why it may not be the build that the file means. */
  readonly doubt?: string;
  /** Release 0.3.0 pushed it, the service runs it, and nothing was built since. So the file has its name. */
  readonly isIdentified?: boolean;
}

export async function findTag(repository: ImageRepository, tag: string): Promise<Push | null> {
  const digest = await repository.find(tag);
  return digest === null ? null : { tag, digest };
}

/** The last push, if release 0.3.0 made it. */
async function findUnnamedLatest(repository: ImageRepository): Promise<Push | null> {
  const latest = await findTag(repository, LATEST);
  return latest === null || latest.digest === (await repository.find(LATEST_NAMED)) ? null : latest;
}

/** The build that has the name in the service's `image`. `deployed` is the image that the service has now. */
export async function findPush(
  repository: ImageRepository,
  { image, names: [name = ''] }: BuildNeed,
  deployed: string | undefined,
): Promise<Push | null> {
  if (image === undefined) return findTag(repository, LATEST);
  const unnamed = await findUnnamedLatest(repository);
  if (unnamed !== null && name.endsWith(`:${LATEST}`)) return unnamed;
  const named = await findTag(repository, registryTag(name));
  if (named !== null)
    return unnamed === null || unnamed.digest === named.digest
      ? named
      : {
          ...named,
          doubt: `uses the build of ${image}, and not the later one that Tepui 0.3.0 pushed as \`latest\`; upgrade the tepui that builds`,
        };
  const old = unnamed ?? (await findSuperseded(repository, name, deployed));
  const age = unnamed === null ? ' and is older than the last build, so check the tag' : '';
  const doubt = `no build is recorded as ${image}, so the image that Tepui 0.3.0 pushed as \`latest\` is used, which may be another version${age}; --build builds ${image}`;
  const isIdentified = unnamed !== null && isDeployed(unnamed, deployed);
  return old && { tag: unnamedTag(name), digest: old.digest, doubt, isIdentified };
}

function isDeployed({ digest }: Push, deployed: string | undefined): boolean {
  return deployed?.endsWith(`@${digest}`) === true;
}

/** After a later build, the push of release 0.3.0 serves any name, unless it is known to have another. */
async function findSuperseded(
  repository: ImageRepository,
  name: string,
  deployed: string | undefined,
): Promise<Push | null> {
  const known = await findTag(repository, unnamedTag(name));
  if (known !== null) return known;
  const old = await findTag(repository, UNNAMED);
  if (old === null || isDeployed(old, deployed)) return old;
  return (await repository.find(IDENTIFIED)) === old.digest ? null : old;
}

/**
 * Records that an apply uses the push. In the cluster's own registry, `prune` keeps the tags that were written last, so
 * these are written each time, and `IDENTIFIED` first: it must not outlast the name.
 */
export async function recordUse(repository: ImageRepository, push: Push, isOwn: boolean): Promise<void> {
  if (push.tag === LATEST || (!isOwn && push.doubt === undefined)) return;
  for (const tag of push.isIdentified === true ? [IDENTIFIED, push.tag] : [push.tag])
    if (isOwn || (await repository.find(tag)) !== push.digest) await repository.setTag(tag, push.digest);
}

/** Resolves with the digest. */
export async function pushBuild(
  repository: ImageRepository,
  { image, names }: BuildNeed,
  builder: Builder,
  scratch: string,
): Promise<string> {
  const tags = [LATEST_NAMED, ...names.map(registryTag)];
  if (image !== undefined) {
    await ifPossible(keepUnnamed(repository));
    // The earlier apply of this name may only have lacked --build, so it no longer identifies the push of 0.3.0.
    if ((await ifPossible(repository.find(unnamedTag(names[0]!)))) !== null) tags.push(IDENTIFIED);
  }
  return repository.push(builder, tags, scratch);
}

async function keepUnnamed(repository: ImageRepository): Promise<void> {
  const unnamed = await findUnnamedLatest(repository);
  if (unnamed !== null) await repository.setTag(UNNAMED, unnamed.digest);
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
