/** Every key of a Compose file, with its reader. A key of `project.ts` that has no reader here fails to compile. */
import { commandLine } from './command-line.js';
import { devices, mounts } from './mounts.js';
import { extraHosts, labels, options, pairs, sshKeys, variables } from './pairs.js';
import { buildContext, composePath, localPath } from './paths.js';
import { ports } from './ports.js';
import type * as P from './project.js';
import {
  replacedByIdentity,
  list,
  mapping,
  namedMapping,
  oneOf,
  oneOrList,
  orBlank,
  refined,
  scalar,
  section,
  sequence,
  shortOrLong,
  spelling,
  text,
  replacedWhole,
  type Reader,
  type Readers,
} from './readers.js';
import { boolean, bytes, duration, fileMode, freeValue, integer, number } from './scalars.js';
import {
  childAt,
  derivedValue,
  isList,
  isSection,
  itemsOf,
  mapChildren,
  sectionFrom,
  textAt,
  withDefaults,
  withFields,
} from './tree.js';

const texts = list(text);
const count = integer(0);

/** Returns a reader that also accepts a short form, which stands for the value of `key` in the long form. */
function abbreviating(key: string, long: Reader): Reader {
  return (tree, loading) =>
    long(
      isSection(tree.value) ? tree : sectionFrom(tree, { [key]: derivedValue(tree, tree.value) }),
      loading,
    );
}

function emptyIfBlank(reader: Reader): Reader {
  return orBlank(reader, (tree) => sectionFrom(tree, {}));
}

/** Returns a reader that accepts a list of names, or a section with settings for each name. */
function references(reader: Reader, unset: Reader = (tree) => derivedValue(tree, null)): Reader {
  return pairs(orBlank(reader, unset));
}

function fileReferences(directory: string): Reader {
  const reference = section<P.GrantedFile>(
    { source: text, target: text, uid: text, gid: text, mode: fileMode },
    'source',
  );
  return replacedByIdentity(
    sequence(abbreviating('source', reference)),
    (item) => textAt(item, 'target') ?? `${directory}/${textAt(item, 'source')}`,
  );
}

const ulimits = mapping(
  replacedWhole(shortOrLong(integer(), section({ soft: integer(), hard: integer() }, 'soft', 'hard'))),
);

const build = section<P.Build>({
  additional_contexts: pairs(buildContext),
  args: variables,
  cache_from: texts,
  cache_to: texts,
  context: buildContext,
  dockerfile: text,
  dockerfile_inline: text,
  entitlements: texts,
  extra_hosts: extraHosts,
  isolation: text,
  labels,
  network: text,
  no_cache: boolean,
  no_cache_filter: oneOrList(text),
  platforms: texts,
  privileged: boolean,
  provenance: text,
  pull: boolean,
  sbom: text,
  secrets: fileReferences('/run/secrets'),
  shm_size: bytes,
  ssh: sshKeys,
  tags: texts,
  target: text,
  ulimits,
});

const healthTest: Reader = (tree, loading) => {
  const test = sequence(text)(
    isList(tree.value) ? tree : derivedValue(tree, [derivedValue(tree, 'CMD-SHELL'), tree]),
    loading,
  );
  if (itemsOf(test).length === 0 || /^(?:CMD|CMD-SHELL|NONE)$/.test(textAt(test, 0)!)) return test;
  return loading.refuse(tree, 'a list must begin with CMD, CMD-SHELL or NONE, as in ["CMD", "pg_isready"]');
};

const healthcheck = section<P.Healthcheck>({
  disable: boolean,
  test: replacedWhole(healthTest),
  interval: duration,
  timeout: duration,
  retries: count,
  start_period: duration,
  start_interval: duration,
});

const deviceRequest = refined(
  section<P.DeviceRequest>({
    capabilities: texts,
    count: (tree, loading) =>
      spelling(tree)?.toLowerCase() === 'all' ? derivedValue(tree, -1) : integer(-1)(tree, loading),
    device_ids: texts,
    driver: text,
    options: labels,
  }),
  (tree, loading) => {
    if (childAt(tree, 'device_ids') === undefined) return withDefaults(tree, { count: -1 });
    return childAt(tree, 'count') === undefined
      ? tree
      : loading.refuse(tree, 'has both count and device_ids: remove one');
  },
);

const gpus: Reader = (tree, loading) =>
  list(deviceRequest)(tree.value === 'all' ? derivedValue(tree, [sectionFrom(tree, {})]) : tree, loading);

const updateConfig = section<P.UpdateConfig>({
  parallelism: count,
  delay: duration,
  failure_action: text,
  monitor: duration,
  max_failure_ratio: number,
  order: oneOf('start-first', 'stop-first'),
});

