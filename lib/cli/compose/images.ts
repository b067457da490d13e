/** Finds or builds the image of each service that has `build`. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TepuiError } from '../../base/index.js';
import { composeLines, type BuildNeed } from '../../spec/read/index.js';
import { buildArguments } from '../build/arguments.js';
import { Builder } from '../build/builder.js';
import { TAG, findDestination, type Destination } from '../build/destination.js';
import type { Findings, StepRun } from './steps.js';

const NO_REGISTRY = 'Run `tepui install registry`, or name another with `tepui registries use` or --registry';

export async function imageStep(run: StepRun): Promise<Findings> {
  const { context, operator, project } = run;
  const { builds } = project.needs;
  if (builds.length === 0) return {};
  const destination = await findDestination(context, operator);
  if (context.flags.build !== true) return lastImages(run, destination);
  if (destination === null)
    throw new TepuiError('USAGE', `--build needs a registry to push to. ${NO_REGISTRY}`);
  const missing = builds.flatMap((need) => missingFiles(need).map((text) => ({ path: need.at, text })));
  if (missing.length > 0)
    throw new TepuiError('BAD_SPEC', composeLines(project.source, missing).join('\n       '));
  const builder = await Builder.find(context.io, context.flags.builder);
  const images = run.performs ? {} : await pushedImages(builds, destination);
  const actions = builds.map((need) => ({
    description: `image ${destination.name}/${need.repository}: build with ${builder.name}, and push`,
    perform: async () => ({
      images: { ...Object.assign(images, { [need.key]: await build(run, need, builder, destination) }) },
    }),
  }));
  return { answers: { images: { ...images } }, actions };
}

async function pushedImages(
  builds: readonly BuildNeed[],
  destination: Destination,
): Promise<Record<string, string>> {
  const images: [string, string][] = [];
  for (const { key, repository } of builds) {
    const digest = await destination.lastPushed(repository);
    if (digest !== null) images.push([key, `${destination.name}/${repository}@${digest}`]);
  }
  return Object.fromEntries(images);
}

/** As in Compose, a service that also has `image` can do without a build. */
async function lastImages({ project }: StepRun, destination: Destination | null): Promise<Findings> {
  const { builds } = project.needs;
  const pushed = destination === null ? {} : await pushedImages(builds, destination);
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
  const notes = unbuilt.map(({ at, image }) => ({
    path: at,
    text: `was never built, so ${image} is pulled; --build builds it`,
  }));
  return {
    answers: { images: { ...pushed, ...Object.fromEntries(unbuilt.map(({ key, image }) => [key, image!])) } },
    warnings: composeLines(project.source, notes),
  };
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
  const repository = `${destination.name}/${need.repository}`;
  const scratch = await mkdtemp(path.join(tmpdir(), 'tepui-build-'));
  try {
    const inlineFile = path.join(scratch, 'Dockerfile');
    await writeFile(inlineFile, need.build.dockerfile_inline ?? '');
    const call = { builder: builder.name, need, source, tag: `${repository}:${TAG}`, inlineFile };
    const { args, env } = buildArguments({ ...call, environment: context.io.env });
    await builder.run(args, { env, shown: !context.json });
    return `${repository}@${await destination.push(builder, need.repository, scratch)}`;
  } catch (cause) {
    if (!(cause instanceof TepuiError)) throw cause;
    const [line] = composeLines(source, [{ path: need.at, text: cause.message }]);
    throw new TepuiError(cause.code, line!, { cause });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
