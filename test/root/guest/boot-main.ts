// `npm run test:cgroups-v2`: runs the tests of limits in a virtual machine that has only cgroups v2. Needs root on Debian
// for amd64, and no KVM. The guest has no network interface.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runTool } from '../../frameworks/install.js';
import { debianPackages } from '../../support/debian-packages.js';
import { tempFolder } from '../../support/temp-folder.js';

const ROOT = path.resolve(fileURLToPath(import.meta.url), '../../../../..');
const PASSED = 'guest: passed';
const INIT = `#!/bin/sh
/bin/busybox mkdir -p /proc /sys /dev /tmp /sbin /usr/bin /usr/sbin
/bin/busybox mount -t proc proc /proc
/bin/busybox --install -s
export PATH=/bin:/sbin:/usr/bin:/usr/sbin
mount -t sysfs sysfs /sys
mount -t devtmpfs devices /dev
mount -t tmpfs tmp /tmp
mount -t cgroup2 cgroups /sys/fs/cgroup
ip link set lo up
uname -r
node --test-reporter=tap /tepui/dist/test/root/guest/inside-main.js && ! ls -d /sys/fs/cgroup/tepui/tepui-* 2>/dev/null && echo "${PASSED}"
poweroff -f
`;

/** Unpacks Debian's kernel without installing it. */
function kernelIn(directory: string): string {
  const name = /linux-image-\d\S+/.exec(runTool('apt-cache', ['depends', 'linux-image-cloud-amd64']))![0];
  execFileSync('apt-get', ['download', '-qq', name], { cwd: directory });
  const archive = fs.readdirSync(directory).find((file) => file.endsWith('.deb'))!;
  execFileSync('sh', ['-c', 'dpkg-deb --fsys-tarfile "$0" | tar -x ./boot', archive], { cwd: directory });
  return path.join(directory, 'boot', name.replace('linux-image', 'vmlinuz'));
}

function imageIn(directory: string): string {
  const root = path.join(directory, 'root');
  const add = (file: string, as = file): void =>
    fs.cpSync(file, path.join(root, as), { recursive: true, dereference: true });
  for (const [name, file] of Object.entries({ node: process.execPath, sh: '/bin/sh', sleep: '/bin/sleep' })) {
    add(file, `bin/${name}`);
    for (const library of runTool('ldd', [file]).match(/\/\S+/g) ?? []) add(library);
  }
  add('/bin/busybox');
  const modules = runTool('npm', ['ls', '--prefix', ROOT, '--omit=dev', '--all', '--parseable'])
    .trim()
    .split('\n');
  const own = ['package.json', 'protos', 'dist/lib', 'dist/test/root', 'dist/test/support'];
  for (const file of [...own, ...modules.slice(1).map((module) => path.relative(ROOT, module))])
    add(path.join(ROOT, file), path.join('tepui', file));
  fs.writeFileSync(path.join(root, 'init'), INIT, { mode: 0o755 });
  execFileSync('sh', ['-c', 'find . | cpio -o -H newc --quiet > ../image'], { cwd: root });
  return path.join(directory, 'image');
}

debianPackages('qemu-system-x86', 'busybox-static', 'cpio');
const folder = tempFolder();
try {
  const boot = ['-kernel', kernelIn(folder.path), '-initrd', imageIn(folder.path)];
  // The guest's clock counts instructions, so its timeouts do not depend on the speed of the emulation.
  const machine = '-m 1536 -nic none -display none -serial stdio -no-reboot -icount shift=0,sleep=off';
  const args = [...machine.split(' '), ...boot, '-append', 'console=ttyS0 loglevel=1 panic=-1'];
  const qemu = spawn('qemu-system-x86_64', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  qemu.stdout.on('data', (chunk: Buffer) => (output += chunk.toString())).pipe(process.stdout);
  await once(qemu, 'close');
  process.exitCode = output.includes(PASSED) ? 0 : 1;
} finally {
  folder.remove();
}