const deploy = section<P.Deploy>({
  mode: text,
  endpoint_mode: text,
  replicas: count,
  labels,
  update_config: updateConfig,
  rollback_config: updateConfig,
  resources: section({
    limits: section({ cpus: number, memory: bytes, pids: integer() }),
    reservations: section({
      cpus: number,
      memory: bytes,
      generic_resources: list(section({ discrete_resource_spec: section({ kind: text, value: number }) })),
      devices: list(deviceRequest),
    }),
  }),
  restart_policy: section<P.Deploy['restart_policy']>({
    condition: text,
    delay: duration,
    max_attempts: count,
    window: duration,
  }),
  placement: section<P.Deploy['placement']>({
    constraints: texts,
    preferences: list(section({ spread: text })),
    max_replicas_per_node: count,
  }),
});

const HOOK: Readers<P.ComposeHook> = {
  command: commandLine,
  user: text,
  privileged: boolean,
  working_dir: text,
  environment: variables,
};
const hook = section(HOOK);

const watch = section<P.ComposeWatch>(
  {
    path: localPath,
    action: oneOf('rebuild', 'sync', 'restart', 'sync+restart', 'sync+exec'),
    target: text,
    ignore: oneOrList(text),
    include: oneOrList(text),
    exec: hook,
    initial_sync: boolean,
  },
  'path',
  'action',
);

const deviceRates = list(section({ path: text, rate: bytes }));

const dependency = section<P.Dependency>({
  condition: oneOf('service_started', 'service_healthy', 'service_completed_successfully'),
  required: boolean,
  restart: boolean,
});

const attachment = section<P.ComposeAttachment>({
  aliases: texts,
  driver_opts: options,
  gw_priority: integer(),
  interface_name: text,
  ipv4_address: text,
  ipv6_address: text,
  link_local_ips: texts,
  mac_address: text,
  priority: integer(),
});

/** Other accepted values of `restart`: Swarm's words, and the `false` that YAML 1.1 tools make of a bare `no`. */
const RESTART_SYNONYMS = new Map([
  ['false', 'no'],
  ['none', 'no'],
  ['', 'no'],
  ['any', 'always'],
]);

const restart = scalar('no, always, unless-stopped, on-failure or on-failure:N', (written) =>
  /^(?:no|always|unless-stopped|on-failure(?::\d+)?)$/.test(written)
    ? written
    : RESTART_SYNONYMS.get(written),
);

const pullPolicy = scalar('always, never, missing, build, daily, weekly or every_DURATION', (written) =>
  /^(?:always|never|build|if_not_present|missing|refresh|daily|weekly|every_(?:\d+[wdhms])+)$/.test(written)
    ? written.replace('if_not_present', 'missing')
    : undefined,
);

const envFile = section({ path: localPath, required: boolean, format: oneOf('raw') }, 'path');

/** Reads `dns` or `dns_search`, and drops the empty items that unset variables leave. */
const addresses = refined(oneOrList(text), (tree) =>
  mapChildren(tree, (item) => (item.value === '' ? undefined : item)),
);

