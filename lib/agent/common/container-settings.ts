export interface RegistrySettings {
  /** `host` or `host:port`, as in image references. */
  readonly host: string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** Allows plain HTTP, and certificates that cannot be verified. */
  readonly insecure?: boolean | undefined;
}

export interface ContainerSettings {
  /** The OCI runtime. Default: runc, or else crun. */
  readonly runtime?: 'runc' | 'crun' | undefined;
  readonly defaultRegistry: string;
  readonly registries: readonly RegistrySettings[];
  readonly pullTimeoutMs: number;
  readonly imageCacheMb: number;
  readonly hostPaths: readonly string[];
  readonly readOnlyHostPaths: readonly string[];
  readonly devices: readonly string[];
  readonly allowPrivileged: boolean;
  /** The capabilities that tasks may add to the default ones, without the prefix `CAP_`. */
  readonly allowedCapabilities: readonly string[];
  readonly bridgeSubnet: string;
  readonly cniPluginDirs: readonly string[];
  readonly cdiSpecDirs: readonly string[];
  readonly cniConfigDir?: string | undefined;
}

export const CONTAINER_SETTINGS: ContainerSettings = {
  defaultRegistry: 'docker.io',
  registries: [],
  pullTimeoutMs: 600_000,
  imageCacheMb: 10_240,
  hostPaths: [],
  readOnlyHostPaths: [],
  devices: [],
  allowPrivileged: false,
  allowedCapabilities: [],
  bridgeSubnet: '172.27.64.0/20',
  cniPluginDirs: ['/opt/cni/bin', '/usr/lib/cni', '/usr/libexec/cni'],
  cdiSpecDirs: ['/etc/cdi', '/var/run/cdi'],
};
