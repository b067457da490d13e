/** Every key of the Compose Specification, and what becomes of it. docs/reference/compose.md is generated from this. */

export interface KeyRule {
  /**
   * The dotted keys that the rule covers, with everything below them that has no rule of its own. `*` stands for a name
   * that the user chooses, or an item of a list.
   */
  readonly keys: readonly string[];
  readonly verdict: 'honoured' | 'warning' | 'error';
  /** The text for the reference. For a warning or an error it is also the message, and says what differs and what to do. */
  readonly text: string;
  /**
   * Matches the values that get no message because they ask for the default. `false`, 0 and empty values usually get
   * none either.
   */
  readonly except?: RegExp;
  /** Set if the code that maps the key also warns or fails for it. `checkKeys` then skips it; only the docs use `text`. */
  readonly inPass?: true;
}

type Row = readonly [
  keys: string,
  verdict: KeyRule['verdict'],
  text: string,
  more?: Pick<KeyRule, 'except' | 'inPass'>,
];

function under(prefix: string, rows: readonly Row[]): KeyRule[] {
  return rows.map(([keys, verdict, text, more]) => ({
    keys: keys.split(' ').map((key) => prefix + key),
    verdict,
    text,
    ...more,
  }));
}

const IN_PASS = { inPass: true } as const;

