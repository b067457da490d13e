import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { Haproxy } from '../../../lib/platform/discovery/balancer/haproxy.js';
import { debianPackages } from '../../support/debian-packages.js';
import { tempDirectory } from '../../support/temp-directory.js';

const moduleUrl = (name: string): string => new URL(`../../../lib/${name}.js`, import.meta.url).href;

describe("systemd's clean-ups", function () {
  this.timeout(300_000);
  let scratch: ReturnType<typeof tempDirectory>;

  before(() => debianPackages('haproxy', 'systemd'));
  beforeEach(() => void (scratch = tempDirectory()));
  afterEach(() => scratch.remove());

  it("leave a load balancer's files in /tmp, also when only its HAProxy still runs", async () => {
    const [directory, other] = [path.join(scratch.path, 'lb'), path.join(scratch.path, 'other')];
    for (const one of [directory, other]) fs.mkdirSync(one);
    fs.chmodSync(scratch.path, 0o755);
    const options = { program: '/usr/sbin/haproxy', directory, includes: [] };
    const config = `frontend web\n  timeout client 1s\n  bind unix@${directory}/web.sock\n`;
    const script = `
      const { Haproxy } = await import('${moduleUrl('platform/discovery/balancer/haproxy')}');
      const haproxy = new Haproxy({ ...${JSON.stringify(options)}, onOutput() {} });
      for (const _ of ['start', 'reload']) await haproxy.load(${JSON.stringify(config)});
      process.exit();`;
    execFileSync(process.execPath, ['--input-type=module', '-e', script]);
    const haproxy = new Haproxy({ ...options, onOutput: () => {} });
    haproxy.adopt((await haproxy.findMaster())!, '');
    try {
      // With the age 0, every file is old.
      execFileSync('systemd-tmpfiles', ['--clean', '-'], { input: `e ${scratch.path} - - - 0\n` });
      assert.deepEqual([fs.existsSync(other), fs.existsSync(haproxy.file)], [false, true]);
      await haproxy.load(config);
    } finally {
      await haproxy.stop(0);
    }
  });

  it("find no secrets of root's agent in /dev/shm, unless /run is on a disk", () => {
    const script = `
      const { SecretDirectories } = await import('${moduleUrl('agent/tasks/secrets/directories')}');
      console.log(new SecretDirectories('/dev/shm/links').create('c'));`;
    const parentWith = (run: string): string => {
      const mounts = `mount -t tmpfs tmpfs /dev/shm; mount ${run} /run; exec "$@"`;
      const node = [process.execPath, '--input-type=module', '-e', script];
      return path.dirname(
        execFileSync('unshare', ['--mount', 'sh', '-ec', mounts, 'sh', ...node]).toString(),
      );
    };
    assert.equal(parentWith('-t tmpfs tmpfs'), '/run');
    assert.equal(parentWith('--bind -o ro /usr'), '/dev/shm/tepui-secrets');
  });
});
