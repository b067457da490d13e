// A container's sandbox and volumes are directories of the host. A set-user-id or set-group-id file that root left there
// would give its rights to any user of the host. These seccomp rules prevent that, as systemd's RestrictSUIDSGID does.
import { constants } from 'node:os';

interface SeccompRule {
  readonly names: readonly string[];
  readonly action: string;
  readonly args?: readonly object[];
  readonly errnoRet?: number;
}

const SET_ID_BITS = 0o6000;
/** O_CREAT and __O_TMPFILE. Without them the kernel ignores the mode, which may then hold anything. */
const CREATING_FLAGS = 0o100 | 0o20000000;

function allowWithout(bits: number, index: number, names: readonly string[]): SeccompRule {
  const args = [{ index, op: 'SCMP_CMP_MASKED_EQ', value: bits, valueTwo: 0 }];
  return { names, action: 'SCMP_ACT_ALLOW', args };
}

/** The seccomp rules that allow these system calls only without the setuid and setgid bits. `mkdir` ignores both bits. */
export const SET_ID_RULES: readonly SeccompRule[] = [
  allowWithout(SET_ID_BITS, 1, ['chmod', 'fchmod', 'creat', 'mknod']),
  allowWithout(SET_ID_BITS, 2, ['fchmodat', 'fchmodat2', 'mknodat', 'open']),
  allowWithout(SET_ID_BITS, 3, ['openat']),
  allowWithout(CREATING_FLAGS, 1, ['open']),
  allowWithout(CREATING_FLAGS, 2, ['openat']),
  // A filter cannot read the mode of openat2. After ENOSYS, programs fall back to openat.
  { names: ['openat2'], action: 'SCMP_ACT_ERRNO', errnoRet: constants.errno.ENOSYS },
];
