/**
 * Checks the fields of Marathon's apps and pods that Tepui does not support in full. Most only get a warning, but the IPC mode
 * `SHARE_PARENT` is refused, and `shmSize` is passed on for a container with an image.
 */
import { z } from 'zod';
import type { KeyPath } from '../../../base/documents/index.js';
import type { MarathonNotes, secrets } from './common.js';
import { isEmpty } from './reading.js';
import type { JsonRecord } from './written.js';

export const killSelection = z.enum(['YOUNGEST_FIRST', 'OLDEST_FIRST']).default('YOUNGEST_FIRST');
export const pullConfig = z.looseObject({ secret: z.string() }).optional();

export function checkPullConfig(
  config: z.output<typeof pullConfig>,
  defined: z.output<typeof secrets>,
  at: KeyPath,
  notes: MarathonNotes,
): void {
  if (config === undefined) return;
  if (!Object.hasOwn(defined, config.secret))
    notes.refuse([...at, 'pullConfig', 'secret'], 'is not defined under secrets');
  notes.warn(
    [...at, 'pullConfig'],
    'has no effect: agents pull images with the logins of `tepui registries add`',
  );
}

export const linuxInfo = z
  .looseObject({
    seccomp: z
      .looseObject({ profileName: z.string().optional(), unconfined: z.boolean().optional() })
      .optional(),
    ipcInfo: z
      .looseObject({ mode: z.enum(['PRIVATE', 'SHARE_PARENT']), shmSize: z.number().optional() })
      .optional(),
  })
  .optional();

/** Reports the parts of `linuxInfo` that are not supported, and returns its value for the spec's `shmSize`. */
export function readLinuxInfo(
  info: z.output<typeof linuxInfo>,
  hasImage: boolean,
  at: KeyPath,
  { refuse, warn }: MarathonNotes,
): number | undefined {
  const { seccomp, ipcInfo } = info ?? {};
  if (seccomp?.profileName !== undefined || (hasImage && seccomp?.unconfined === true))
    warn(
      [...at, 'linuxInfo', 'seccomp'],
      "has no effect: a container with an image has Tepui's seccomp profile unless it is privileged, and any other task has none",
    );
  if (ipcInfo?.mode === 'SHARE_PARENT')
    refuse(
      [...at, 'linuxInfo', 'ipcInfo', 'mode'],
      'SHARE_PARENT is not supported: a container cannot share its IPC namespace',
    );
  else if (ipcInfo !== undefined && !hasImage)
    warn([...at, 'linuxInfo', 'ipcInfo'], 'has no effect except on a container with an image');
  return hasImage ? ipcInfo?.shmSize : undefined;
}

const DEFAULT_EXECUTOR: JsonRecord = { cpus: 0.1, mem: 32, disk: 10 };

/** Warns of `check`, `tty`, `killSelection` and `executorResources`, which have no effect in apps and pods. */
export function warnOfIgnored(
  section: {
    check?: JsonRecord | undefined;
    tty?: boolean | undefined;
    killSelection?: string;
    executorResources?: JsonRecord | undefined;
  },
  at: KeyPath,
  { warn }: MarathonNotes,
): void {
  if (!isEmpty(section.check))
    warn(
      [...at, 'check'],
      'is not run, so tasks have no result of it. In Marathon too, only a health check replaces a task',
    );
  if (section.tty === true) warn([...at, 'tty'], 'has no effect: the task has no terminal');
  if (section.killSelection === 'OLDEST_FIRST')
    warn(
      [...at, 'killSelection'],
      'has no effect: it does not decide which instances stop when the service is scaled down',
    );
  if (
    Object.entries(section.executorResources ?? {}).some(([key, amount]) => amount !== DEFAULT_EXECUTOR[key])
  )
    warn([...at, 'executorResources'], 'have no effect: the agent runs the task itself');
}
