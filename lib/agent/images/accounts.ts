import { rowsOf } from './user.js';

/** Below them are `daemon` and `bin`, and above them people and `nobody`: the users of teams on the host. */
const [FIRST_UID, LAST_UID] = [10, 999];
const MAX_ACCOUNTS = 64;

/** The uids of an image's service accounts, such as `nginx` or `postgres`, to which its entry point may switch. */
export function serviceAccounts(rootfs: string): number[] {
  try {
    const uids = rowsOf(rootfs, '/etc/passwd').map(([, , uid]) => Number(uid));
    return uids
      .filter((uid) => Number.isInteger(uid) && uid >= FIRST_UID && uid <= LAST_UID)
      .slice(-MAX_ACCOUNTS);
  } catch {
    // A container that runs as root needs no usable /etc/passwd.
    return [];
  }
}
