/** Maps the key `build`. The mapper only says what to build; `apply` builds the images, and maps again with their digests. */
import { imageReferenceOf } from '../../../../base/primitives/index.js';
import { asLabel } from './names.js';
import type { BuildNeed, ComposeFrame, ComposeWorkload } from './frame.js';

/** The placeholder registry of an image that `apply` has not built yet. No real registry has this name. */
const UNBUILT = 'not-built.invalid';

const IGNORED = {
  cache_from: "only the builder's own cache is used",
  cache_to: "only the builder's own cache is used",
  entitlements: 'a build gets no further privileges',
  privileged: 'a build gets no further privileges',
  isolation: 'the builder chooses that',
  provenance: 'no attestations are pushed',
  sbom: 'no attestations are pushed',
} as const;

/** Sets `image` for each service that has `build`, or that uses the image which another service builds. */
export function mapBuilds(frame: ComposeFrame): void {
  const workloads = [...frame.workloads.values()];
  const built = workloads.filter(({ service }) => service.build !== undefined);
  const { images = {} } = frame.answers;
  const borrowers = new Map(built.map((one) => [one, [] as BuildNeed['borrowers'][number][]]));
  for (const workload of workloads) {
    const { service, key, at, draft } = workload;
    const name = localImageName(service.image ?? '');
    const source = service.build === undefined ? built.find((one) => isImageOf(frame, one, name)) : workload;
    const lender = source === undefined ? findLender(frame, built, name) : undefined;
    if (lender !== undefined) borrowers.get(lender)!.push({ key, name });
    if (service.pull_policy === 'never' && (source ?? lender) === undefined)
      frame.warn(
        [...at, 'pull_policy'],
        'agents have only the images that they pull, so this one is pulled. Push it to a registry',
      );
    const answerKey = source?.key ?? key;
    const image = Object.hasOwn(images, answerKey)
      ? images[answerKey]
      : source && `${UNBUILT}/${repositoryOf(frame, source)}`;
    if (image === undefined) continue;
    // If the image is pulled instead of built, each service keeps its own spelling of the image's name.
    if (
      image === source?.service.image &&
      image.replace(/:latest$/, '') !== service.image?.replace(/:latest$/, '')
    )
      continue;
    draft.set('image', image, [...at, source === workload ? 'build' : 'image']);
    if (draft.get('pull') !== undefined) draft.set('pull', 'missing', at);
  }
  for (const one of built) needBuild(frame, one, borrowers.get(one)!);
}

/**
 * Normalizes an image's name, so that names which are the same to Docker are equal: `docker.io/library/app` becomes
 * `app:latest`.
 */
export function localImageName(image: string): string {
  const name = image.replace(/^(?:(?:index\.)?docker\.io\/)?(?:library\/)?/, '');
  return /:[^/]*$/.test(name) ? name : `${name}:latest`;
}

function namesOf({ project, group }: ComposeFrame, { key, service }: ComposeWorkload): string[] {
  const implicit = `${project.name}-${key}`.toLowerCase();
  const own = service.image ?? (imageReferenceOf(implicit) === null ? `${group}-${asLabel(key)}` : implicit);
  return [...new Set([own, ...(service.build?.tags ?? [])].map(localImageName))];
}

/** Returns whether `name` is the image that a service builds. It also accepts Compose 1's implicit PROJECT_SERVICE. */
function isImageOf(frame: ComposeFrame, built: ComposeWorkload, name: string): boolean {
  const older = `${frame.project.name}_${built.key}:latest`.toLowerCase();
  return name === namesOf(frame, built)[0] || (built.service.image === undefined && name === older);
}

function findLender(
  frame: ComposeFrame,
  built: readonly ComposeWorkload[],
  name: string,
): ComposeWorkload | undefined {
  const untagged = (one: string): string => one.slice(0, one.lastIndexOf(':'));
  return (
    built.find((one) => namesOf(frame, one).includes(name)) ??
    built.find((one) => namesOf(frame, one).map(untagged).includes(untagged(name)))
  );
}

function repositoryOf({ group }: ComposeFrame, { key }: ComposeWorkload): string {
  return `${group}/${asLabel(key)}`;
}

function needBuild(frame: ComposeFrame, workload: ComposeWorkload, borrowers: BuildNeed['borrowers']): void {
  const { key, service } = workload;
  const [build, at] = [service.build!, [...workload.at, 'build']];
  // Touch the project directory, so that `build` is refused when a master, which reads no files, parses the project.
  frame.attempt(at, () => frame.loaded.files.stat(frame.loaded.directory));
  for (const [name, why] of Object.entries(IGNORED)) {
    const value = build[name as keyof typeof IGNORED];
    if (value && value !== 'false' && String(value) !== '') frame.warn([...at, name], `is ignored: ${why}`);
  }
  const { platforms = [], additional_contexts: contexts = {} } = build;
  const platform = service.platform ?? (platforms.length === 1 ? platforms[0] : undefined);
  if (platforms.length > 1)
    frame.warn(
      [...at, 'platforms'],
      `only ${platform ?? "the builder's own platform"} is built; choose one with the service's platform`,
    );
  const resolved = Object.entries(contexts).map(([name, value]): [string, string] => {
    if (!value.startsWith('service:')) return [name, value];
    const other = frame.workloads.get(value.slice('service:'.length));
    if (other?.service.build !== undefined && other !== workload)
      return [name, `docker-image://${namesOf(frame, other)[0]}`];
    frame.error(
      [...at, 'additional_contexts', name],
      'must name another service that has `build`, and whose profile is active',
    );
    return [name, value];
  });
  frame.needs.builds.push({
    name: workload.name,
    key,
    at,
    repository: repositoryOf(frame, workload),
    build: { ...build, additional_contexts: Object.fromEntries(resolved) },
    platform,
    image: service.image,
    names: namesOf(frame, workload),
    borrowers,
    dependsOn: Object.keys(service.depends_on ?? {}),
  });
}