const SERVICE: readonly Row[] = [
  ['extends env_file label_file profiles', 'honoured', 'Works as in Docker Compose'],
  ['image', 'honoured', 'Becomes `image`. Agents pull it from a registry'],
  [
    'pull_policy pull_refresh_after',
    'honoured',
    'The value `always`, and a period such as `daily`, become `pull: always`. `never` gives a warning',
  ],
  [
    'entrypoint command',
    'honoured',
    'Becomes `command` and `args`, without a shell. An empty `command` is a warning; an empty `entrypoint` needs a `command`',
  ],
  ['environment working_dir', 'honoured', 'Becomes `env` and `workingDir`'],
  [
    'user group_add',
    'honoured',
    'Becomes `imageUser` and `extraGroups`. User and group names are looked up in the image',
  ],
  ['stop_signal stop_grace_period', 'honoured', 'Becomes `stopSignal` and `stopGrace`'],
  ['labels annotations', 'honoured', 'Becomes the spec key of the same name'],
  [
    'init privileged ulimits sysctls',
    'honoured',
    'Becomes the spec key of the same name. Agents must allow `privileged`',
  ],
  ['stdin_open tty', 'honoured', 'Becomes `stdinOpen` and `tty`'],
  ['read_only extra_hosts', 'honoured', 'Becomes `readOnlyRoot` and `extraHosts`'],
  [
    'tmpfs shm_size',
    'honoured',
    'Becomes `tmpfs` and `shmSize`. A size above the memory limit is reduced, with a warning',
  ],
  [
    'cap_add cap_drop',
    'honoured',
    'Becomes `capAdd` and `capDrop`. Agents must [allow](../guides/containers.md#give-containers-access-to-the-host) all but the common ones, and `ALL` cannot be added',
  ],
  [
    'security_opt',
    'honoured',
    'The option `no-new-privileges` becomes `noNewPrivileges`, and `label:disable` and `apparmor:unconfined` are always in effect. Other options are ignored, with a warning',
  ],
  ['restart', 'honoured', "Becomes `restart.afterSuccess` and `restart.maxRestarts`, or a job's `retries`"],
  ['scale', 'honoured', "Becomes `instances`, or a job's `count`"],
  ['depends_on.*.condition', 'honoured', 'Becomes `dependsOn` and `dependsOnStart`'],
  [
    'depends_on.*.required',
    'warning',
    'With `false`, a dependency that is not active is left out. An active one is required all the same',
    IN_PASS,
  ],
  ['depends_on.*.restart', 'warning', "A service is not restarted for its dependency's update", IN_PASS],
  [
    'healthcheck',
    'honoured',
    'Becomes `imageCheck`. In place of `start_interval`, checks begin 0.1 s apart and slow down',
  ],
  ['cpus cpu_quota cpu_period mem_limit', 'honoured', 'Becomes `limits`'],
  ['mem_reservation', 'honoured', 'Becomes `mem`'],
  ['cpu_shares', 'honoured', 'Sets aside 0.1 CPUs for each 1024 shares, up to one CPU'],
  [
    'pids_limit oom_score_adj uts',
    'honoured',
    'Becomes `maxPids`, `oomScoreAdj` and `useAgentHostname`. A negative score is ignored, with a warning',
  ],
  [
    'secrets.*.uid secrets.*.gid secrets.*.mode',
    'honoured',
    'Becomes `secretPermissions`. As in Docker Compose, a secret with `file` ignores them',
  ],
  ['gpus', 'honoured', 'Becomes `gpus`. `all` and `device_ids` become a number, with a warning'],
  [
    'hostname domainname',
    'honoured',
    "Sets the container's host name. Other services can also reach it under `hostname`",
  ],
  ['container_name links networks.*.aliases', 'honoured', 'Becomes `aliases`, for the whole project'],
  [
    'network_mode',
    'honoured',
    'The values `host`, `none`, `bridge` and `service:NAME` work. `container:` is an error',
  ],
  ['secrets.*.source secrets.*.target', 'honoured', 'Becomes `secretFiles`'],
  ['ports expose', 'honoured', 'Becomes `ports`. See [Ports](../guides/compose.md#ports)'],
  ['volumes volumes_from', 'honoured', 'See [Volumes](../guides/compose.md#volumes)'],
  [
    'configs',
    'honoured',
    "Becomes files that are stored in the service's spec. `uid` and `gid` are ignored, with a warning",
  ],
  ['build', 'honoured', 'See [Build images](../guides/compose.md#build-images)'],
  ['attach develop', 'honoured', 'No effect, as with `docker compose up --detach`'],
  [
    'build.cache_from build.cache_to build.entitlements build.privileged build.isolation build.provenance build.sbom',
    'warning',
    'Not passed to the builder',
    IN_PASS,
  ],
  [
    'networks.*.ipv4_address networks.*.ipv6_address',
    'warning',
    'Addresses cannot be chosen. It is an error if a variable, command, `extra_hosts` or `dns` has the address',
    IN_PASS,
  ],
  ['logging', 'warning', "is ignored: output goes to the agent's rotated files. Read it with `tepui logs`"],
  [
    'platform',
    'warning',
    'each agent pulls the image for its own processor. Keep the service on agents of this kind with `deploy.placement.constraints`',
    { except: /^linux$/ },
  ],
  ['dns_opt dns_search', 'honoured', 'Becomes `dnsOptions` and `dnsSearch`'],
  [
    'dns',
    'warning',
    "is ignored: the agent resolves all names. Set `dns.forwarders` in the agents' configuration",
  ],
  [
    'mac_address networks.*.mac_address networks.*.link_local_ips networks.*.interface_name networks.*.driver_opts networks.*.priority networks.*.gw_priority',
    'warning',
    'is ignored: a container has one interface, which its agent sets up. Remove it',
  ],
  [
    'cpu_count cpu_percent cpuset cpu_rt_period cpu_rt_runtime',
    'warning',
    'is ignored. Write `deploy.resources.reservations.cpus` for a share, or `cpus` for a limit',
  ],
  [
    'mem_swappiness memswap_limit oom_kill_disable',
    'warning',
    'is ignored. Protect the service with `mem_reservation`, or limit it with `mem_limit`',
  ],
  [
    'blkio_config storage_opt',
    'warning',
    'is ignored: disk traffic is not limited. For space, write `x-tepui: {disk: SIZE}`',
  ],
  [
    'cgroup cgroup_parent',
    'warning',
    'is ignored: the agent chooses the cgroups. Remove it',
    { except: /^private$/ },
  ],
  [
    'userns_mode',
    'warning',
    "is ignored: containers share their host's user ids. Choose one with `user`",
    { except: /^host$/ },
  ],
  [
    'isolation credential_spec',
    'warning',
    'is ignored, since it is for Windows. Remove it',
    { except: /^default$/ },
  ],
  ['devices', 'honoured', 'Becomes `devices`, which need an admin and an agent that allows them'],
  ['device_cgroup_rules', 'error', 'agents allow devices by their paths. List them under `devices`'],
  [
    'pid ipc',
    'error',
    'a container cannot share these namespaces with its host or with another service. Remove it, or run the program on the host with a spec that has no image',
    { except: /^(?:private|shareable|none)$/ },
  ],
  [
    'runtime',
    'error',
    "agents run Linux containers with runc or crun. Remove it, and write `gpus` for NVIDIA's",
    { except: /^(?:runc|crun|io\.containerd\.runc\.v2)$/ },
  ],
  [
    'external_links',
    'error',
    'containers outside the cluster cannot be linked. Remove it, and join the other project through an external network, or write `extra_hosts`',
  ],
  [
    'use_api_socket',
    'error',
    'agents run containers without Docker, so there is no socket. Remove this service',
  ],
  [
    'post_start pre_stop',
    'error',
    'hooks are not run. Do their work in the entrypoint, or in a service that runs once',
  ],
  ['provider models', 'error', "Compose's plug-ins are not run. Write a service with an image"],
];

