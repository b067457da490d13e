/** Stores a service's builds under their names, and finds them again. */
import { TepuiError } from '../../base/index.js';
import type { BuildNeed } from '../../spec/read/index.js';
import type { Builder } from './builder.js';
import type { Repository } from './destination.js';
import { LATEST, LATEST_NAMED, UNNAMED, registryTag, unnamedTag } from './tags.js';

export interface Push {
  /** Where the next apply finds it. */
  readonly tag: string;
  readonly digest: string;
  /** Why it may not be the build that the file means. */
  readonly doubt?: string;
}

export async function findTag(repository: Repository, tag: string): Promise<Push | null> {
  const digest = await repository.find(tag);
  return digest === null ? null : { tag, digest };
}

/** The last push, if release 0.3.0 made it. */
async function findUnnamedLatest(repository: Repository): Promise<Push | null> {
  const latest = await findTag(repository, LATEST);
  return latest === null || latest.digest === (await repository.find(LATEST_NAMED)) ? null : latest;
}

/** The build that has the name in the service's `image`. `deployed` is the image that the service has now. */
export async function findPush(
  repository: Repository,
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
  const doubt = `no build is recorded as ${image}, so the image that Tepui 0.3.0 pushed as \`latest\` is used, which may be another version; --build builds ${image}`;
  return old && { tag: unnamedTag(name), digest: old.digest, doubt };
}

/** After a later build, the push of release 0.3.0 serves only the names that it has run under. Any other may be mistyped. */
async function findSuperseded(
  repository: Repository,
  name: string,
  deployed: string | undefined,
): Promise<Push | null> {
  const known = await findTag(repository, unnamedTag(name));
  if (known !== null) return known;
  const old = await findTag(repository, UNNAMED);
  return old !== null && deployed?.endsWith(`@${old.digest}`) === true ? old : null;
}

/** Resolves with the digest. */
export async function pushBuild(
  repository: Repository,
  { image, names }: BuildNeed,
  builder: Builder,
  scratch: string,
): Promise<string> {
  if (image !== undefined && !names[0]!.endsWith(`:${LATEST}`)) await ifPossible(keepUnnamed(repository));
  return repository.push(builder, [LATEST_NAMED, ...names.map(registryTag)], scratch);
}

async function keepUnnamed(repository: Repository): Promise<void> {
  const unnamed = await findUnnamedLatest(repository);
  if (unnamed !== null) await repository.setTag(UNNAMED, unnamed.digest);
}

/** For what an apply can do without: a host may have no tool that reads a registry, and a full registry takes no tag. */
export function ifPossible<T>(work: Promise<T>): Promise<T | null> {
  return work.catch((error: unknown) => {
    if (error instanceof TepuiError && error.code === 'BUILD_FAILED') return null;
    throw error;
  });
}
