/** Finds or builds the image of each service that has `build`. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TepuiError, imageReferenceOf } from '../../../base/primitives/index.js';
import { composeLines, type BuildNeed } from '../../../workloads/spec-files/read/index.js';
import { buildArguments } from '../build/arguments.js';
import { Builder } from '../build/builder.js';
import { findDestination, type Destination } from '../build/destination.js';
import { withArgumentsInCacheKeys } from '../build/dockerfile.js';
import { buildOrder } from '../build/order.js';
import { findPush, findTag, ifPossible, pushBuild, recordUse, type Push } from '../build/pushes.js';
import { LATEST, registryTag } from '../build/tags.js';
import { buildsOf } from './builds-of.js';
import { describeOtherBuilds } from './other-builds.js';
import type { ComposeFindings, StepRun } from './steps.js';

interface FoundImage extends Push {
  readonly need: BuildNeed;
  /** The name in the file of the service that runs it. */
  readonly key: string;
  /** By digest. */
  readonly image: string;
}

const NO_REGISTRY = 'Run `tepui install registry`, or name another with `tepui registries use` or --registry';

export async function imageStep(run: StepRun): Promise<ComposeFindings> {
  const { context, operator, project } = run;
  const { builds } = project.needs;
  if (builds.length === 0) return {};
  const destination = await findDestination(context, operator);
  if (context.flags.build !== true) return lastImages(run, destination);
  if (destination === null)
    throw new TepuiError('USAGE', `--build needs a registry to push to. ${NO_REGISTRY}`);
  const missing = builds.flatMap((need) =>
    [...missingFiles(need), ...badNames(need)].map((text) => ({ path: need.at, text })),
  );
  if (missing.length > 0)
    throw new TepuiError('BAD_SPEC', composeLines(project.source, missing).join('\n       '));
  const builder = await Builder.find(context.io, context.flags.builder);
  const images = imagesByKey(await findImages(run, destination));
  const actions = buildOrder(builds).map((need) => ({
    description: `image ${destination.nameOf(need.repository)}: build with ${builder.name}, and push`,
    perform: async () => {
      const image = await build(run, need, builder, destination);
      const users = [need, ...need.borrowers.filter(({ name }) => need.names.includes(name))];
      return { images: { ...Object.assign(images, imagesByKey(users.map(({ key }) => ({ key, image })))) } };
    },
  }));
  return { answers: { images: { ...images } }, actions };
}

function imagesByKey(found: readonly Pick<FoundImage, 'key' | 'image'>[]): Record<string, string> {
  return Object.fromEntries(found.map(({ key, image }) => [key, image]));
}

/** The pushed images that the services name, except those that this run is about to build. */
async function findImages(
  { project, performs, context }: StepRun,
  destination: Destination,
): Promise<FoundImage[]> {
  const willBuild = performs && context.flags.build === true;
  const found: FoundImage[] = [];
  for (const need of project.needs.builds) {
    const borrowers = need.borrowers.filter(({ name }) => !willBuild || !need.names.includes(name));
    if (willBuild && borrowers.length === 0) continue;
    const lookUp = destination.use(buildsOf(project, need, performs), async (repository) => {
      const pushes = new Map([[need.key, willBuild ? null : await findPush(repository, need)]]);
      for (const { key, name } of borrowers) pushes.set(key, await findTag(repository, registryTag(name)));
      for (const [key, push] of pushes) {
        if (push === null) continue;
        found.push({ ...push, need, key, image: `${destination.nameOf(need.repository)}@${push.digest}` });
        if (performs) await ifPossible(recordUse(repository, push, destination.isOwn));
      }
    });
    await (willBuild && !destination.isOwn ? ifPossible(lookUp) : lookUp);
  }
  return found;
}

/** As in Compose, a service that also has `image` can do without a build. */
async function lastImages(run: StepRun, destination: Destination | null): Promise<ComposeFindings> {
  const { project } = run;
  const { builds } = project.needs;
  const found = destination === null ? [] : await findImages(run, destination);
  const pushed = imagesByKey(found);
  const unbuilt = builds.filter(({ key }) => !Object.hasOwn(pushed, key));
  const lacking = unbuilt.filter(({ image }) => image === undefined);
  if (lacking.length > 0) {
    const which = lacking.map(({ key }) => key).join(', ');
    const text =
      destination === null
        ? `no image of ${which} has been built, and there is no registry. ${NO_REGISTRY}; then add --build`
        : `no image of ${which} has been pushed to ${destination.name}; run \`tepui apply --build\``;
    throw new TepuiError('USAGE', composeLines(project.source, [{ path: lacking[0]!.at, text }])[0]!);
  }
  const notes = [];
  for (const need of unbuilt)
    notes.push({
      path: need.at,
      text: `was never built, so ${need.image} is pulled; --build builds it${await describeOtherBuilds(run, destination, need)}`,
    });
  return {
    answers: { images: { ...pushed, ...Object.fromEntries(unbuilt.map(({ key, image }) => [key, image!])) } },
    warnings: composeLines(project.source, notes),
    // A diff shows only digests.
    notes: found
      .filter(({ need, key }) => key === need.key && need.image !== undefined)
      .filter(({ need, image }) => project.answers.deployed?.get(need.name)?.image !== image)
      .map(({ need, digest }) => `${need.name}: the build of ${need.image} is ${digest}`),
  };
}

function badNames({ image, build: { tags = [] } }: BuildNeed): string[] {
  return [image ?? [], tags]
    .flat()
    .filter((name) => imageReferenceOf(name) === null)
    .map(
      (name) =>
        `${name} is not an image's name; a tag needs one or more letters, digits, dots, dashes or underscores`,
    );
}

function missingFiles({
  build: { context, dockerfile = 'Dockerfile', dockerfile_inline: inline },
}: BuildNeed): string[] {
  if (!path.isAbsolute(context)) return [];
  if (!existsSync(context)) return [`the context ${context} does not exist`];
  const file = path.resolve(context, dockerfile);
  return inline !== undefined || existsSync(file)
    ? []
    : [`${file} does not exist; name the file with dockerfile`];
}

/** Resolves with the image's name by digest. */
async function build(
  { context, project }: StepRun,
  need: BuildNeed,
  builder: Builder,
  destination: Destination,
): Promise<string> {
  const { source } = project;
  const repository = destination.nameOf(need.repository);
  const scratch = await mkdtemp(path.join(tmpdir(), 'tepui-build-'));
  try {
    const inlineFile = path.join(scratch, 'Dockerfile');
    const rewritten = builder.name === 'docker' ? null : withArgumentsInCacheKeys(need.build);
    await writeFile(inlineFile, rewritten ?? need.build.dockerfile_inline ?? '');
    const call = { builder: builder.name, need, source, tag: `${repository}:${LATEST}`, inlineFile };
    const { args, env } = buildArguments({
      ...call,
      isRewritten: rewritten !== null,
      environment: context.io.env,
    });
    await builder.run(args, { env, shown: !context.json });
    const digest = await destination.use(buildsOf(project, need, true), (one) =>
      pushBuild(one, need, builder, scratch),
    );
    return `${repository}@${digest}`;
  } catch (cause) {
    if (!(cause instanceof TepuiError)) throw cause;
    const [line] = composeLines(source, [{ path: need.at, text: cause.message }]);
    throw new TepuiError(cause.code, line!, { cause });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
