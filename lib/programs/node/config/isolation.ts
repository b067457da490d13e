import { z } from 'zod';
import { ISOLATION_SETTINGS, type IsolationSettings } from '../../../agent/control/settings/index.js';

const NOT_DEVICES = new Set(['cpus', 'mem', 'disk', 'ports', 'pids']);

const deviceName = z
  .string()
  .regex(/^[a-z][a-z0-9_]*$/, 'must be lower-case letters, digits or "_"')
  .refine((name) => !NOT_DEVICES.has(name), 'is not a device; choose another name');

/** The `isolation` section of an agent's configuration. `enforce` is absent unless the operator has chosen a value. */
export type IsolationConfig = Omit<IsolationSettings, 'enforce'> & { readonly enforce?: boolean };

export const isolationSchema: z.ZodType<IsolationConfig, object> = z.strictObject({
  enforce: z
    .boolean()
    .exactOptional()
    .describe(
      'Holds tasks to their CPUs, memory, processes, disk and devices. All but disk need Linux and root. Default: `false`, but `tepui join` as root writes `true`.',
    ),
  cgroupParent: z
    .string()
    .regex(/^(\/(?!\.\.?(\/|$))[\w.@-]+)+$/, 'must be an absolute path of cgroups, such as /tepui')
    .optional()
    .describe(
      "The cgroup that holds those of tasks. Default: the agent's own with cgroups v1, and with v2 a scope beside the agent's systemd unit, or else `/tepui`.",
    ),
  cpuQuota: z
    .boolean()
    .default(ISOLATION_SETTINGS.cpuQuota)
    .describe('With `false`, a task without a CPU limit of its own may use idle CPUs beyond its request.'),
  maxPids: z
    .number()
    .int()
    .min(8)
    .max(4_194_304)
    .default(ISOLATION_SETTINGS.maxPids)
    .describe('The most processes and threads of one task or executor.'),
  allowNewPrivileges: z
    .boolean()
    .default(ISOLATION_SETTINGS.allowNewPrivileges)
    .describe(
      'Lets tasks without an image use setuid programs such as `sudo`, even if their policy allows neither root nor `privileged`.',
    ),
  switchUsers: z
    .array(z.string().min(1))
    .max(64)
    .default([])
    .describe(
      'Unix users to which tasks without an image switch after they start as root. An agent that can run images lets them through the directories above sandboxes and volumes. `*` means all.',
    ),
  diskCheckMs: z
    .number()
    .int()
    .min(1000)
    .max(3_600_000)
    .default(ISOLATION_SETTINGS.diskCheckMs)
    .describe('The time between two measurements of the sandboxes.'),
  devices: z
    .record(
      deviceName,
      z.array(z.string().regex(/^\/[^,\0]+$/, 'must be an absolute path without a comma')).max(256),
    )
    .refine(
      (all) => new Set(Object.values(all).flat()).size === Object.values(all).flat().length,
      'lists a file twice',
    )
    .default({})
    .describe('Device files that are offered as resources: `gpus: [/dev/nvidia0, /dev/nvidia1]`.'),
});
