// Sets up loopback, mounts and capabilities in the namespaces that `unshare` has made for a restore drill without an image.
import fs from 'node:fs';
import { encloseFiles, type Enclosure } from '../../../common/confined/index.js';
import { libc } from '../../../common/platform/libc.js';
import { mountPoints } from '../../../common/platform/mounts.js';

const [AF_INET, SOCK_DGRAM, SIOCSIFFLAGS, IFF_UP] = [2, 2, 0x8914, 1];
const PR_CAPBSET_DROP = 24;
/** A drill keeps CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID and NET_BIND_SERVICE. None lets root leave a namespace. */
const KEPT_CAPABILITIES = new Set([0, 1, 3, 5, 6, 7, 10]);

export function enclose(enclosure: Enclosure): void {
  fs.writeFileSync('/proc/self/oom_score_adj', '1000');
  startLoopback();
  encloseFiles(enclosure, mountPoints());
  const last = Number(fs.readFileSync('/proc/sys/kernel/cap_last_cap', 'latin1'));
  for (let capability = 0; capability <= last; capability++)
    if (!KEPT_CAPABILITIES.has(capability)) libc('prctl', PR_CAPBSET_DROP, 'unsigned long', capability);
}

function startLoopback(): void {
  // This is a `struct ifreq`: the interface's name, and its flags at offset 16.
  const request = Buffer.alloc(40);
  request.write('lo');
  request.writeUInt16LE(IFF_UP, 16);
  const socket = libc('socket', AF_INET, SOCK_DGRAM, 0);
  libc('ioctl', socket, SIOCSIFFLAGS, 'void *', request);
  fs.closeSync(socket);
}
