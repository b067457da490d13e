// Tags: ci
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { throughHelper } from '../../../lib/agent/tasks/supervisor/exec/command.js';
import {
  fitsHostTools,
  mountsOverLink,
  throughHostTools,
} from '../../../lib/agent/tasks/supervisor/exec/host-tools.js';
import type { ProcessCommand, SpawnOrder } from '../../../lib/agent/tasks/supervisor/port.js';
import { linkLayers } from '../../../lib/agent/images/overlay.js';
import { hasFixedSources } from '../../../lib/agent/images/runtime/binds.js';
import { makeLayers, writeRecord, type BundleRecord } from '../../../lib/agent/images/runtime/bundle.js';
import { prepareStart } from '../../../lib/agent/images/runtime/start.js';
import { refOf } from '../../../lib/agent/common/types.js';
import { shellTask } from '../../support/agent/master-double.js';
import { tempDirectory } from '../../support/temp-directory.js';

function run({ file, argv, env }: ProcessCommand) {
  return spawnSync(file, argv.slice(1), { env, encoding: 'utf8' });
}

describe("the host's tools in place of Node", () => {
  let temporary: ReturnType<typeof tempDirectory>;
  const at = (name: string) => path.join(temporary.path, `it's $(a), b:c`, name);

  beforeEach(() => {
    temporary = tempDirectory();
    fs.chmodSync(temporary.path, 0o755);
    fs.mkdirSync(at('sandbox'), { recursive: true });
    fs.chownSync(at('sandbox'), 1, 1);
  });
  afterEach(() => temporary.remove());

  const order = (line: string, more: Partial<SpawnOrder> = {}): SpawnOrder => ({
    ...refOf(shellTask('t', '')),
    sandbox: at('sandbox'),
    file: '/bin/sh',
    argv: ['sh', '-c', line],
    env: { PATH: '/usr/bin:/bin' },
    uid: 1,
    gid: 1,
    ...more,
  });

  describe('for a further command in a task', () => {
    /** Fails unless both ways give the same output and this exit code. */
    function bothWays(given: SpawnOrder, status = 0): string {
      assert.ok(fitsHostTools(given));
      const tools = run(throughHostTools(given));
      const node = run(throughHelper(given));
      assert.deepEqual([tools.status, node.status], [status, status], tools.stderr + node.stderr);
      assert.equal(tools.stdout, node.stdout);
      return tools.stdout;
    }

    it('give the same user, groups, capabilities, signals, limits and open files', () => {
      const line = `echo $0; ls /proc/self/fd; cat /proc/self/limits
        grep -E '^(Uid|Gid|Groups|Cap|NoNewPrivs|SigIgn|SigBlk|Umask)' /proc/self/status`;
      const rlimits = [{ name: 'NOFILE', soft: '64', hard: '128' }, { name: 'CPU' }];
      const output = bothWays(order(line, { groups: [1, 7], noNewPrivs: true, mark: 2 ** 52 + 1, rlimits }));
      assert.match(output, /files +64 +128.*locks +4503599627370497.*Groups:\t1 7.*CapPrm:\t0+\n/s);
      assert.match(bothWays(order(line)), /Groups:\s+Sig.*NoNewPrivs:\t0/s);
    });

    it('pass any variable as it is, and in no argument', () => {
      const env = { 'a.b-c': 'hush ${T1} \\n\n#"', '-u': '', PWD: '/x', IFS: 'e', T0: 'é', PATH: '/usr/bin' };
      const given = order('', { file: 'env', argv: ['env', '-0'], env });
      const expected = Object.entries(env).map((entry) => `${entry.join('=')}\0`);
      assert.equal(bothWays(given), expected.join(''));
      assert.doesNotMatch(throughHostTools(given).argv.join(), /hush/);
    });

    it("give `env` its option -S and the string as one argument, which uutils' `env` needs", () => {
      const { argv } = throughHostTools(order(':'));
      assert.equal(argv[argv.indexOf('env') + 1], '-S-i -- ${T0}');
    });

    it("show the task's LD_PRELOAD only to the command", () => {
      const { stderr } = run(throughHostTools(order(':', { env: { LD_PRELOAD: '/absent.so' } })));
      assert.equal(stderr.match(/absent\.so/g)?.length, 1);
    });

    it("give the task's network, host name and read-only files, and change none of the host's", () => {
      for (const name of ['net', 'own', 'covered']) fs.writeFileSync(at(name), `${name}\n`);
      execFileSync('unshare', [`--net=${at('net')}`, 'true']);
      try {
        const line = `readlink /proc/self/ns/net; uname -n; cat ../covered; grep covered /proc/self/mountinfo | cut -d' ' -f6`;
        const mounts = [{ source: at('own'), target: at('covered'), readOnly: true }];
        const output = bothWays(order(line, { namespaces: [at('net')], hostname: 'inner', mounts }));
        assert.ok(output.startsWith(`net:[${fs.statSync(at('net')).ino}]\ninner\nown\nro,nosuid,nodev`));
        assert.equal(fs.readFileSync(at('covered'), 'utf8'), 'covered\n');
      } finally {
        execFileSync('umount', [at('net')]);
      }
    });

    it("make and enter the working directory only with the task's rights", () => {
      assert.equal(
        bothWays(order('pwd; stat -c %u .', { workingDir: '-a/b' })),
        `${at('sandbox/-a/b')}\n1\n`,
      );
      fs.mkdirSync(at('private'), { mode: 0o700 });
      fs.symlinkSync(at('private'), at('sandbox/link'));
      assert.equal(bothWays(order('echo ran', { workingDir: 'link' }), 126), '');
    });

    it('run nothing if a cgroup is gone, and exit with 127 for a missing program', () => {
      const cgroups = [{ path: at('gone'), entry: 'tasks', settings: [] }];
      assert.equal(bothWays(order('echo ran', { cgroups }), 126), '');
      bothWays(order('', { file: 'absent', argv: ['absent'] }), 127);
    });

    it('leave a host name to Node where /proc/sys is read-only', () => {
      const module = new URL('../../../lib/agent/tasks/supervisor/exec/host-tools.js', import.meta.url).href;
      const orders = JSON.stringify([order(''), order('', { hostname: 'inner' })]);
      const script = `import('${module}').then((tools) => console.log(${orders}.map(tools.fitsHostTools).join()))`;
      const line = 'mount -o bind,ro /proc/sys /proc/sys && exec "$0" -e "$1"';
      const output = execFileSync('unshare', ['--mount', 'sh', '-c', line, process.execPath, script]);
      assert.equal(output.toString(), 'true,false\n');
    });

    it('leave a renamed program, a name with =, and mounts that meet links to Node', () => {
      const on = (target: string) => ({ mounts: [{ source: '/etc/hosts', target, readOnly: true }] });
      for (const more of [{ argv: ['mine'] }, { file: 'a=b', argv: ['a=b'] }, on(at('sandbox/x'))])
        assert.equal(fitsHostTools(order('', more)), false);
      fs.symlinkSync('/etc/hosts', at('link'));
      assert.ok(mountsOverLink(order('', on(at('link')))));
    });
  });

  describe("for a container's start", () => {
    beforeEach(() => {
      const layers = Array.from({ length: 160 }, (_, i) => at(`layers/${i}`));
      for (const [i, layer] of layers.entries()) {
        fs.mkdirSync(layer, { recursive: true });
        for (const name of ['top', `${i}`]) fs.writeFileSync(path.join(layer, name), `${i}\n`);
      }
      linkLayers(at('image'), at('image'), layers);
      fs.writeFileSync(at('sandbox/file'), 'file\n');
    });

    /** The shell line sees what the runtime would. */
    function start(line: string, more: Partial<BundleRecord>): ProcessCommand {
      const bundle = fs.mkdtempSync(at('bundle'));
      const record = { id: 'c', runtime: ['/bin/sh', '-c', line], runOptions: [], sources: [], ...more };
      makeLayers(bundle, at('image/rootfs'));
      writeRecord(bundle, record as BundleRecord);
      return prepareStart(bundle, record as BundleRecord);
    }

    for (const isFixed of [true, false]) {
      it(`mount 160 layers, a directory, a file and a tmpfs${isFixed ? '' : ', as Node does'}`, () => {
        const line = `cat rootfs/top rootfs/0 binds/0/file binds/1; stat -c '%a %u' binds/2
          touch rootfs/new; ls upper; grep -c 'bundle.*\\(rootfs\\|binds/2\\) rw,nodev' /proc/self/mountinfo`;
        const command = start(line, {
          hasFixedSources: isFixed,
          sources: [at('sandbox'), at('sandbox/file')],
          tmpfs: ['mode=1777,mode=750,uid=101'],
        });
        assert.equal(command.argv.includes(process.execPath), !isFixed);
        const { stdout, stderr } = run(command);
        assert.equal(stdout + stderr, '159\n0\nfile\nfile\n750 101\nnew\n2\n');
        assert.ok(!fs.readFileSync('/proc/self/mountinfo', 'utf8').includes(temporary.path));
      });
    }

    it('start no runtime after a failed mount', () => {
      const command = start('echo ran', { hasFixedSources: true, sources: [at('sandbox/file')] });
      fs.rmSync(at('sandbox/file'));
      const { status, stdout, stderr } = run(command);
      assert.deepEqual([status, stdout], [125, '']);
      assert.match(stderr, /Cannot start the container: cannot mount .*file\n$/);
    });

    it('take no source that lies inside the sandbox or a volume, or elsewhere on the host', () => {
      const mount = (name: string) => ({ source: at(name), target: '/x', readOnly: false });
      const fixed = ['sandbox', 'layers', 'sandbox/file', 'layers/0', 'image'].filter((name) =>
        hasFixedSources([mount(name)], order('', { mounts: [mount('layers')] })),
      );
      assert.deepEqual(fixed, ['sandbox', 'layers']);
    });
  });
});
