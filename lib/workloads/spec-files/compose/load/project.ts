/**
 * A Compose project as `docker compose config --format json` prints it: merged, interpolated, in long forms, with
 * absolute paths, and without inactive services and the resources that no service uses. It differs in three ways:
 * durations, sizes and modes are numbers; `$` is not doubled; and a `false`, 0 or empty value that a file has is kept.
 */

export type Seconds = number;
export type Bytes = number;

export interface Extensions {
  /** The `x-` keys as written, after interpolation: objects, arrays, strings, and `Unquoted` scalars for `coerce`. */
  readonly [key: `x-${string}`]: unknown;
}

export type Mapping<T = string> = Readonly<Record<string, T>>;

/** A section in which every key is optional, and `x-` keys are allowed. */
type Section<T> = Readonly<Partial<T>> & Extensions;

export interface ComposeProject extends Extensions {
  readonly name: string;
  readonly services: Mapping<ComposeService>;
  /** The networks that are in use. They include `default` if a service is in that network. */
  readonly networks: Mapping<ComposeNetwork>;
  readonly volumes: Mapping<ComposeVolume>;
  readonly secrets: Mapping<Secret>;
  readonly configs: Mapping<Config>;
  readonly models: Mapping<Model>;
}

/** A service of the project. The loader has resolved and removed `extends`, `env_file` and `label_file`. */
export type ComposeService = Section<{
  annotations: Mapping;
  attach: boolean;
  blkio_config: BlockIo;
  build: Build;
  cap_add: readonly string[];
  cap_drop: readonly string[];
  cgroup: 'host' | 'private';
  cgroup_parent: string;
  /** The command as words, which no shell runs. If absent, the image's command applies. */
  command: readonly string[];
  configs: readonly GrantedFile[];
  container_name: string;
  cpu_count: number;
  cpu_percent: number;
  cpu_period: number;
  cpu_quota: number;
  cpu_rt_period: number;
  cpu_rt_runtime: number;
  cpu_shares: number;
  cpus: number;
  cpuset: string;
  credential_spec: Section<{ config: string; file: string; registry: string }>;
  /** The dependencies, including those that `links`, `volumes_from` and `service:NAME` imply. All are active services. */
  depends_on: Mapping<Dependency>;
  deploy: Deploy;
  develop: Section<{ watch: readonly ComposeWatch[] }>;
  device_cgroup_rules: readonly string[];
  devices: readonly (Section<{ target: string; permissions: string }> & { readonly source: string })[];
  dns: readonly string[];
  dns_opt: readonly string[];
  dns_search: readonly string[];
  domainname: string;
  /** The entrypoint as words. If absent, the image's applies; an empty list means no entrypoint. */
  entrypoint: readonly string[];
  /**
   * The variables, including those of `env_file`. Null means that a variable has no value here or in the caller's
   * environment, and stays unset.
   */
  environment: Mapping<string | null>;
  expose: readonly string[];
  external_links: readonly string[];
  /** Extra host names, each as `HOST=ADDRESS`. */
  extra_hosts: readonly string[];
  gpus: readonly DeviceRequest[];
  group_add: readonly string[];
  healthcheck: Healthcheck;
  hostname: string;
  image: string;
  init: boolean;
  ipc: string;
  isolation: string;
  /** The labels, including those of `label_file`. */
  labels: Mapping;
  /** The linked services, each as `SERVICE` or `SERVICE:ALIAS`. */
  links: readonly string[];
  logging: Section<{ driver: string; options: Mapping }>;
  mac_address: string;
  mem_limit: Bytes;
  mem_reservation: Bytes;
  mem_swappiness: number;
  memswap_limit: Bytes;
  models: Mapping<Section<{ endpoint_var: string; model_var: string }> | null>;
  network_mode: string;
  /** The service's networks. The value is `{default: null}` if the file has neither this key nor `network_mode`. */
  networks: Mapping<ComposeAttachment | null>;
  oom_kill_disable: boolean;
  oom_score_adj: number;
  pid: string;
  pids_limit: number;
  platform: string;
  /** The published ports. A range of container ports becomes one entry for each port. */
  ports: readonly ComposePort[];
  post_start: readonly ComposeHook[];
  pre_start: readonly (ComposeHook & Section<{ image: string; per_replica: boolean }>)[];
  pre_stop: readonly ComposeHook[];
  privileged: boolean;
  profiles: readonly string[];
  provider: Section<{ options: Mapping<readonly string[]> }> & { readonly type: string };
  pull_policy: string;
  pull_refresh_after: string;
  read_only: boolean;
  /** `no`, `always`, `unless-stopped`, `on-failure` or `on-failure:N`. */
  restart: string;
  runtime: string;
  scale: number;
  secrets: readonly GrantedFile[];
  security_opt: readonly string[];
  shm_size: Bytes;
  stdin_open: boolean;
  stop_grace_period: Seconds;
  stop_signal: string;
  storage_opt: Mapping;
  sysctls: Mapping;
  /** The tmpfs mounts, each as `PATH` or `PATH:OPTIONS`. */
  tmpfs: readonly string[];
  tty: boolean;
  ulimits: Mapping<Ulimit>;
  use_api_socket: boolean;
  user: string;
  userns_mode: string;
  uts: string;
  volumes: readonly ComposeMount[];
  volumes_from: readonly string[];
  working_dir: string;
}>;

