/** `build`. The mapper only says what to build; `apply` answers with each image's digest. */
import { asLabel } from './names.js';
import type { Frame, Workload } from './frame.js';

/** Until `apply` has answered. No registry has this name. */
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

/** Sets `image` of each service that has `build`, or that names the image of one. */
export function mapBuilds(frame: Frame): void {
  const workloads = [...frame.workloads.values()];
  const built = workloads.filter(({ service }) => service.build !== undefined);
  for (const one of built) needBuild(frame, one);
  for (const { service, key, at, draft } of workloads) {
    const source = built.find((one) =>
      service.build === undefined ? isSameImage(one.service.image, service.image) : one.key === key,
    );
    if (source === undefined) continue;
    const { images = {} } = frame.answers;
    const image = Object.hasOwn(images, source.key)
      ? images[source.key]
      : `${UNBUILT}/${repositoryOf(frame, source)}`;
    draft.set('image', image, [...at, source.key === key ? 'build' : 'image']);
    if (draft.get('pull') !== undefined) draft.set('pull', 'missing', at);
  }
}

function isSameImage(a: string | undefined, b: string | undefined): boolean {
  return a !== undefined && a.replace(/:latest$/, '') === b?.replace(/:latest$/, '');
}

function repositoryOf({ group }: Frame, { key }: Workload): string {
  return `${group}/${asLabel(key)}`;
}

function needBuild(frame: Frame, workload: Workload): void {
  const { key, service } = workload;
  const [build, at] = [service.build!, [...workload.at, 'build']];
  // A master has no files, and refuses this.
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
  for (const [name, value] of Object.entries(contexts))
    if (value.startsWith('service:'))
      frame.error(
        [...at, 'additional_contexts', name],
        "another service's image cannot be a context; use a stage of one Dockerfile",
      );
  frame.needs.builds.push({
    name: workload.name,
    key,
    at,
    repository: repositoryOf(frame, workload),
    build,
    platform,
    image: service.image,
  });
}
