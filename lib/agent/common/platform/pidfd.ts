import { orElse } from '../../../base/primitives/index.js';
import { libc } from './libc.js';

// Since Linux 6.15, a pidfd gives a process's exit status even to a process that is not its parent (linux/pidfd.h).

/** The system call's number, which is the same on every architecture that Node runs on. */
const SYS_PIDFD_OPEN = 434;
/** _IOWR(0xFF, 11, struct pidfd_info) for the first version of the struct. */
const PIDFD_GET_INFO = 0xc040ff0b;
const INFO_BYTES = 64;
const PIDFD_INFO_EXIT = 8n;
const EXIT_CODE_OFFSET = 60;

/** Opens a pidfd, which the caller closes. Returns undefined if the host cannot provide one. */
export function openPidfd(pid: number): number | undefined {
  return orElse(undefined, () =>
    process.platform === 'linux' ? libc('syscall', SYS_PIDFD_OPEN, 'long', pid, 'long', 0) : undefined,
  );
}

/** Returns the status as waitpid(2) does: `pending` until the process is reaped, `unknown` if the kernel cannot tell. */
export function pidfdWaitStatus(pidfd: number): number | 'pending' | 'unknown' {
  const info = new BigUint64Array(INFO_BYTES / 8);
  info[0] = PIDFD_INFO_EXIT;
  try {
    libc('ioctl', pidfd, PIDFD_GET_INFO, 'void *', info);
  } catch {
    return 'unknown';
  }
  return (info[0] & PIDFD_INFO_EXIT) === 0n ? 'pending' : new Int32Array(info.buffer, EXIT_CODE_OFFSET)[0]!;
}
