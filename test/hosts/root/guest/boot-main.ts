// `npm test -- cgroups-v2 [-- SUITE…]`: runs suites of `inside-main.ts` in a virtual machine that has systemd and only
// cgroups v2. Needs root on Debian for amd64, and no KVM. The guest has no network interface. GUEST_GREP selects tests.
// A SUITE may also be the path of a compiled file, relative to this directory, such as `../team-users.test.js`.
import { debianPackages } from '../../../support/debian-packages.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { PACKAGES, makeGuest } from './image.js';
import { passesInGuest } from './qemu.js';

debianPackages('qemu-system-x86', 'cpio', 'e2fsprogs', ...PACKAGES);
const directory = tempDirectory();
try {
  const guest = makeGuest(directory.path, {
    suites: process.argv.slice(2),
    grep: process.env['GUEST_GREP'],
  });
  process.exitCode = (await passesInGuest(guest, 'tests.service', 1024)) ? 0 : 1;
} finally {
  directory.remove();
}
