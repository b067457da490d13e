// Makes the mount and IPC namespaces of a team's view with util-linux, and leaves a shell in them that keeps them alive.
import { shellLine, shellWord } from '../../../../base/primitives/index.js';
import { ToolError, runTool, runToolSync } from '../../../../base/tools/index.js';
import { SYSTEM_PATH, hasSystemTools } from '../../../common/platform/system-tools.js';

export interface NamespacePlan {
  /** The bind mounts to make, in order. */
  readonly binds: readonly (readonly [source: string, target: string])[];
  /** The link that the caller points at the anchor's /proc/PID/ns. The anchor exits once it leads elsewhere. */
  readonly link: string;
  /** The task supervisor's lock. The anchor exits once it is gone, since no task runs then. */
  readonly supervisorLock: string;
  /** Whether to join the IPC namespace that `link` leads to now, which running tasks use. */
  readonly keepsIpc: boolean;
  readonly hidesProcesses: boolean;
}

/** What this host can give a team, and the reason for what it cannot. */
export type ViewSupport =
  { readonly kind: 'whole' } | { readonly kind: 'files-only' | 'none'; readonly obstacle: string };

const TOOL_CALL = { env: { PATH: SYSTEM_PATH }, cleanEnv: true } as const;
const ANCHOR_POLL_SECONDS = 5;
/** With `hidepid`, a user sees only its own processes. Linux ignores or refuses the option of a second mount before 5.8. */
const HIDE_PROCESSES = [
  'mount -n -t proc -o nosuid,nodev,noexec,hidepid=invisible proc /proc',
  'grep -q hidepid=invisible /proc/self/mountinfo',
];
/** Entering a mount namespace leads to its root directory, which would take a task out of the agent's chroot. */
const NO_CHROOT = `[ "$(nsenter --mount=/proc/self/ns/mnt stat -c %d:%i /)" = "$(stat -c %d:%i /)" ] || { echo it runs in a chroot >&2; exit 1; }`;
/** A System V segment then ends with its last process, so its memory always counts for a running task. */
const FREE_SEGMENTS = '{ echo 1 > /proc/sys/kernel/shm_rmid_forced; } 2> /dev/null || true';
const OWN_MESSAGE_QUEUES =
  '[ ! -d /dev/mqueue ] || mount -n -t mqueue -o nosuid,nodev,noexec mqueue /dev/mqueue';

/** Makes the namespaces, and returns the pid of their anchor. The host's mounts and unmounts propagate into them. */
export async function makeNamespaces(plan: NamespacePlan): Promise<number> {
  const { binds, link, supervisorLock, keepsIpc, hidesProcesses } = plan;
  const isNeeded = `[ ${shellWord(link)}/mnt -ef /proc/self/ns/mnt ] && [ -e ${shellWord(supervisorLock)} ]`;
  const anchor = ['setsid', 'sh', '-c', `while sleep ${ANCHOR_POLL_SECONDS} && ${isNeeded}; do :; done`];
  const script = [
    ...binds.map(([source, target]) => shellLine(['mount', '-n', '--rbind', source, target])),
    ...(hidesProcesses ? HIDE_PROCESSES : []),
    OWN_MESSAGE_QUEUES,
    FREE_SEGMENTS,
    `${shellLine(anchor)} > /dev/null 2>&1 &`,
    'echo $!',
  ];
  const unshare = ['--mount', '--propagation=slave', 'sh', '-ec', script.join('\n')];
  const output = keepsIpc
    ? await runTool('nsenter', [`--ipc=${link}/ipc`, 'unshare', ...unshare], TOOL_CALL)
    : await runTool('unshare', ['--ipc', ...unshare], TOOL_CALL);
  return Number(output.toString());
}

/** Tries out what a view needs. Throws if the tools could not be run, which says nothing about the host. */
export function probeViewSupport(): ViewSupport {
  if (!hasSystemTools()) return { kind: 'none', obstacle: 'the host lacks util-linux or coreutils' };
  const refusal = refusalOf(['mount -n --bind /dev/shm /dev/shm', NO_CHROOT]);
  if (refusal !== undefined) return { kind: 'none', obstacle: `the agent may not mount (${refusal})` };
  if (refusalOf(HIDE_PROCESSES) === undefined) return { kind: 'whole' };
  return { kind: 'files-only', obstacle: 'the agent cannot mount /proc with hidepid, which needs Linux 5.8' };
}

function refusalOf(steps: readonly string[]): string | undefined {
  try {
    runToolSync('unshare', ['--mount', '--ipc', 'sh', '-ec', steps.join('\n')], TOOL_CALL);
    return undefined;
  } catch (error) {
    if (error instanceof ToolError && typeof error.code === 'number') return error.message;
    throw error;
  }
}