const DEPLOY: readonly Row[] = [
  [
    'mode replicas',
    'honoured',
    'Becomes `instances`. `global` is `per-agent`, `replicated-job` a job, and `global-job` an error',
  ],
  ['labels', 'honoured', 'Becomes `annotations`'],
  [
    'resources.limits.cpus resources.limits.memory',
    'honoured',
    'Becomes `limits`. Without them there is no limit',
  ],
  [
    'resources.reservations',
    'honoured',
    'Becomes `cpus`, `mem`, `gpus` and `resources`. Without them, 0.1 CPUs and 128 MB are set aside',
  ],
  [
    'placement',
    'honoured',
    "Becomes `constraints` and `spread`, by `node.hostname`, or `node.labels.NAME` for an agent's attribute",
  ],
  [
    'update_config',
    'honoured',
    'Becomes `update`. `delay` is `stableFor`, and `monitor` is `watchFor`. `failure_action: continue` pauses, with a warning',
  ],
  [
    'restart_policy.condition restart_policy.delay restart_policy.max_attempts',
    'honoured',
    'Works like `restart`',
  ],
  [
    'restart_policy.window',
    'warning',
    'is ignored: a minute without a failure resets the back-off. Remove it',
  ],
  ['resources.limits.pids', 'honoured', 'Becomes `maxPids`'],
  [
    'rollback_config',
    'warning',
    'is ignored: a rollback follows the `update_config` of the version that returns. Remove it',
  ],
  [
    'endpoint_mode',
    'warning',
    "is ignored: a service's name stands for one virtual address. For the addresses of its instances, see docs/reference/discovery.md",
    { except: /^vip$/ },
  ],
];

const TOP: readonly Row[] = [
  ['name', 'honoured', "Becomes the first part of each service's name, as `shop` in `shop/web`"],
  ['version include', 'honoured', 'Works as in Docker Compose'],
  [
    'networks.*.name networks.*.external networks.*.attachable',
    'honoured',
    'Becomes `allowFrom.networks`. Projects that name the same network reach each other',
  ],
  [
    'secrets.*.file secrets.*.environment secrets.*.external secrets.*.name',
    'honoured',
    'Becomes a secret of the cluster',
  ],
  ['volumes.*.name volumes.*.external', 'honoured', 'Becomes a shared volume'],
  [
    'configs.*.file configs.*.content configs.*.environment configs.*.name',
    'honoured',
    "Becomes a file that is stored in the service's spec",
  ],
  [
    'networks.*.labels volumes.*.labels secrets.*.labels configs.*.labels',
    'warning',
    'are ignored, since only services and jobs have labels. Remove them',
  ],
  [
    'networks.*.driver',
    'warning',
    'is ignored: services are in the cluster network. Reach them by name, or through `ports`',
    { except: /^(?:bridge|overlay)$/ },
  ],
  [
    'networks.*.driver_opts networks.*.ipam networks.*.enable_ipv6',
    'warning',
    "is ignored: addresses are IPv4, from the masters' `network.range`. Remove it",
  ],
  [
    'networks.*.enable_ipv4',
    'warning',
    'is ignored: the cluster network has IPv4 only. Remove it',
    { except: /^true$/ },
  ],
  [
    'networks.*.internal',
    'honoured',
    'A service with only such networks reaches nothing outside the cluster. Its `ports` are still published',
  ],
  [
    'volumes.*.driver_opts',
    'honoured',
    'The types `nfs` and `cifs` become `networkShares`, and `o: bind` a bind mount. Others are errors',
  ],
  [
    'volumes.*.driver',
    'error',
    'Only `local`. Mount other storage on each agent, and bind its path',
    IN_PASS,
  ],
  [
    'configs.*.external configs.*.template_driver',
    'error',
    'The cluster stores no configs. Write `file` or `content`',
    IN_PASS,
  ],
  [
    'secrets.*.driver secrets.*.driver_opts secrets.*.template_driver',
    'error',
    'secrets have no drivers. Store the value with `tepui secrets set`, and write `external: true`',
  ],
  ['models', 'error', "Compose's models are not run. Write a service with the image of a model server"],
];

export const KEY_RULES = {
  top: under('', TOP),
  service: under('services.*.', SERVICE),
  deploy: under('services.*.deploy.', DEPLOY),
} as const;
