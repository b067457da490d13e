/** Checks the rules of Compose that involve several keys, such as that every reference names something defined. */
import type { KeyPath } from '../../../../base/documents/index.js';
import { findCycleIn } from '../../../spec/index.js';
import type { Loading } from './loading.js';
import { childAt, entriesOf, itemsOf, textAt, type Entries, type YamlTree } from './tree.js';

export const RESOURCE_KINDS = ['networks', 'volumes', 'secrets', 'configs', 'models'] as const;

interface Use {
  readonly kind: (typeof RESOURCE_KINDS)[number];
  readonly name: string;
  readonly at: YamlTree;
}

/** The service keys that have an equivalent under `deploy`, each with the path of that equivalent. */
const TWINS: readonly (readonly [string, KeyPath])[] = [
  ['scale', ['replicas']],
  ['cpus', ['resources', 'limits', 'cpus']],
  ['mem_limit', ['resources', 'limits', 'memory']],
  ['pids_limit', ['resources', 'limits', 'pids']],
  ['mem_reservation', ['resources', 'reservations', 'memory']],
];

export function resourcesUsedBy(service: YamlTree): Use[] {
  const byKey = (kind: Use['kind']): Use[] =>
    [...entriesOf(childAt(service, kind))].map(([name, at]) => ({ kind, name, at }));
  const bySource = (kind: Use['kind'], items: readonly YamlTree[]): Use[] =>
    items.flatMap((at) => {
      const name = textAt(at, 'source');
      return name === undefined ? [] : [{ kind, name, at }];
    });
  const volumes = itemsOf(childAt(service, 'volumes')).filter((mount) => textAt(mount, 'type') === 'volume');
  return [
    ...byKey('networks'),
    ...byKey('models'),
    ...bySource('volumes', volumes),
    ...bySource('configs', itemsOf(childAt(service, 'configs'))),
    ...bySource('secrets', itemsOf(childAt(service, 'secrets'))),
    ...bySource('secrets', itemsOf(childAt(service, 'build', 'secrets'))),
  ];
}

/**
 * Returns the secrets that `basicAuth` names under `x-tepui`. The file need not define them, since the cluster may have
 * them.
 */
export function secretsOfRoutes(owner: YamlTree): Use[] {
  return itemsOf(childAt(owner, 'x-tepui', 'ports'))
    .flatMap((port) => childAt(port, 'lb') ?? [])
    .flatMap((lb) => [lb, ...itemsOf(childAt(lb, 'routes'))])
    .flatMap((at): Use[] => {
      const name = textAt(at, 'basicAuth');
      return name === undefined ? [] : [{ kind: 'secrets', name, at }];
    });
}

/** Checks the whole project, and throws one error that lists all faults. */
export function checkProject(project: YamlTree, inactive: Entries, loading: Loading): void {
  const services = entriesOf(childAt(project, 'services'));
  for (const service of services.values()) {
    checkService(service, loading);
    for (const { kind, name, at } of resourcesUsedBy(service)) {
      if (childAt(project, kind, name) !== undefined) continue;
      const asPath = kind === 'volumes' ? `, or write ./${name} for a path` : '';
      loading.refuse(at, `${name} is not defined. Add it under the top-level \`${kind}\`${asPath}`);
    }
    for (const [name, at] of entriesOf(childAt(service, 'depends_on'))) {
      const profile = textAt(inactive.get(name), 'profiles', 0);
      if (profile !== undefined)
        loading.refuse(
          at,
          `the service ${name} is not active. Use \`tepui apply --profile ${profile}\`, or give this service that profile too`,
        );
      else if (!services.has(name))
        loading.refuse(at, `there is no service ${name}. Correct the name, or define it`);
    }
  }
  checkResources(project, loading);
  checkCycles(services, loading);
  loading.throwFaults();
}

function checkService(service: YamlTree, loading: Loading): void {
  const refuseBoth = (parent: YamlTree | undefined, first: string, second: string): void => {
    const at = childAt(parent, second);
    if (at !== undefined && childAt(parent, first) !== undefined)
      loading.refuse(at, `cannot go with ${first}: remove one`);
  };
  if (!['image', 'build', 'provider'].some((key) => entriesOf(service).has(key)))
    loading.refuse(service, 'needs an `image` or a `build`');
  const provider = childAt(service, 'provider');
  if (provider !== undefined && textAt(provider, 'type') === undefined)
    loading.refuse(provider, 'needs the key type');
  refuseBoth(service, 'network_mode', 'networks');
  refuseBoth(childAt(service, 'build'), 'dockerfile', 'dockerfile_inline');
  for (const [key, path] of TWINS) {
    const [own, twin] = [childAt(service, key), childAt(service, 'deploy', ...path)];
    if (own !== undefined && twin !== undefined && own.value !== twin.value)
      loading.refuse(own, `differs from deploy.${path.join('.')}: remove one`);
  }
  const platform = childAt(service, 'platform');
  const built = itemsOf(childAt(service, 'build', 'platforms'));
  if (platform !== undefined && built.length > 0 && !built.some(({ value }) => value === platform.value))
    loading.refuse(platform, 'is not among build.platforms: add it there');
  const replicas = (childAt(service, 'scale') ?? childAt(service, 'deploy', 'replicas'))?.value;
  const containerName = childAt(service, 'container_name');
  if (containerName !== undefined && typeof replicas === 'number' && replicas > 1)
    loading.refuse(containerName, `${replicas} replicas cannot share one name: remove this key`);
  const targets = new Set<string | undefined>();
  for (const mount of [...itemsOf(childAt(service, 'tmpfs')), ...itemsOf(childAt(service, 'volumes'))]) {
    const target = textAt(mount, 'target') ?? textAt(mount)?.split(':')[0];
    if (targets.has(target)) loading.refuse(mount, `${target} is in \`tmpfs\` already: remove one`);
    targets.add(target);
  }
}

function checkResources(project: YamlTree, loading: Loading): void {
  const each = (kind: string): YamlTree[] => [...entriesOf(childAt(project, kind)).values()];
  const isExternal = (resource: YamlTree): boolean => childAt(resource, 'external')?.value === true;
  for (const [kind, sources] of [
    ['secrets', ['file', 'environment']],
    ['configs', ['file', 'environment', 'content']],
  ] as const) {
    for (const resource of each(kind)) {
      const given = sources.filter(
        (key) => (textAt(resource, key) ?? '') !== '' || (key === 'content' && entriesOf(resource).has(key)),
      );
      if (given.length > 1) loading.refuse(resource, `has both ${given[0]} and ${given[1]}: remove one`);
      if (given.length === 0 && !isExternal(resource))
        loading.refuse(resource, `needs ${sources.join(', ')} or \`external: true\``);
    }
  }
  for (const volume of each('volumes').filter(isExternal)) {
    for (const [key, at] of entriesOf(volume))
      if (!/^(?:name$|external$|x-)/.test(key))
        loading.refuse(at, 'an external volume has only a name: remove this key');
  }
  for (const model of each('models'))
    if (textAt(model, 'model') === undefined) loading.refuse(model, 'needs the key model');
}

function checkCycles(services: Entries, loading: Loading): void {
  const dependenciesOf = (name: string): Entries => entriesOf(childAt(services.get(name), 'depends_on'));
  const cycle = findCycleIn(
    new Map([...services.keys()].map((name) => [name, [...dependenciesOf(name).keys()]])),
  );
  if (cycle !== undefined)
    loading.refuse(
      dependenciesOf(cycle[0]!).get(cycle[1]!)!,
      `there is a cycle: ${cycle.join(' → ')}. Remove one dependency`,
    );
}
