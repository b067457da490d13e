// The guest's kernel and disk, made from this host's Debian packages and this build.
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runTool } from '../../../compat/frameworks/install.js';

export const PACKAGES = [
  'systemd',
  'dash',
  'coreutils',
  'findutils',
  'grep',
  'sed',
  'tar',
  'util-linux',
  'mount',
  'libc-bin',
  // For the users of teams.
  'passwd',
  // For small disks on loop devices.
  'e2fsprogs',

  'runc',
  'crun',
  'skopeo',
  'golang-github-containers-common',
  'umoci',
  'catatonit',
  'docker-registry',
  'busybox-static',
  'containernetworking-plugins',
  'iptables',
  'iproute2',
  'netbase',
];

export interface Selection {
  /** None: all. */
  readonly suites: readonly string[];
  readonly grep?: string | undefined;
}

export interface Guest {
  readonly kernel: string;
  readonly initrd: string;
  readonly disk: string;
}

const ROOT = path.resolve(fileURLToPath(import.meta.url), '../../../../../..');
const MERGED = ['bin', 'sbin', 'lib', 'lib64'];
const NEEDLESS = /^\/usr\/share\/(doc|man|locale|info)\/|\/systemd\/system(-generators)?\/./;

const INIT = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /dev /new
mount -t devtmpfs devices /dev
modprobe -a virtio_pci virtio_blk
mount -t ext4 /dev/vda /new
exec switch_root /new /lib/systemd/systemd
`;

const TESTS_UNIT = `[Unit]
DefaultDependencies=no
Wants=systemd-journald.socket
After=systemd-journald.socket
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate

[Service]
Type=oneshot
WorkingDirectory=/tepui
ExecStart=/usr/bin/node /tepui/dist/test/hosts/root/guest/inside-main.js
StandardOutput=tty
TasksMax=infinity
OOMPolicy=continue
`;

export function makeGuest(directory: string, selection: Selection, addMore?: (root: string) => void): Guest {
  const root = path.join(directory, 'root');
  for (const name of [
    ...MERGED.map((one) => `usr/${one}`),
    'proc',
    'sys',
    'dev',
    'run',
    'tmp',
    'var/tmp',
    'root',
  ])
    fs.mkdirSync(path.join(root, name), { recursive: true });
  fs.chmodSync(path.join(root, 'tmp'), 0o1777);
  for (const name of MERGED) fs.symlinkSync(`usr/${name}`, path.join(root, name));
  addPrograms(root);
  addMore?.(root);
  addTepui(root);
  addSettings(root, selection);
  const release = addKernel(directory, root);
  const disk = path.join(directory, 'disk');
  runTool('/sbin/mke2fs', ['-q', '-t', 'ext4', '-O', '^has_journal', '-d', root, disk, '4G']);
  return {
    kernel: path.join(directory, `boot/vmlinuz-${release}`),
    initrd: makeInitrd(directory, root, release),
    disk,
  };
}

function copy(from: string, to: string, dereference = false): void {
  fs.cpSync(from, to, { recursive: true, dereference, verbatimSymlinks: !dereference, force: false });
}

function addPrograms(root: string): void {
  const listed = runTool('dpkg-query', ['--listfiles', ...PACKAGES]).split('\n');
  const files = listed.filter(
    (file) =>
      file.startsWith('/') && !NEEDLESS.test(file) && fs.existsSync(file) && fs.statSync(file).isFile(),
  );
  for (const file of files) if (!fs.existsSync(path.join(root, file))) copy(file, path.join(root, file));
  copy(process.execPath, path.join(root, 'usr/bin/node'), true);
  const programs = [
    process.execPath,
    ...files.filter((file) => /\.so/.test(file) || fs.statSync(file).mode & 1),
  ];
  addLibraries(root, programs);
  const links = {
    'sbin/modprobe': '/bin/busybox',
    'sbin/iptables': 'iptables-nft',
    'sbin/iptables-save': 'iptables-nft-save',
    'sbin/ip6tables': 'ip6tables-nft',
  };
  for (const [link, target] of Object.entries(links)) fs.symlinkSync(target, path.join(root, link));
}

export function addLibraries(root: string, programs: readonly string[]): void {
  // It fails for scripts and static programs, and lists the libraries of the others all the same.
  const { stdout } = spawnSync('ldd', programs, { encoding: 'utf8', maxBuffer: 1 << 26 });
  for (const library of new Set(stdout.match(/\/\S+(?= \(0x)/g)))
    if (!fs.existsSync(path.join(root, library))) copy(library, path.join(root, library), true);
}

function addTepui(root: string): void {
  const query = runTool('npm', ['query', '--prefix', ROOT, '.prod, #mocha, #mocha *']);
  const modules = (JSON.parse(query) as { location: string }[])
    .map(({ location }) => location)
    .filter(Boolean);
  for (const file of ['package.json', 'bin', 'protos', 'dist', 'deploy/systemd', ...modules])
    copy(path.join(ROOT, file), path.join(root, 'tepui', file));
  fs.symlinkSync('/tepui/bin/tepui', path.join(root, 'usr/bin/tepui'));
}

function addSettings(root: string, selection: Selection): void {
  const units = ['systemd-journald.socket', 'systemd-journald.service'];
  for (const unit of units) copy(`/lib/systemd/system/${unit}`, path.join(root, 'lib/systemd/system', unit));
  const files = {
    'etc/passwd':
      'root:x:0:0::/root:/bin/sh\nbin:x:2:2::/bin:/bin/false\nnobody:x:65534:65534::/nonexistent:/bin/false\n',
    'etc/group': 'root:x:0:\nbin:x:2:\nnogroup:x:65534:\n',
    'etc/hosts': '127.0.0.1 localhost guest\n',
    'etc/hostname': 'guest\n',
    'etc/resolv.conf': '',
    'etc/os-release': 'ID=debian\n',
    'etc/machine-id': `${'1'.repeat(32)}\n`,
    'etc/systemd/system/sysinit.target': '[Unit]\nDefaultDependencies=no\n',
    'etc/systemd/system/tests.service': TESTS_UNIT,
    'selection.json': JSON.stringify(selection),
  };
  for (const [file, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    fs.writeFileSync(path.join(root, file), text);
  }
}

/** Unpacks Debian's kernel without installing it, and returns its release. */
export function addKernel(directory: string, root: string): string {
  const name = /linux-image-\d\S+/.exec(runTool('apt-cache', ['depends', 'linux-image-cloud-amd64']))![0];
  const release = name.replace('linux-image-', '');
  const unpack = `apt-get download -qq ${name} && dpkg-deb -x *.deb . && mv lib/modules ${root}/usr/lib/`;
  execFileSync('sh', ['-c', unpack], { cwd: directory });
  runTool('chroot', [root, '/bin/busybox', 'depmod', release]);
  return release;
}

export function makeInitrd(directory: string, root: string, release: string): string {
  const tree = path.join(directory, 'initrd.d');
  const modules = ['modules.dep', 'kernel/drivers/virtio', 'kernel/drivers/block/virtio_blk.ko'];
  for (const file of ['bin/busybox', ...modules.map((one) => `lib/modules/${release}/${one}`)])
    copy(path.join(root, file), path.join(tree, file));
  fs.writeFileSync(path.join(tree, 'init'), INIT, { mode: 0o755 });
  execFileSync('sh', ['-c', 'find . | cpio -o -H newc --quiet > ../initrd'], { cwd: tree });
  return path.join(directory, 'initrd');
}
