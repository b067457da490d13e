import { readAccountFile } from './user.js';

/** The uids of service accounts. `daemon` and `bin` lie below the range, and `nobody`, human users and teams above it. */
const [FIRST_UID, LAST_UID] = [10, 999];
const MAX_ACCOUNTS = 64;

/** Returns the uids of an image's service accounts, such as `nginx`, to which its entry point may switch. */
export function serviceAccounts(rootfs: string): number[] {
  try {
    const uids = readAccountFile(rootfs, '/etc/passwd').map(([, , uid]) => Number(uid));
    return uids
      .filter((uid) => Number.isInteger(uid) && uid >= FIRST_UID && uid <= LAST_UID)
      .slice(-MAX_ACCOUNTS);
  } catch {
    // A container that runs as root needs no usable /etc/passwd.
    return [];
  }
}
