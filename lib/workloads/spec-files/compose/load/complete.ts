/** Turns the merged files into the canonical project, by applying profiles, defaults, and what other keys imply. */
import type { VariableLookup } from '../../../../base/documents/index.js';
import { checkProject, resourcesUsedBy, secretsOfRoutes, RESOURCE_KINDS } from './consistency.js';
import { withInherited, withVariables } from './env-files.js';
import type { Loading } from './loading.js';
import { absolutePath } from './paths.js';
import {
  childAt,
  derivedValue,
  entriesOf,
  itemsOf,
  mapChildren,
  mapField,
  measureTree,
  sectionFrom,
  textAt,
  withDefaults,
  withFields,
} from './tree.js';
import type { YamlTree } from './tree.js';

/** The most active services in a project. One request to the masters can apply or delete no more. */
const MAX_SERVICES = 2000;

export interface ComposeSelection {
  readonly name: string;
  readonly profiles: readonly string[];
  readonly variables: VariableLookup;
}

export function completeProject(
  merged: YamlTree,
  { name, profiles, variables }: ComposeSelection,
  loading: Loading,
): { readonly tree: YamlTree; readonly inactiveServices: string[] } {
  const empty = sectionFrom(merged, {});
  const all = childAt(merged, 'services') ?? empty;
  const inactive = new Map([...entriesOf(all)].filter(([, service]) => !isActive(service, profiles)));
  checkSize(merged, entriesOf(all).size - inactive.size, loading);
  const offered = new Set([...entriesOf(all).values()].flatMap(profilesOf));
  for (const profile of profiles.filter((one) => one !== '*' && !offered.has(one)))
    loading.warn(
      '',
      `no service has the profile ${profile}${offered.size > 0 ? `. There are: ${[...offered].join(', ')}` : ''}`,
    );
  const services = mapChildren(all, (service, key) =>
    inactive.has(key) ? undefined : completeService(withVariables(service, variables, loading), inactive),
  );
  const active = [...entriesOf(services).values()];
  const used = [...active.flatMap(resourcesUsedBy), ...[merged, ...active].flatMap(secretsOfRoutes)];
  const resources = RESOURCE_KINDS.map((kind): [string, YamlTree] => {
    const keys = new Set(used.filter((use) => use.kind === kind).map((use) => use.name));
    const defined = withDefaults(
      childAt(merged, kind) ?? empty,
      kind === 'networks' ? { default: empty } : {},
    );
    const kept = mapChildren(defined, (resource, key) => {
      if (!keys.has(key)) return undefined;
      if (kind === 'models') return resource;
      const isExternal = childAt(resource, 'external')?.value === true;
      return withLocalDevice(withDefaults(resource, { name: isExternal ? key : `${name}_${key}` }), loading);
    });
    return [kind, kept];
  });
  const named = derivedValue(childAt(merged, 'name') ?? merged, name);
  const tree = withFields(merged, { name: named, services, ...Object.fromEntries(resources) });
  checkProject(tree, inactive, loading);
  return { tree, inactiveServices: [...inactive.keys()] };
}

function checkSize(project: YamlTree, serviceCount: number, loading: Loading): void {
  if (serviceCount > MAX_SERVICES)
    loading.abort(
      project,
      `the project has more than ${MAX_SERVICES} active services. Split it into several projects`,
    );
  const shared = childAt(project, 'x-tepui');
  if (shared === undefined) return;
  // Each service gets a copy of the top-level `x-tepui`, so count its size once for each.
  const [values, characters] = measureTree(shared);
  loading.count(shared, values * serviceCount, characters * serviceCount);
}

function profilesOf(service: YamlTree): string[] {
  return itemsOf(childAt(service, 'profiles')).map((profile) => textAt(profile)!);
}

function isActive(service: YamlTree, profiles: readonly string[]): boolean {
  const own = profilesOf(service);
  return own.length === 0 || profiles.includes('*') || own.some((profile) => profiles.includes(profile));
}

function completeService(written: YamlTree, inactive: ReadonlyMap<string, YamlTree>): YamlTree {
  let service = mapChildren(written, (child, key) =>
    child.value === '' && !key.startsWith('x-') ? undefined : child,
  );
  service = mapField(service, 'build', completeBuild);
  service = mapField(service, 'secrets', (secrets) =>
    mapChildren(secrets, (secret) =>
      withDefaults(secret, { target: `/run/secrets/${textAt(secret, 'source')}` }),
    ),
  );
  service = mapField(service, 'pre_start', (hooks) =>
    mapChildren(hooks, (hook) => withDefaults(hook, { image: textAt(service, 'image') })),
  );
  service = mapField(service, 'deploy', (deploy) =>
    withDefaults(deploy, { replicas: childAt(service, 'scale') }),
  );
  const hasOwnNetwork = ['network_mode', 'provider'].some((key) => entriesOf(service).has(key));
  if (entriesOf(childAt(service, 'networks')).size === 0)
    service = withFields(service, {
      networks: hasOwnNetwork ? undefined : sectionFrom(service, { default: null }),
    });
  return withFields(service, { depends_on: dependenciesOf(service, inactive) });
}

function completeBuild(build: YamlTree): YamlTree {
  const withArguments = mapField(build, 'args', (args) =>
    mapChildren(withInherited(args), (argument) => (argument.value === null ? undefined : argument)),
  );
  return entriesOf(build).has('dockerfile_inline')
    ? withArguments
    : withDefaults(withArguments, { dockerfile: 'Dockerfile' });
}

/** Returns a service's written and implied dependencies, without those that are both optional and inactive. */
function dependenciesOf(service: YamlTree, inactive: ReadonlyMap<string, YamlTree>): YamlTree | undefined {
  const written = childAt(service, 'depends_on');
  const dependencies = new Map(entriesOf(written));
  const imply = (source: YamlTree | undefined, pattern: RegExp, restart: boolean): void => {
    const name = pattern.exec(textAt(source) ?? '')?.[1];
    if (name !== undefined && !dependencies.has(name))
      dependencies.set(name, sectionFrom(source!, { restart }));
  };
  for (const link of itemsOf(childAt(service, 'links'))) imply(link, /^([^:]+)/, true);
  for (const key of ['network_mode', 'ipc', 'pid', 'uts'])
    imply(childAt(service, key), /^service:(.*)/, true);
  for (const source of itemsOf(childAt(service, 'volumes_from')))
    imply(source, /^(?!container:)([^:]+)/, false);
  const completed = mapChildren(derivedValue(written ?? service, dependencies), (dependency, name) =>
    inactive.has(name) && childAt(dependency, 'required')?.value === false
      ? undefined
      : withDefaults(dependency, { condition: 'service_started', required: true }),
  );
  return entriesOf(completed).size === 0 ? undefined : completed;
}

/** Makes `device` absolute in a local volume that is a bind mount, where the path may be relative. */
function withLocalDevice(volume: YamlTree, loading: Loading): YamlTree {
  if (textAt(volume, 'driver') !== 'local' || textAt(volume, 'driver_opts', 'o') !== 'bind') return volume;
  return mapField(volume, 'driver_opts', (options) =>
    mapField(options, 'device', (device) => absolutePath(device, loading)),
  );
}