export type Build = Section<{
  additional_contexts: Mapping;
  /** The build arguments. One that has no value here or in the caller's environment is left out. */
  args: Mapping;
  cache_from: readonly string[];
  cache_to: readonly string[];
  /** The path relative to `context`. The default is `Dockerfile`, unless the file has `dockerfile_inline`. */
  dockerfile: string;
  dockerfile_inline: string;
  entitlements: readonly string[];
  extra_hosts: readonly string[];
  isolation: string;
  labels: Mapping;
  network: string;
  no_cache: boolean;
  no_cache_filter: readonly string[];
  platforms: readonly string[];
  privileged: boolean;
  provenance: string;
  pull: boolean;
  sbom: string;
  secrets: readonly GrantedFile[];
  shm_size: Bytes;
  /** The SSH keys for the build, each as `default` or `ID=PATH`. */
  ssh: readonly string[];
  tags: readonly string[];
  target: string;
  ulimits: Mapping<Ulimit>;
}> & {
  /** An absolute path, or a URL. */
  readonly context: string;
};

export type Dependency = Section<{ restart: boolean }> & {
  readonly condition: 'service_started' | 'service_healthy' | 'service_completed_successfully';
  readonly required: boolean;
};

export type ComposePort = Section<{
  name: string;
  host_ip: string;
  /**
   * The port to publish, or a range such as `8000-8010` from which one is taken. If absent, Tepui chooses a port on the load
   * balancer, but does not publish a port that would bypass it (UDP, or `mode: host`).
   */
  published: string;
  app_protocol: string;
}> & {
  readonly target: number;
  /** The protocol, which is `tcp` by default. */
  readonly protocol: string;
  /** Either `ingress`, which is the default, or `host`. */
  readonly mode: string;
};

export type ComposeMount = Section<{
  /** A bind's absolute path, a key of the project's `volumes`, or an image. Absent for an anonymous volume. */
  source: string;
  read_only: boolean;
  consistency: string;
  bind: Section<{
    propagation: string;
    /** Whether a missing source directory is created. It is true for a bind in the short syntax. */
    create_host_path: boolean;
    recursive: 'enabled' | 'disabled' | 'writable' | 'readonly';
    selinux: 'z' | 'Z';
  }>;
  volume: Section<{ labels: Mapping; nocopy: boolean; subpath: string }>;
  tmpfs: Section<{ size: Bytes; mode: number }>;
  image: Section<{ subpath: string }>;
}> & {
  readonly type: 'bind' | 'volume' | 'tmpfs' | 'cluster' | 'npipe' | 'image';
  readonly target: string;
};

/** A service's use of a secret or a config. */
export type GrantedFile = Section<{
  /**
   * The path in the container, which may be relative. The default is `/run/secrets/SOURCE` for a service's secret, and
   * `/SOURCE` for a config.
   */
  target: string;
  uid: string;
  gid: string;
  mode: number;
}> & { readonly source: string };

