export interface IsolationSettings {
  /** Whether limits on CPU, memory, processes, disk and devices are enforced. */
  readonly enforce: boolean;
  /** The cgroup under which tasks run. Default: the agent's own cgroup with v1; a systemd scope or /tepui with v2. */
  readonly cgroupParent?: string | undefined;
  /** Whether a container without a CPU limit of its own is held to its request. */
  readonly cpuQuota: boolean;
  /** The most processes and threads of one container. */
  readonly maxPids: number;
  /** Whether tasks may gain privileges through setuid programs, even if their launcher's rights are restricted. */
  readonly allowNewPrivileges: boolean;
  /** The host's accounts to which tasks without an image switch after they start as root. */
  readonly switchUsers: readonly string[];
  readonly diskCheckMs: number;
  /** Maps the name of each device resource, such as `gpus`, to its device files. */
  readonly devices: Readonly<Record<string, readonly string[]>>;
}

export const ISOLATION_SETTINGS: IsolationSettings = {
  enforce: false,
  cpuQuota: true,
  maxPids: 4096,
  allowNewPrivileges: false,
  switchUsers: [],
  diskCheckMs: 5000,
  devices: {},
};
