// `npm test -- shares`: mounts NFS and CIFS shares in a virtual machine, whose kernel is also their server.
// Needs root on Debian 12 for amd64, and no KVM. The guest has no network interface.
import fs from 'node:fs';
import path from 'node:path';
import { runTool } from '../../../frameworks/install.js';
import { debianPackages, unpackedDebianPackages } from '../../../support/debian-packages.js';
import { tempFolder } from '../../../support/temp-folder.js';
import { PACKAGES, addLibraries, makeGuest } from '../image.js';
import { passesInGuest } from '../qemu.js';

const LIBRARIES = ['libcap-ng0', 'libglib2.0-0', 'libnl-genl-3-200', 'libtirpc3', 'libwrap0'];
const PROGRAMS = [
  'sbin/mount.nfs',
  'sbin/mount.cifs',
  ...['exportfs', 'rpc.mountd', 'rpc.nfsd', 'ksmbd.adduser', 'ksmbd.mountd'].map(
    (name) => `usr/sbin/${name}`,
  ),
];

function addServers(root: string): void {
  const unpacked = unpackedDebianPackages('nfs-common', 'nfs-kernel-server', 'cifs-utils', 'ksmbd-tools');
  for (const file of PROGRAMS) fs.copyFileSync(path.join(unpacked, file), path.join(root, file));
  addLibraries(
    root,
    PROGRAMS.map((file) => path.join(unpacked, file)),
  );
  // ksmbd converts passwords to UTF-16.
  runTool('cp', ['-r', '--parents', '/etc/netconfig', '/usr/lib/x86_64-linux-gnu/gconv', root]);
}

debianPackages('qemu-system-x86', 'cpio', 'e2fsprogs', ...PACKAGES, ...LIBRARIES);
const folder = tempFolder();
try {
  const guest = makeGuest(
    folder.path,
    { suites: ['./shares/suite.js'], grep: process.env['GUEST_GREP'] },
    addServers,
  );
  process.exitCode = (await passesInGuest(guest, 'tests.service', 1024)) ? 0 : 1;
} finally {
  folder.remove();
}