export type Healthcheck = Section<{
  disable: boolean;
  /** The check's command, whose first item is `CMD`, `CMD-SHELL` or `NONE`. */
  test: readonly string[];
  interval: Seconds;
  timeout: Seconds;
  retries: number;
  start_period: Seconds;
  start_interval: Seconds;
}>;

export type Deploy = Section<{
  mode: string;
  endpoint_mode: string;
  replicas: number;
  labels: Mapping;
  update_config: UpdateConfig;
  rollback_config: UpdateConfig;
  resources: Section<{
    limits: Section<{ cpus: number; memory: Bytes; pids: number }>;
    reservations: Section<{
      cpus: number;
      memory: Bytes;
      generic_resources: readonly Section<{
        discrete_resource_spec: Section<{ kind: string; value: number }>;
      }>[];
      devices: readonly DeviceRequest[];
    }>;
  }>;
  restart_policy: Section<{ condition: string; delay: Seconds; max_attempts: number; window: Seconds }>;
  placement: Section<{
    constraints: readonly string[];
    preferences: readonly Section<{ spread: string }>[];
    max_replicas_per_node: number;
  }>;
}>;

export type UpdateConfig = Section<{
  parallelism: number;
  delay: Seconds;
  failure_action: string;
  monitor: Seconds;
  max_failure_ratio: number;
  order: 'start-first' | 'stop-first';
}>;

export type DeviceRequest = Section<{
  capabilities: readonly string[];
  /** The number of devices, or -1 for all. Without `device_ids`, the default is -1. */
  count: number;
  device_ids: readonly string[];
  driver: string;
  options: Mapping;
}>;

export type ComposeAttachment = Section<{
  aliases: readonly string[];
  driver_opts: Mapping;
  gw_priority: number;
  interface_name: string;
  ipv4_address: string;
  ipv6_address: string;
  link_local_ips: readonly string[];
  mac_address: string;
  priority: number;
}>;

/** A resource limit. A single number sets both the soft and the hard limit. */
export type Ulimit = number | (Extensions & { readonly soft: number; readonly hard: number });

export type ComposeHook = Section<{
  command: readonly string[];
  user: string;
  privileged: boolean;
  working_dir: string;
  environment: Mapping<string | null>;
}>;

export type ComposeWatch = Section<{
  ignore: readonly string[];
  include: readonly string[];
  target: string;
  exec: ComposeHook;
  initial_sync: boolean;
}> & { readonly path: string; readonly action: string };

type DeviceRates = readonly Section<{ path: string; rate: number }>[];

export type BlockIo = Section<{
  device_read_bps: DeviceRates;
  device_read_iops: DeviceRates;
  device_write_bps: DeviceRates;
  device_write_iops: DeviceRates;
  weight: number;
  weight_device: readonly Section<{ path: string; weight: number }>[];
}>;

type Resource<T> = Section<T & { external: boolean; labels: Mapping }> & {
  /** The resource's name in Docker. The default is `PROJECT_KEY`, or the key itself for an external resource. */
  readonly name: string;
};

export type ComposeNetwork = Resource<{
  driver: string;
  driver_opts: Mapping;
  ipam: Section<{
    driver: string;
    config: readonly Section<{ subnet: string; ip_range: string; gateway: string; aux_addresses: Mapping }>[];
    options: Mapping;
  }>;
  internal: boolean;
  enable_ipv4: boolean;
  enable_ipv6: boolean;
  attachable: boolean;
}>;

export type ComposeVolume = Resource<{ driver: string; driver_opts: Mapping }>;

export type Secret = Resource<{
  file: string;
  /** The name of the variable that holds the secret. `LoadedProject.variableAt` returns its value. */
  environment: string;
  driver: string;
  driver_opts: Mapping;
  template_driver: string;
}>;

export type Config = Resource<{
  file: string;
  /** The name of the variable that holds the content. `LoadedProject.variableAt` returns its value. */
  environment: string;
  content: string;
  template_driver: string;
}>;

export type Model = Section<{ name: string; context_size: number; runtime_flags: readonly string[] }> & {
  readonly model: string;
};
