// Findings about the host of a master or an agent: its disk, certificates, pending reboot and clock.
import {
  GIGABYTE,
  SUPERVISOR_EXPIRY,
  formatDuration,
  formatSize,
  shellWord,
} from '../../../base/primitives/index.js';
import { replacementDueMs, lifetimeMsOf, type HostMetrics } from '../../../cluster/metrics/index.js';
import type { Finding } from './finding.js';

export interface DoctorHost {
  readonly kind: 'master' | 'agent';
  readonly id: string;
  readonly name: string;
}

const CRITICAL_EXPIRY_MS = 3 * 86_400_000;
const REBOOT_OVERDUE_MS = 7 * 86_400_000;
const SKEW_MS = { warning: 1000, critical: 30_000 } as const;

function about({ kind, id }: DoctorHost): Pick<Finding, 'subject_kind' | 'subject'> {
  return { subject_kind: kind, subject: id };
}

/** Reports a nearly full disk. `dataDir` is null for agents. `full` means that a master has told the cluster of its low disk. */
export function diskFindings(
  host: DoctorHost,
  facts: HostMetrics,
  dataDir: string | null,
  full: boolean,
): Finding[] {
  const { disk_free_bytes: free, disk_bytes: total } = facts;
  const isLow = total > 0 && free < Math.min(Math.max(GIGABYTE, total * 0.05), 10 * GIGABYTE, total * 0.25);
  if (!isLow && !full) return [];
  return [
    {
      code: 'low-disk',
      severity: full || (free < total * 0.01 && free < GIGABYTE) ? 'critical' : 'warning',
      ...about(host),
      summary: `The disk of ${host.kind} ${host.name} is nearly full`,
      evidence: [
        `${formatSize(free)} of ${formatSize(total)} are free`,
        ...(full ? ['new work is refused unless a majority of the masters has enough space'] : []),
      ],
      remedy:
        dataDir === null
          ? 'Free space on that host, purge entries of `tepui volumes trash`, or keep fewer sandboxes (`sandboxes`).'
          : 'Free space on that host; see docs/operations/incidents.md#full-disk-or-memory.',
      command: dataDir === null ? `tepui top --agent ${shellWord(host.id)}` : `df -h ${shellWord(dataDir)}`,
    },
  ];
}

export function certificateFindings(
  host: DoctorHost,
  { certificates }: HostMetrics,
  nowMs: number,
): Finding[] {
  return certificates
    .filter((certificate) => nowMs >= replacementDueMs(certificate))
    .map((certificate) => {
      const { file, until_ms: untilMs, renewed } = certificate;
      const leftMs = untilMs - nowMs;
      const when =
        leftMs > 0 ? `expires in ${formatDuration(leftMs)}` : `expired ${formatDuration(-leftMs)} ago`;
      return {
        code: 'certificate-expiry',
        severity:
          leftMs <= Math.min(CRITICAL_EXPIRY_MS, lifetimeMsOf(certificate) / 10) ? 'critical' : 'warning',
        ...about(host),
        summary: `A certificate of ${host.kind} ${host.name} ${when}`,
        evidence: [
          `${file} is valid until ${new Date(untilMs).toISOString()}`,
          ...(renewed ? ['it should have renewed itself by now'] : []),
        ],
        remedy: renewed
          ? `The ${host.kind}'s log says why the renewal fails.`
          : 'Replace the file on that host.',
        command: renewed
          ? 'tepui debug'
          : `openssl x509 -noout -subject -issuer -enddate -in ${shellWord(file)}`,
      };
    });
}

export function rebootFindings(
  host: DoctorHost,
  { reboot_due_since_ms: sinceMs }: Pick<HostMetrics, 'reboot_due_since_ms'>,
  nowMs: number,
): Finding[] {
  if (sinceMs === undefined || nowMs - sinceMs < REBOOT_OVERDUE_MS) return [];
  return [
    {
      code: 'reboot-due',
      severity: 'warning',
      ...about(host),
      summary: `The host of ${host.kind} ${host.name} has needed a reboot for ${formatDuration(nowMs - sinceMs)}`,
      evidence: [`an update of ${new Date(sinceMs).toISOString()} takes effect only after a reboot`],
      remedy:
        'On that host, run `tepui reboot-host`, or enable `tepui-reboot.timer`. If the timer is on, this says there what it has waited for:',
      command: 'journalctl -u tepui-reboot',
    },
  ];
}

export function unsetLimitsFindings(host: DoctorHost, areUnset: boolean | undefined): Finding[] {
  if (areUnset !== true) return [];
  return [
    {
      code: 'limits-not-enforced',
      severity: 'warning',
      ...about(host),
      summary: `Agent ${host.name} enforces no limits, so one task can take all memory or processes of its host`,
      evidence: ['its configuration lacks `isolation.enforce`, which `tepui join` now sets for root'],
      remedy:
        "Check that its tasks stay within their `mem` and `disk`. Then add `isolation: {enforce: true, cpuQuota: false}` to the agent's configuration, and restart the agent and its tasks. `enforce: false` also ends this finding.",
      command: `tepui top --agent ${shellWord(host.id)}`,
    },
  ];
}

export function oldSupervisorFindings(host: DoctorHost, pid: number | undefined): Finding[] {
  if (pid === undefined) return [];
  const { startedUpTo, refusedFrom } = SUPERVISOR_EXPIRY;
  return [
    {
      code: 'old-supervisor',
      severity: 'warning',
      ...about(host),
      summary: `The task supervisor of agent ${host.name} is too old for release ${refusedFrom}`,
      evidence: [`release ${startedUpTo} or an earlier one started it, and it has had tasks ever since`],
      remedy: `Drain the agent, which replaces its supervisor once that has no tasks. Or run \`kill -9 ${pid}\` on its host: a new supervisor adopts the running tasks, but some of their output and exit codes may be lost.`,
      command: `tepui agents drain ${shellWord(host.id)}`,
    },
  ];
}

/** Reports clock skew. `offsetMs` is the host's clock minus the clock of the master `reference`, give or take `errorMs`. */
export function clockFindings(
  host: DoctorHost,
  reference: string,
  offsetMs: number,
  errorMs: number,
): Finding[] {
  const surelyMs = Math.abs(offsetMs) - errorMs;
  if (surelyMs < SKEW_MS.warning) return [];
  return [
    {
      code: 'clock-skew',
      severity: surelyMs >= SKEW_MS.critical ? 'critical' : 'warning',
      ...about(host),
      summary: `The clock of ${host.kind} ${host.name} is ${formatDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? 'ahead' : 'behind'}`,
      evidence: [`measured against master ${reference}, to within ${formatDuration(errorMs)}`],
      remedy: 'Run NTP on both hosts. Certificates, tokens and the schedules of jobs depend on the time.',
      command: 'timedatectl status',
    },
  ];
}