const service = section<P.ComposeService & Record<'extends' | 'env_file' | 'label_file', unknown>>({
  annotations: labels,
  attach: boolean,
  blkio_config: section<P.BlockIo>({
    device_read_bps: deviceRates,
    device_read_iops: deviceRates,
    device_write_bps: deviceRates,
    device_write_iops: deviceRates,
    weight: count,
    weight_device: list(section({ path: text, weight: count })),
  }),
  build: abbreviating('context', build),
  cap_add: texts,
  cap_drop: texts,
  cgroup: oneOf('host', 'private'),
  cgroup_parent: text,
  command: commandLine,
  configs: fileReferences(''),
  container_name: text,
  cpu_count: count,
  cpu_percent: number,
  cpu_period: number,
  cpu_quota: number,
  cpu_rt_period: microseconds(),
  cpu_rt_runtime: microseconds(),
  cpu_shares: number,
  cpus: number,
  cpuset: text,
  credential_spec: section({ config: text, file: text, registry: text }),
  depends_on: references(dependency, (tree) =>
    sectionFrom(tree, { condition: 'service_started', required: true }),
  ),
  deploy,
  develop: section({ watch: list(watch) }),
  device_cgroup_rules: texts,
  devices,
  dns: addresses,
  dns_opt: texts,
  dns_search: addresses,
  domainname: text,
  entrypoint: commandLine,
  env_file: replacedByIdentity(
    oneOrList(abbreviating('path', envFile)),
    (item) => textAt(item, 'path') ?? '',
  ),
  environment: variables,
  expose: texts,
  extends: abbreviating('service', section({ service: text, file: composePath }, 'service')),
  external_links: texts,
  extra_hosts: extraHosts,
  gpus,
  group_add: texts,
  healthcheck,
  hostname: text,
  image: text,
  init: boolean,
  ipc: text,
  isolation: text,
  label_file: oneOrList(localPath),
  labels,
  links: texts,
  logging: section({ driver: text, options }),
  mac_address: text,
  mem_limit: bytes,
  mem_reservation: bytes,
  mem_swappiness: integer(),
  memswap_limit: bytes,
  models: references(section({ endpoint_var: text, model_var: text })),
  network_mode: text,
  networks: references(attachment),
  oom_kill_disable: boolean,
  oom_score_adj: integer(-1000, 1000),
  pid: text,
  pids_limit: integer(),
  platform: text,
  ports,
  post_start: sequence(hook),
  pre_start: sequence(section({ ...HOOK, image: text, per_replica: boolean })),
  pre_stop: sequence(hook),
  privileged: boolean,
  profiles: texts,
  provider: section({ type: text, options: mapping(oneOrList(freeValue)) }),
  pull_policy: pullPolicy,
  pull_refresh_after: text,
  read_only: boolean,
  restart,
  runtime: text,
  scale: count,
  secrets: fileReferences('/run/secrets'),
  security_opt: texts,
  shm_size: bytes,
  stdin_open: boolean,
  stop_grace_period: duration,
  stop_signal: text,
  storage_opt: options,
  sysctls: labels,
  tmpfs: replacedByIdentity(oneOrList(text), (item) => textAt(item)!.split('=')[0]!),
  tty: boolean,
  ulimits,
  use_api_socket: boolean,
  user: text,
  userns_mode: text,
  uts: text,
  volumes: mounts,
  volumes_from: texts,
  working_dir: text,
});

/** Returns a reader of microseconds, which are written as a number or as a duration. */
function microseconds(): Reader {
  const fromDuration = refined(duration, (tree) =>
    derivedValue(tree, Math.round((tree.value as number) * 1e6)),
  );
  return (tree, loading) => (/[a-z]$/.test(spelling(tree) ?? '') ? fromDuration : number)(tree, loading);
}

/**
 * Returns a reader of top-level networks, volumes, secrets or configs. It converts the older `external: {name: x}` to
 * `external: true` with `name: x`.
 */
function resource<T>(keys: Omit<Readers<T>, 'name' | 'external' | 'labels'>): Reader {
  const reader = section({
    name: text,
    external: shortOrLong(boolean, section({ name: text })),
    labels,
    ...keys,
  });
  return namedMapping(
    emptyIfBlank(
      refined(reader, (tree, loading) => {
        const external = childAt(tree, 'external');
        if (!isSection(external?.value) || external.tag === 'reset') return tree;
        const name = childAt(external, 'name') ?? childAt(tree, 'name');
        if (textAt(name) !== (textAt(tree, 'name') ?? textAt(name)))
          return loading.refuse(
            external,
            'its name differs from `name`. Keep `name`, and write `external: true`',
          );
        return withFields(tree, { name, external: derivedValue(external, true) });
      }),
    ),
  );
}

const ipam = section<P.ComposeNetwork['ipam']>({
  driver: text,
  config: replacedByIdentity(
    sequence(section({ subnet: text, ip_range: text, gateway: text, aux_addresses: options })),
    (item) => textAt(item, 'subnet') ?? '',
  ),
  options,
});

const include = section(
  { path: oneOrList(composePath), env_file: oneOrList(localPath), project_directory: localPath },
  'path',
);

export const composeFile: Reader = section<P.ComposeProject & Record<'version' | 'include', unknown>>({
  version: () => undefined,
  name: text,
  include: sequence(abbreviating('path', include)),
  services: namedMapping(emptyIfBlank(service)),
  networks: resource<P.ComposeNetwork>({
    driver: text,
    driver_opts: options,
    ipam,
    internal: boolean,
    enable_ipv4: boolean,
    enable_ipv6: boolean,
    attachable: boolean,
  }),
  volumes: resource<P.ComposeVolume>({ driver: text, driver_opts: options }),
  secrets: resource<P.Secret>({
    file: localPath,
    environment: text,
    driver: text,
    driver_opts: options,
    template_driver: text,
  }),
  configs: resource<P.Config>({ file: localPath, environment: text, content: text, template_driver: text }),
  models: namedMapping(
    section<P.Model>({ name: text, model: text, context_size: count, runtime_flags: sequence(text) }),
  ),
});
