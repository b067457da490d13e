import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { runTool } from '../../../compat/frameworks/install.js';
import { eventually } from '../../../support/eventually.js';

/** The box has its own loopback, so this port is free. */
export const REGISTRY = '127.0.0.1:5000';
export const ACCOUNT = { username: 'tester', password: 'open sesame' };
/** The line for ACCOUNT, with bcrypt at its lowest cost. */
const HTPASSWD = 'tester:$2b$04$Igs5RjKeKhcCsEidQCXh3.NtFSsgza.8Mnauz8n02k4Znfkzh0L.m\n';

/** A registry with a password and without TLS, and images of BusyBox to put in it. */
export class Registry {
  readonly address: string;
  private readonly directory: string;
  private server: ChildProcess | undefined;

  constructor(directory: string, address: string = REGISTRY) {
    this.address = address;
    this.directory = directory;
  }

  async start(): Promise<void> {
    assert.equal(process.env['IN_BOX'], '1', 'run this suite through test/hosts/root/images.test.ts');
    fs.mkdirSync(this.directory, { recursive: true });
    fs.writeFileSync(this.path('htpasswd'), HTPASSWD);
    const config = {
      version: '0.1',
      storage: { filesystem: { rootdirectory: this.path('data') } },
      http: { addr: this.address },
      auth: { htpasswd: { realm: 'test', path: this.path('htpasswd') } },
    };
    fs.writeFileSync(this.path('config.yml'), stringify(config));
    const log = fs.openSync(this.path('log'), 'a');
    this.server = spawn('docker-registry', ['serve', this.path('config.yml')], {
      stdio: ['ignore', log, log],
    });
    fs.closeSync(log);
    await eventually(
      async () => (await fetch(`http://${this.address}/v2/`)).status === 401,
      60_000,
      'the registry listens',
    );
    if (!fs.existsSync(this.path('layout'))) this.makeBase();
  }

  /** Pushes BusyBox with these options of `umoci config`, and returns its reference. */
  push(name: string, ...options: string[]): string {
    const tagged = `${this.path('layout')}:${name}`;
    runTool('umoci', ['config', '--image', `${this.path('layout')}:base`, '--tag', name, ...options]);
    const access = ['--dest-tls-verify=false', `--dest-creds=${ACCOUNT.username}:${ACCOUNT.password}`];
    runTool('skopeo', ['copy', '--quiet', ...access, `oci:${tagged}`, `docker://${this.address}/${name}:1`]);
    return `${this.address}/${name}:1`;
  }

  /** Adds a layer to the images that are pushed from now on. */
  extendBase(tar: string): void {
    runTool('umoci', ['raw', 'add-layer', '--image', `${this.path('layout')}:base`, tar]);
  }

  /** How often the repository's tag was resolved, or a manifest was fetched by digest, as each download does once. */
  requests(name: string, by: '1' | 'sha256'): number {
    const methods = by === '1' ? 'GET|HEAD' : 'GET';
    const answered = new RegExp(`"(${methods}) /v2/${name}/manifests/${by}[^"]*" 200`, 'g');
    return fs.readFileSync(this.path('log'), 'utf8').match(answered)?.length ?? 0;
  }

  stop(): void {
    this.server?.kill('SIGKILL');
  }

  private makeBase(): void {
    const root = this.path('files');
    for (const name of ['bin', 'etc', 'www']) fs.mkdirSync(path.join(root, name), { recursive: true });
    fs.copyFileSync('/bin/busybox', path.join(root, 'bin/busybox'));
    for (const applet of runTool('/bin/busybox', ['--list']).trim().split('\n'))
      if (applet !== 'busybox') fs.symlinkSync('busybox', path.join(root, 'bin', applet));
    fs.writeFileSync(
      path.join(root, 'etc/passwd'),
      'root:x:0:0::/root:/bin/sh\napp:x:1234:2345::/home/app:/bin/sh\nweb:x:101:101::/:/bin/sh\n',
    );
    fs.writeFileSync(path.join(root, 'etc/group'), 'root:x:0:\napp:x:2345:\nextra:x:3456:app\n');
    fs.writeFileSync(path.join(root, 'www/index.html'), 'hello\n');
    fs.mkdirSync(path.join(root, 'srv/seed/sub'), { recursive: true });
    fs.writeFileSync(path.join(root, 'srv/seed/sub/file'), 'seed\n');
    fs.symlinkSync('/etc/passwd', path.join(root, 'srv/seed/link'));
    // On the host these lead to its own /srv/seed and /usr.
    fs.symlinkSync('/srv/seed', path.join(root, 'seed'));
    fs.symlinkSync('../../../../../../../../../../usr', path.join(root, 'escape'));
    runTool('chmod', ['-R', 'a+rX', root]);
    runTool('chown', ['-hR', '101:102', path.join(root, 'srv/seed')]);
    fs.chmodSync(path.join(root, 'srv/seed'), 0o700);
    fs.chmodSync(path.join(root, 'srv/seed/sub/file'), 0o4750);
    const base = `${this.path('layout')}:base`;
    runTool('umoci', ['init', '--layout', this.path('layout')]);
    runTool('umoci', ['new', '--image', base]);
    runTool('tar', ['-C', root, '-cf', this.path('layer.tar'), '.']);
    runTool('umoci', ['raw', 'add-layer', '--image', base, this.path('layer.tar')]);
  }

  private path(name: string): string {
    return path.join(this.directory, name);
  }
}
