import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { agentMessage } from '../../../../lib/agent/control/grpc/messages.js';
import {
  CONTAINER_SETTINGS,
  type ContainerSettings,
} from '../../../../lib/agent/common/container-settings.js';
import type { LaunchOrder } from '../../../../lib/agent/common/link.js';
import { LOG_SETTINGS } from '../../../../lib/agent/tasks/logs/settings.js';
import { readControl, readCounters } from '../../../../lib/agent/common/platform/cgroup-files.js';
import type { StatusUpdate } from '../../../../lib/agent/common/types.js';
import { ORCHESTRATOR_ID } from '../../../../lib/base/primitives/index.js';
import type { mesos } from '../../../../lib/protocol/wire/index.js';
import { runTool } from '../../../compat/frameworks/install.js';
import { AgentRig } from '../../../support/agent/agent-process.js';
import { launch } from '../../../support/agent/launches.js';
import {
  WAIT_MS,
  ending,
  linesOf,
  resources,
  restarted,
  written,
} from '../../../support/agent/limited-tasks.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { NO_TRACES, traces } from './box.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';

const REPOSITORY = fileURLToPath(new URL('../../../../../', import.meta.url));
const IDLE = 'echo up; sleep 600';

type More = Partial<mesos.ContainerInfo>;

function docker(
  image: string,
  more: More = {},
  options: Partial<mesos.ContainerInfo['docker']> = {},
): mesos.ContainerInfo {
  return { type: 'DOCKER', docker: { image, ...options }, ...more };
}

function unified(name: string, more: More = {}, options: Partial<mesos.Image> = {}): mesos.ContainerInfo {
  return { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name }, ...options } }, ...more };
}

function parameters(...options: string[]): { parameters: mesos.Parameter[] } {
  return { parameters: options.map((one) => ({ key: one.split(' ')[0]!, value: one.split(' ')[1] ?? '' })) };
}

describe('an agent with images', () => {
  const scratch = tempDirectory();
  const at = (name: string): string => path.join(scratch.path, name);
  const registry = new Registry(at('registry'));
  const registries = [{ host: REGISTRY, insecure: true, ...ACCOUNT }];
  let rig: AgentRig;
  let plain: string;
  let launches = 0;

  function start(
    container: mesos.ContainerInfo,
    command: string | mesos.CommandInfo,
    size = 'cpus:1;mem:64',
  ): LaunchOrder {
    const info = typeof command === 'string' ? { value: command } : command;
    return launch(rig.master, `t${++launches}`, {
      task: { container, command: info, resources: resources(size) },
    });
  }

  async function output(
    container: mesos.ContainerInfo,
    command: string | mesos.CommandInfo,
  ): Promise<string[]> {
    const launched = start(container, command);
    const { state, message } = await ending(rig, launched);
    const { taskId } = launched.task;
    const errors = fs.existsSync(rig.sandbox(taskId, 'stderr')) ? rig.read(taskId, 'stderr') : '';
    assert.equal(state, 'FINISHED', `${message}\n${errors}`);
    return rig.read(taskId, 'stdout').trim().split('\n');
  }

  async function refusal(container: mesos.ContainerInfo): Promise<string> {
    const { reason, message } = await ending(rig, start(container, 'true'));
    assert.equal(reason, 'CONTAINER_LAUNCH_FAILED', message);
    return message;
  }

  function keepsContainers(): void {
    it('keeps a container whose supervisor has died, with its output, and removes it when it is killed', async () => {
      const launched = start(
        docker(plain, {}, { network: 'BRIDGE' }),
        'while echo tick; do sleep 0.02; done',
      );
      const { taskId } = launched.task;
      await written(rig, taskId);
      process.kill(rig.supervisorPid(), 'SIGKILL');
      await linesOf(rig, taskId, (await linesOf(rig, taskId, 1)).length + 20);
      rig.master.kill(launched.task, 0);
      assert.equal((await ending(rig, launched)).state, 'KILLED');
    });

    it("restarts a service's container with its address and secrets, and an empty writable layer", async () => {
      const secret = { type: 'VALUE', value: { data: Buffer.from('hush') } } as const;
      const crash = 'cd $MESOS_SANDBOX; until [ -e crash ]; do sleep 0.02; done; rm crash; exit 3';
      const command = {
        value: `echo $(hostname -i) $SECRET $(ls /mark 2> /dev/null); touch /mark; ${crash}`,
        environment: { variables: [{ name: 'SECRET', type: 'SECRET', secret }] },
      } as const;
      const container = docker(plain, {}, { network: 'BRIDGE' });
      const id = `t${++launches}`;
      const launched = launch(rig.master, id, {
        restart: { delayMs: 3_600_000 },
        task: { container, command, resources: resources('cpus:1;mem:64') },
      });
      const first = await written(rig, id);
      assert.match(first, /^172\.\S+ hush$/);
      await rig.signal('SIGKILL');
      fs.writeFileSync(rig.sandbox(id, 'crash'), '');
      await eventually(() => fs.existsSync(rig.sandbox(id, 'exit.json')), WAIT_MS);
      await rig.start();
      assert.deepEqual(await linesOf(rig, id, 2), [first, first]);
      fs.writeFileSync(rig.sandbox(id, 'crash'), '');
      const { networks } = await restarted(rig, launched, 2, true);
      assert.equal(`${networks?.[0]?.ip_addresses?.[0]?.ip_address} hush`, first);
      rig.master.kill(launched.task);
      assert.equal((await ending(rig, launched)).state, 'KILLED');
    });
  }

  function takesDockerOptions(): void {
    it('applies the options of docker run', async () => {
      const options = parameters(
        'read-only',
        'init',
        'add-host db=10.1.2.3',
        'add-host up:host-gateway',
        'tmpfs /www:size=2m,mode=750,uid=101',
        'tmpfs /run/a:exec',
        'sysctl net.core.somaxconn=777',
        'sysctl kernel.msgmni=55',
      );
      const script = [
        'touch /new || echo read-only',
        "tr '\\0' '\\n' < /proc/1/cmdline | head -1",
        "grep -E ' (db|up)$' /etc/hosts",
        'stat -c "%a %u" /www /run/a',
        "df -k /www /run/a /dev/shm | awk 'NR > 1 {print $2}'",
        'for d in /www /run/a; do printf "#!/bin/sh\\necho ran" > $d/x; chmod +x $d/x; $d/x || echo noexec; done',
        'cat /proc/sys/net/core/somaxconn /proc/sys/kernel/msgmni',
      ].join('; ');
      const container = docker(plain, { linux_info: { shm_size: 8 } }, { network: 'BRIDGE', ...options });
      assert.equal(
        (await output(container, script)).join(),
        'read-only,/dev/init,10.1.2.3 db,172.27.64.1 up,750 101,1777 0,2048,65536,8192,noexec,ran,777,55',
      );
      assert.notEqual(fs.readFileSync('/proc/sys/net/core/somaxconn', 'utf8'), '777\n');
    });

    it("sends the image's stop signal, or the task's, to process 1 alone", async () => {
      const image = registry.push('winch', '--config.stopsignal=SIGWINCH');
      const traps = 'for s in WINCH USR2 TERM; do trap "echo $s; sleep 0.1; exit" $s; done';
      const child = `sh -c 'trap "echo child" WINCH USR2 TERM; echo up; while :; do sleep 0.02; done'`;
      const command = { shell: false, value: 'sh', arguments: ['-c', `${traps}; ${child} & wait`] };
      for (const [options, expected] of [
        [[], 'WINCH'],
        [['stop-signal usr2', 'init'], 'USR2'],
      ] as const) {
        const launched = start(docker(image, {}, parameters(...options)), command);
        await written(rig, launched.task.taskId);
        rig.master.kill(launched.task, WAIT_MS);
        await ending(rig, launched);
        assert.equal(rig.read(launched.task.taskId, 'stdout'), `up\n${expected}\n`);
      }
    });

    it('sets the CPU quota after the runtime has done its work, and before the program starts', async () => {
      const task = {
        container: docker(plain),
        command: { value: IDLE },
        resources: resources('cpus:0.1;mem:64'),
      };
      const launched = launch(rig.master, `t${++launches}`, {
        task: { ...task, limits: { cpus: { value: 0.1 } } },
      });
      await written(rig, launched.task.taskId);
      const files = ['cpu.cfs_quota_us', 'cpu.max'];
      const cgroup = traces()['cgroups']!.find((one) =>
        files.some((file) => readControl(one, file) !== undefined),
      )!;
      assert.match(files.map((file) => readControl(cgroup, file) ?? '').join(''), /^10000\b/);
      // Each throttled period stands for 10 ms of CPU time, whatever the host's load. The runtime takes about 100.
      const throttled = readCounters(cgroup, 'cpu.stat')['nr_throttled']!;
      assert.ok(throttled <= 5, `it was throttled ${throttled} times`);
      rig.master.kill(launched.task, 0);
      await ending(rig, launched);
    });
  }

  function withAgent(containers: Partial<ContainerSettings>, enforce = true, options: object = {}): void {
    before(async () => {
      const env = { CONTAINERS: JSON.stringify({ registries, cniConfigDir: at('cni'), ...containers }) };
      rig = new AgentRig({
        env,
        options: { logs: LOG_SETTINGS, ...options },
        isolation: { enforce, diskCheckMs: 1000 },
      });
      await rig.start();
      assert.equal(
        rig.master.connection!.registration.enforced?.includes('mem') === true,
        enforce,
        rig.log(),
      );
    });
    afterEach(() => {
      assert.deepEqual(traces(), NO_TRACES);
      assert.doesNotMatch(rig.log(), /clean-up command failed|isolator failed|cannot remove/);
    });
    after(() => rig.stop());
  }

  before(async () => {
    for (const name of ['open', 'shown', 'cni', 'plugins']) fs.mkdirSync(at(name));
    await registry.start();
    plain = registry.push('plain');
  });

  after(() => {
    registry.stop();
    scratch.remove();
  });

  describe('and runc', () => {
    const host = [
      '/usr',
      '/lib',
      '/lib64',
      path.dirname(process.execPath),
      REPOSITORY,
      fs.realpathSync(`${REPOSITORY}/node_modules`),
    ].filter((one) => fs.existsSync(one));
    withAgent({
      hostPaths: [at('open')],
      readOnlyHostPaths: [at('shown'), ...host],
      allowedCapabilities: ['NET_RAW'],
      cniPluginDirs: [...CONTAINER_SETTINGS.cniPluginDirs, at('plugins')],
    });

    it("reports a service's task as running only once the runtime has started its program", async () => {
      const { task } = launch(rig.master, `t${++launches}`, {
        frameworkId: ORCHESTRATOR_ID,
        launch: { service: 'web' },
        task: { container: docker(plain), command: { value: IDLE }, resources: resources('cpus:1;mem:64') },
      });
      const bundles = path.join(rig.directory, 'meta/containers');
      await eventually(() => rig.master.lastOf(task)?.state === 'RUNNING', WAIT_MS);
      const pidFiles = fs.readdirSync(bundles).map((id) => path.join(bundles, id, 'pid'));
      const pids = pidFiles
        .filter((file) => fs.existsSync(file))
        .map((file) => Number(fs.readFileSync(file, 'utf8')));
      assert.equal(pids.length, 1);
      process.kill(pids[0]!, 'SIGKILL');
      await eventually(() => rig.master.hasEnded(task), WAIT_MS);
    });

    describe("and a service's volume, while the removal of the writer's network hangs", () => {
      const volumes = [
        { volume: { id: 'data', instance: 1, root: '' }, containerPath: 'data', readOnly: false },
      ];
      const bundles = (): string[] => fs.readdirSync(path.join(rig.directory, 'meta/containers'));
      const release = (): void => fs.writeFileSync(at('released'), '');

      function startWriter(script: string, more: More = {}): LaunchOrder {
        const command = { value: `cd $MESOS_SANDBOX; ${script}` };
        const task = { container: docker(plain, more), command, resources: resources('cpus:1;mem:64') };
        return launch(rig.master, `t${++launches}`, { restart: { mayFinish: true }, volumes, task });
      }

      beforeEach(async () => {
        const wait = `until [ $CNI_COMMAND = ADD -o -e ${at('released')} ]; do sleep 0.02; done`;
        fs.writeFileSync(at('plugins/held'), `#!/bin/sh\n${wait}; echo {}`, { mode: 0o755 });
        fs.writeFileSync(
          at('cni/held.conf'),
          JSON.stringify({ name: 'held', cniVersion: '0.4.0', type: 'held' }),
        );
        fs.rmSync(at('released'), { force: true });
        const daemon = `setsid sh -c 'trap "" TERM; while echo old >> data/log; do echo up; sleep 0.01; done'`;
        const writer = startWriter(`: > data/log; ${daemon} & wait`, {
          docker: { image: plain, network: 'USER' },
          network_infos: [{ name: 'held' }],
        });
        await written(rig, writer.task.taskId);
        rig.master.kill(writer.task, 100);
        assert.equal((await ending(rig, writer)).state, 'KILLED');
        assert.deepEqual([traces()['processes'], bundles().length], [[], 1]);
      });

      afterEach(() => {
        release();
        fs.rmSync(at('cni/held.conf'));
      });

      for (const dies of [false, true])
        it(`gives the volume to one next writer, and then removes the container${dies ? ', although the agent has died' : ''}`, async () => {
          if (dies) await rig.signal('SIGKILL').then(() => rig.start());
          const next = startWriter(
            'for i in 1 2 3 4 5; do echo new >> data/log; sleep 0.02; done; uniq data/log',
          );
          assert.equal((await ending(rig, next)).state, 'FINISHED');
          assert.equal(rig.read(next.task.taskId, 'stdout'), 'old\nnew\n');
          release();
          await eventually(() => bundles().length === 0, WAIT_MS);
        });

      it('lets the agent exit only when the container is removed', async () => {
        // As systemd does it. A signal to the agent's group would also end the plug-in.
        const lock = fs.readFileSync(path.join(rig.directory, 'meta/agent.lock'), 'utf8');
        process.kill((JSON.parse(lock) as { pid: number }).pid, 'SIGTERM');
        const exited = rig.signal('SIGCONT');
        await eventually(() => rig.log().includes('waiting for the removal of containers'), WAIT_MS);
        release();
        await exited;
        assert.deepEqual(bundles(), []);
        await rig.start();
      });
    });

    it('pulls once for concurrent tasks, and gives each a writable layer of its own', async () => {
      const image = registry.push('shared');
      const script = 'echo $MESOS_TASK_ID >> /www/index.html; wc -l < /www/index.html';
      const together = await Promise.all([1, 2, 3].map(() => output(docker(image), script)));
      assert.deepEqual([...together.flat(), ...(await output(docker(image), script))], ['2', '2', '2', '2']);
      assert.deepEqual([registry.requests('shared', '1'), registry.requests('shared', 'sha256')], [1, 1]);
    });

    it('follows a moved tag only if the pull is forced, and downloads nothing that it has', async () => {
      const image = registry.push('moving', '--config.env=V=1');
      const forced = docker(image, {}, { force_pull_image: true });
      assert.deepEqual(await output(forced, 'echo $V'), ['1']);
      registry.push('moving', '--config.env=V=2');
      assert.deepEqual(await output(docker(image), 'echo $V'), ['1']);
      for (const container of [forced, unified(image, {}, { cached: false })])
        assert.deepEqual(await output(container, 'echo $V'), ['2']);
      assert.equal(registry.requests('moving', 'sha256'), 2);
    });

    it('takes entrypoint, user, directory and environment from the image, unless the command has its own', async () => {
      const script = 'echo $(id -u) $(id -G) $PWD $HOME $A $B $0; touch $MESOS_SANDBOX/made';
      const entrypoint = ['sh', '-c', script].map((word) => `--config.entrypoint=${word}`);
      const settings = ['cmd=default', 'user=app', 'workingdir=/www', 'env=A=image', 'env=B=image'];
      const image = registry.push('full', ...entrypoint, ...settings.map((one) => `--config.${one}`));
      assert.deepEqual(await output(docker(image), { shell: false }), [
        '1234 2345 3456 /www /home/app image image default',
      ]);
      assert.equal(fs.statSync(rig.sandbox(`t${launches}`, 'made')).uid, 1234);
      const environment = { variables: [{ name: 'B', value: 'task' }] };
      const own = { shell: false, arguments: ['given'], user: 'nobody', environment };
      assert.deepEqual(await output(unified(image), own), ['65534 65534 /www / image task given']);
    });

    it('drops capabilities and filters system calls, but grants a capability that is allowed', async () => {
      const script =
        "awk '/^(CapEff|NoNewPrivs|Seccomp):/ {print $2}' /proc/self/status; unshare -U true || echo refused; echo $$";
      assert.deepEqual(await output(docker(plain), script), ['00000000a00405fb', '1', '2', 'refused', '1']);
      const linux_info = { effective_capabilities: { capabilities: ['NET_RAW' as const] } };
      const [granted] = await output(unified(plain, { linux_info }), { value: script, user: 'nobody' });
      assert.equal(granted, '0000000000002000');
    });

    it('applies rlimits and the host name', async () => {
      const rlimit_info = { rlimits: [{ type: 'RLMT_NOFILE' as const, soft: '100', hard: '200' }] };
      const container = unified(plain, { rlimit_info, hostname: 'web-1' });
      assert.deepEqual(await output(container, 'ulimit -n; hostname; env | grep ^HOSTNAME; pwd'), [
        '100',
        'web-1',
        'HOSTNAME=web-1',
        '/mnt/mesos/sandbox',
      ]);
    });

    it('mounts allowed host paths and directories of the sandbox', async () => {
      fs.writeFileSync(at('shown/file'), 'shown\n');
      const volumes: mesos.Volume[] = [
        { host_path: at('open'), container_path: '/open', mode: 'RW' },
        { host_path: at('shown/file'), container_path: '/etc/shown', mode: 'RO' },
        { host_path: 'a/b', container_path: '/var/data', mode: 'RW' },
      ];
      const script =
        'echo 1 > /open/f; echo 2 > /var/data/f; cat /etc/shown; touch /etc/shown || echo read-only';
      assert.deepEqual(await output(docker(plain, { volumes }), script), ['shown', 'read-only']);
      assert.deepEqual(
        [fs.readFileSync(at('open/f'), 'utf8'), rig.read(`t${launches}`, 'a/b/f')],
        ['1\n', '2\n'],
      );
    });

    it("gives a limited caller's task no id from the container's own /etc/passwd and /etc/group", async () => {
      const files = Object.entries({
        passwd: '2:x:0:0::/:/bin/sh\nbin:x:0:0::/:/bin/sh\n',
        group: '2:x:0:bin\n',
      });
      const volumes = files.map(
        ([name]) => ({ host_path: name, container_path: `/etc/${name}`, mode: 'RO' }) as const,
      );
      const uris = files.map(([name, text]) => ({ value: `data:;base64,${btoa(text)}`, output_file: name }));
      const command = {
        value: 'echo $(id -u) $(id -G) $(grep NoNewPrivs /proc/self/status)',
        user: 'bin',
        uris,
      };
      const launched = launch(rig.master, 'limited', {
        task: { container: docker(plain, { volumes }), command, resources: resources('cpus:1;mem:64') },
        authorized: { user: 'bin', privileged: false, grant: { root: false, privileged: false } },
      });
      assert.equal((await ending(rig, launched)).state, 'FINISHED');
      assert.equal(await written(rig, 'limited'), '2 2 NoNewPrivs: 1');
    });

    it('lets an image that starts as root switch to a service account', async () => {
      const volumes = [
        { volume: { id: 'site', instance: 1, root: '' }, containerPath: 'data', readOnly: false },
      ];
      const value =
        'cd $MESOS_SANDBOX; echo 1 > file; echo 2 > data/file; su web -c "cat $PWD/file $PWD/data/file"';
      const task = { container: docker(plain), command: { value }, resources: resources('cpus:1;mem:64') };
      await ending(rig, launch(rig.master, 'switches', { task, volumes }));
      assert.equal(rig.read('switches', 'stdout'), '1\n2\n', rig.read('switches', 'stderr'));
    });

    it("keeps a container's files from the host's accounts, whichever uids and modes the container gives them", async () => {
      const volume = (id: string) => [
        { volume: { id, instance: 1, root: '' }, containerPath: 'data', readOnly: false },
      ];
      const web = Number((await output(docker(plain), 'id -u web'))[0]);
      fs.chmodSync(path.dirname(rig.directory), 0o755);
      const readers: string[] = [];
      for (const [id, change, uid] of [
        ['account', 'true', web],
        ['owner', 'chown 1000 . data', 1000],
        ['opened', 'chmod 755 . data', 61_234],
      ] as const) {
        const command = { value: `cd $MESOS_SANDBOX; echo x | tee file > data/file; ${change}` };
        const task = { container: docker(plain), command, resources: resources('cpus:1;mem:64') };
        await ending(rig, launch(rig.master, id, { task, volumes: volume(id) }));
        for (const file of [rig.sandbox(id, 'file'), path.join(rig.directory, `volumes/A1/${id}@1/file`)]) {
          assert.equal(fs.readFileSync(file, 'utf8'), 'x\n');
          if (spawnSync('cat', [file], { uid, gid: uid }).status === 0) readers.push(`${uid} ${file}`);
        }
      }
      assert.deepEqual(readers, []);
    });

    it("keeps a persistent volume between containers, for the image's user", async () => {
      const image = registry.push('keeper', '--config.user=app');
      const container = docker(image, {
        volumes: [{ host_path: 'data', container_path: '/var/db', mode: 'RW' }],
      });
      const volumes = [
        { volume: { id: 'v', instance: 1, root: '' }, containerPath: 'data', readOnly: false },
      ];
      const command = { value: 'echo $MESOS_TASK_ID >> /var/db/log; cat $MESOS_SANDBOX/data/log' };
      for (const id of ['first', 'second'])
        await ending(
          rig,
          launch(rig.master, id, {
            task: { container, command, resources: resources('cpus:1;mem:64') },
            volumes,
          }),
        );
      assert.equal(rig.read('second', 'stdout'), 'first\nsecond\n');
    });

    it('remembers the disk of a host path, so that no later container starts without it', async () => {
      const disk = at('open/disk');
      fs.mkdirSync(disk);
      execFileSync('mount', ['-t', 'ramfs', 'ramfs', disk]);
      const container = docker(plain, { volumes: [{ host_path: disk, container_path: '/x', mode: 'RW' }] });
      const task = { container, command: { value: 'true' }, resources: resources('cpus:1;mem:64') };
      await ending(rig, launch(rig.master, 'on-disk', { task })).finally(() =>
        execFileSync('umount', [disk]),
      );
      // Later tests bind its parent, and would wait for the disk.
      fs.rmdirSync(disk);
      const memo = fs.readFileSync(path.join(rig.directory, 'meta/host-path-disks'), 'utf8');
      assert.ok(memo.split('\n').includes(disk), memo);
    });

    it('refuses what its configuration does not allow, and names the key', async () => {
      fs.symlinkSync(at('cni'), at('open/link'));
      for (const name of ['cni', 'shown', 'open/link', 'opener']) {
        const volumes = [{ host_path: at(name), container_path: '/x', mode: 'RW' as const }];
        assert.match(await refusal(docker(plain, { volumes })), /is not under containers\.hostPaths/);
      }
      assert.match(await refusal(docker(plain, {}, { privileged: true })), /containers\.allowPrivileged/);
      const linux_info = { bounding_capabilities: { capabilities: ['SYS_ADMIN' as const] } };
      assert.match(
        await refusal(unified(plain, { linux_info })),
        /SYS_ADMIN is not in containers\.allowedCap/,
      );
      assert.match(await refusal(unified(plain, { network_infos: [{ name: 'other' }] })), /no network other/);
      assert.match(
        await refusal(docker(`${REGISTRY}/absent`)),
        /cannot pull 127.0.0.1:5000\/absent:latest: .*manifest unknown/,
      );
    });

    it('reports exit codes, and tells a memory kill from exit 137', async () => {
      const chosen = await ending(rig, start(docker(plain), 'exit 137'));
      assert.deepEqual(
        [chosen.reason, chosen.message],
        ['COMMAND_EXECUTOR_FAILED', 'Command exited with status 137'],
      );
      const hog = 'dd if=/dev/zero of=/dev/null bs=200M count=1';
      for (const script of [hog, `${hog}; sleep 600; true`])
        assert.equal((await ending(rig, start(docker(plain), script))).reason, 'CONTAINER_LIMITATION_MEMORY');
    });

    it('counts the writable layer against the disk limit', async () => {
      const launched = start(
        docker(plain),
        'dd if=/dev/zero of=/big bs=1M count=5; sleep 600',
        'cpus:1;mem:64;disk:1',
      );
      assert.equal((await ending(rig, launched)).reason, 'CONTAINER_LIMITATION_DISK');
    });

    it('gives a killed container SIGTERM, and SIGKILL if it ignores that', async () => {
      const polite = start(
        docker(plain),
        'trap "echo term; exit 3" TERM; echo up; while :; do sleep 1; done',
      );
      const deaf = start(docker(plain), `trap "" TERM; ${IDLE}`);
      for (const { task } of [polite, deaf]) await written(rig, task.taskId);
      rig.master.kill(polite.task, WAIT_MS);
      rig.master.kill(deaf.task, 100);
      const ends = await Promise.all([polite, deaf].map((one) => ending(rig, one)));
      assert.deepEqual(
        ends.map(({ state }) => state),
        ['KILLED', 'KILLED'],
      );
      assert.deepEqual(
        [ends[0]!.message, rig.read(polite.task.taskId, 'stdout')],
        ['Command exited with status 3', 'up\nterm\n'],
      );
    });

    it("shares the host's network by default, and has only loopback with NONE", async () => {
      const server = http.createServer((_, response) => response.end('host\n')).listen(8123, '127.0.0.1');
      const script = 'wget -qO- http://127.0.0.1:8123/ || ls /sys/class/net';
      try {
        assert.deepEqual(await output(docker(plain), script), ['host']);
        assert.deepEqual(await output(docker(plain, {}, { network: 'NONE' }), script), ['lo']);
      } finally {
        server.close();
      }
    });

    it("joins an operator's CNI network, and reports the address", async () => {
      const ipam = { type: 'host-local', subnet: '10.77.0.0/24', dataDir: at('addresses') };
      fs.writeFileSync(
        at('cni/own.conf'),
        JSON.stringify({ name: 'own', cniVersion: '1.0.0', type: 'ptp', ipam }),
      );
      assert.deepEqual(await output(unified(plain, { network_infos: [{ name: 'own' }] }), 'hostname -i'), [
        '10.77.0.2',
      ]);
      const running = rig.master.updatesOf({
        frameworkId: 'F1',
        taskId: `t${launches}`,
      } as LaunchOrder['task'])[0]!;
      assert.deepEqual(running.networks?.[0]?.ip_addresses, [{ ip_address: '10.77.0.2', protocol: 'IPv4' }]);
    });

    it('lets any user listen on a low port and ping, but only in a network of its own', async () => {
      const script = 'cd /proc/sys/net/ipv4; echo $(cat ip_unprivileged_port_start ping_group_range)';
      const bridged = docker(plain, {}, { network: 'BRIDGE' });
      assert.deepEqual(await output(bridged, script), ['0 0 2147483647']);
      assert.deepEqual(await output(docker(plain), script), ['1024 1 0']);
    });

    it('lets a container on the bridge reach itself on loopback', async () => {
      const value = 'httpd -p 127.0.0.1:80 -h /www && timeout 20 wget -qO- 127.0.0.1';
      assert.deepEqual(await output(docker(plain, {}, { network: 'BRIDGE' }), value), ['hello']);
    });

    it('connects a container without an image to the bridge', async () => {
      const network_infos = [{ name: 'bridge', port_mappings: [{ host_port: 31_001, container_port: 80 }] }];
      const launched = start(
        { type: 'MESOS', network_infos },
        { value: 'echo plain > index.html; exec busybox httpd -f' },
      );
      await eventually(
        async () => (await (await fetch('http://127.0.0.1:31001/')).text()) === 'plain\n',
        WAIT_MS,
      );
      rig.master.kill(launched.task, 0);
      await ending(rig, launched);
    });

    it('gives the tasks of a pod one address and one volume, and removes the network when they fail', async () => {
      const executor = {
        type: 'DEFAULT',
        executor_id: { value: 'pod' },
        container: { type: 'MESOS', network_infos: [{ name: 'bridge' }] },
      } as const;
      const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'www' } } as const;
      const inPod = { group: 'server', executorRevision: rig.master.revision + 1 };
      const member = (id: string, container: mesos.ContainerInfo, value: string): LaunchOrder =>
        launch(rig.master, id, {
          ...inPod,
          task: { executor, container, command: { value }, resources: resources('cpus:0.5;mem:64') },
        });
      const server = member(
        'server',
        unified(plain, { volumes: [{ container_path: '/srv/www', mode: 'RO', source }] }),
        'httpd -f -p 127.0.0.1:8080 -h /srv/www',
      );
      const client = member(
        'client',
        { type: 'MESOS', volumes: [{ container_path: 'www', mode: 'RW', source }] },
        'echo shared > www/page; until busybox wget -qO- http://127.0.0.1:8080/page; do sleep 0.1; done; exit 1',
      );
      assert.equal((await ending(rig, client)).state, 'FAILED');
      assert.equal(rig.read('client', 'stdout'), 'shared\n');
      assert.equal((await ending(rig, server)).state, 'KILLED');
      const networks = [server, client].map(({ task }) => rig.master.updatesOf(task)[0]!.networks);
      assert.equal(networks[0]?.[0]?.name, 'bridge');
      assert.deepEqual(networks[0], networks[1]);
      await eventually(() => Object.values(traces()).flat().length === 0, WAIT_MS, 'the network goes');
    });

    it('disconnects a container whose launch fails after its network was made', async () => {
      const volumes = [{ host_path: at('open/absent'), container_path: '/x', mode: 'RW' as const }];
      assert.match(await refusal(docker(plain, { volumes }, { network: 'BRIDGE' })), /does not exist/);
      await eventually(
        () => fs.readdirSync(path.join(rig.directory, 'meta/containers')).length === 0,
        WAIT_MS,
      );
    });

    it('runs a command check inside the container', async () => {
      const command = { value: 'test -f /www/index.html' };
      const health_check = { type: 'COMMAND' as const, command, delay_seconds: 0, interval_seconds: 1 };
      const task = {
        container: docker(plain),
        command: { value: IDLE },
        resources: resources('cpus:1;mem:64'),
      };
      const launched = launch(rig.master, 'checked', { task: { ...task, health_check } });
      const isHealthy = (update: StatusUpdate): boolean => {
        const sent = agentMessage({ kind: 'update', update });
        return sent.kind === 'update' && sent.status.healthy === true;
      };
      await eventually(() => rig.master.updatesOf(launched.task).some(isHealthy), WAIT_MS, 'it is healthy');
      rig.master.kill(launched.task, 0);
      await ending(rig, launched);
    });

    it("runs a check in the container's cgroups, and kills one that outlasts its timeout and ignores SIGTERM, with its daemon", async () => {
      const check = `trap '' TERM; [ ! -e /hung ] || exit 0
        [ "$(cat /proc/self/cgroup)" = "$(cat /proc/1/cgroup)" ] && { setsid sleep 600 & echo $$ $! > /hung; }; exec sleep 600`;
      const watch = `until [ -s /hung ]; do sleep 0.05; done; read p q < /hung
        while cat /proc/$p/status /proc/$q/status | grep -q '^State:.[^Z]'; do sleep 0.05; done`;
      const task = {
        container: docker(plain),
        command: { value: watch },
        resources: resources('cpus:1;mem:64'),
        check: {
          type: 'COMMAND',
          command: { command: { value: check } },
          delay_seconds: 0,
          interval_seconds: 0,
          timeout_seconds: 2,
        },
      } as const;
      assert.equal((await ending(rig, launch(rig.master, 'hung', { task }))).state, 'FINISHED');
    });

    keepsContainers();
    takesDockerOptions();

    it('reaps orphans only with an init process', async () => {
      const orphan = '(sleep 0.2 & echo $! > /orphan); read p < /orphan';
      const watch = 'while grep -q "^State:.[^Z]" /proc/$p/status; do :; done';
      const reaped = 'for i in 1 2 3 4 5 6 7 8 9 10; do [ -e /proc/$p ] && sleep 0.1; done';
      const script = `${orphan}; ${watch}; ${reaped}; [ -e /proc/$p ] && echo zombie || echo reaped`;
      for (const [options, expected] of [
        [[], 'zombie'],
        [['init'], 'reaped'],
      ] as const) {
        const launched = start(docker(plain, {}, parameters(...options)), `(${script}) & exec sleep 600`);
        assert.equal(await written(rig, launched.task.taskId), expected);
        rig.master.kill(launched.task, 0);
        await ending(rig, launched);
      }
    });

    it("gives a limited caller no more memory than it has, and nobody the host's sysctls", async () => {
      const limited = (container: mesos.ContainerInfo): LaunchOrder =>
        launch(rig.master, `t${++launches}`, {
          task: {
            container,
            command: { value: "df -k /big /dev/shm | awk 'NR > 1 {print $2}'", user: 'bin' },
            resources: resources('cpus:1;mem:80'),
          },
          authorized: { user: 'bin', privileged: false, grant: { root: false, privileged: false } },
        });
      const greedy = docker(plain, { linux_info: { shm_size: 9000 } }, parameters('tmpfs /big:size=9g'));
      await ending(rig, limited(greedy));
      assert.equal(rig.read(`t${launches}`, 'stdout'), '81920\n81920\n');
      const buffers = docker(plain, {}, { network: 'NONE', ...parameters('sysctl net.ipv4.tcp_rmem=9') });
      assert.match((await ending(rig, limited(buffers))).message, /tcp_rmem needs `privileged`/);
      assert.match(
        await refusal(docker(plain, {}, parameters('sysctl net.core.somaxconn=9'))),
        /would change the host, whose network namespace/,
      );
      const hog = start(
        docker(plain, {}, parameters('tmpfs /a', 'tmpfs /b')),
        'for d in a b; do dd if=/dev/zero of=/$d/f bs=1M count=40; done',
      );
      assert.equal((await ending(rig, hog)).reason, 'CONTAINER_LIMITATION_MEMORY');
    });

    it("fills a new volume once from the image's directory, and follows no link to the host's", async () => {
      const run = async (id: string, target: string, value: string): Promise<string> => {
        const mounts = [{ host_path: 'data', container_path: target, mode: 'RW' as const }];
        const task = {
          container: docker(plain, { volumes: mounts }),
          command: { value: `cd $MESOS_SANDBOX/data; ${value}` },
          resources: resources('cpus:1;mem:64'),
        };
        const volumes = [{ volume: { id, instance: 1, root: '' }, containerPath: 'data', readOnly: false }];
        const { state, message } = await ending(
          rig,
          launch(rig.master, `t${++launches}`, {
            task,
            volumes,
            frameworkId: ORCHESTRATOR_ID,
            launch: { filled_mounts: [{ source: 'data', path: target }] },
          }),
        );
        assert.equal(state, 'FINISHED', message);
        return fs.readFileSync(
          path.join(rig.directory, 'tasks', ORCHESTRATOR_ID, `t${launches}`, 'stdout'),
          'utf8',
        );
      };
      assert.equal(
        await run(
          'seeded',
          '/seed',
          'stat -c "%u:%g" .; stat -c "%u:%g %a" sub/file; cat sub/file; readlink link; rm -r *',
        ),
        '101:102\n101:102 750\nseed\n/etc/passwd\n',
      );
      assert.equal(await run('seeded', '/seed', 'stat -c %u .; ls'), '101\n');
      assert.equal(fs.statSync(path.join(rig.directory, 'volumes/A1/seeded@1')).mode & 0o007, 0);
      assert.equal(await run('escaping', '/escape', 'ls'), '');
    });

    it('learns the digest and stop signal of an image that an earlier release pulled, without a download', async () => {
      const image = registry.push('older', '--config.stopsignal=SIGQUIT', '--config.env=V=older');
      await output(docker(image), 'true');
      const images = path.join(rig.directory, 'meta/image-cache/layered');
      const files = fs.readdirSync(images).map((name) => path.join(images, name, 'facts.json'));
      const file = files.find((one) => fs.readFileSync(one, 'utf8').includes('V=older'))!;
      const facts = (): unknown => JSON.parse(fs.readFileSync(file, 'utf8'));
      const present = facts();
      fs.writeFileSync(
        file,
        JSON.stringify(present, (key, one: unknown) => (/^(digest|stopSignal)$/.test(key) ? undefined : one)),
      );
      await output(docker(image), 'true');
      assert.deepEqual(facts(), present);
      const asked = registry.requests('older', 'sha256');
      await output(docker(`${image}@${(present as { digest: string }).digest}`), 'true');
      assert.equal(registry.requests('older', 'sha256'), asked);
    });

    it("joins a network despite other networks' bad files, and passes a plug-in no `capabilities`", async () => {
      const plugins = [{ type: 'spy', capabilities: { portMappings: true } }];
      fs.writeFileSync(at('plugins/spy'), `#!/bin/sh\ncat > ${at('told')}; echo {}`, { mode: 0o755 });
      const files = {
        '0-torn.conf': '{"name": ',
        '1-typeless.conf': '{"name": "typeless"}',
        'spied.conflist': JSON.stringify({ name: 'spied', cniVersion: '1.0.0', plugins }),
      };
      for (const [name, text] of Object.entries(files)) fs.writeFileSync(at(`cni/${name}`), text);
      const on = (name: string): mesos.ContainerInfo => unified(plain, { network_infos: [{ name }] });
      try {
        for (const name of ['bridge', 'spied']) await output(on(name), 'true');
        assert.match(await refusal(on('typeless')), /1-typeless.conf must be JSON with/);
        assert.match(await refusal(on('torn')), /no network torn, unless it is in .*0-torn.conf/);
      } finally {
        for (const name of Object.keys(files)) fs.rmSync(at(`cni/${name}`));
      }
      const told = JSON.parse(fs.readFileSync(at('told'), 'utf8')) as Record<string, unknown>;
      assert.deepEqual([told['capabilities'], told['runtimeConfig']], [undefined, { portMappings: [] }]);
    });

    it('runs a custom executor in an image', async () => {
      const volumes = host.map((one) => ({ host_path: one, container_path: one, mode: 'RO' as const }));
      const main = path.join(REPOSITORY, 'dist/test/support/agent/plain-executor.js');
      const command = { value: `cat /www/index.html > /open/seen; exec ${process.execPath} ${main}` };
      const container = unified(plain, {
        volumes: [...volumes, { host_path: at('open'), container_path: '/open', mode: 'RW' }],
      });
      const executor = {
        executor_id: { value: 'e' },
        command,
        container,
        resources: resources('cpus:1;mem:256'),
      };
      const launched = launch(rig.master, 'of-executor', { task: { executor } });
      await eventually(
        () => rig.master.statesOf(launched.task).includes('RUNNING'),
        WAIT_MS,
        'the task runs',
      );
      assert.equal(fs.readFileSync(at('open/seen'), 'utf8'), 'hello\n');
      rig.master.connection!.deliver({ kind: 'shutdown-executor', run: launched.executor! });
      await eventually(
        () => fs.readdirSync(path.join(rig.directory, 'meta/containers')).length === 0,
        WAIT_MS,
      );
      await eventually(() => traces()['cgroups']!.length === 0, WAIT_MS);
    });
  });

  describe('and a DNS listener', () => {
    withAgent({}, false, {
      dns: { listen: '0.0.0.0:53', domains: ['tepui'], ttlSeconds: 1, allow: [], forwarders: [] },
    });

    it('is the resolver of containers on the bridge: with an image, without one, and in a pod', async () => {
      const value =
        'busybox grep ^nameserver /etc/resolv.conf && busybox grep -q 172.27.64.1 /etc/resolv.conf && busybox nslookup -type=a 10-0-0-7.addr.tepui. | busybox grep "^Address: 10"';
      const expected = ['nameserver 172.27.64.1', 'Address: 10.0.0.7'];
      const bridged: mesos.ContainerInfo = { type: 'MESOS', network_infos: [{ name: 'bridge' }] };
      assert.deepEqual(await output(docker(plain, {}, { network: 'BRIDGE' }), value), expected);
      assert.deepEqual(await output(bridged, value), expected);
      const executor = { type: 'DEFAULT', executor_id: { value: 'pod' }, container: bridged } as const;
      const inPod = { group: 'imaged', executorRevision: rig.master.revision + 1 };
      const members = Object.entries({ imaged: unified(plain), bare: { type: 'MESOS' } as const }).map(
        ([id, container]) =>
          launch(rig.master, id, {
            ...inPod,
            task: { executor, container, command: { value }, resources: resources('cpus:0.5;mem:64') },
          }),
      );
      for (const member of members) {
        await ending(rig, member);
        assert.deepEqual(rig.read(member.task.taskId, 'stdout').trim().split('\n'), expected);
      }
      await eventually(() => Object.values(traces()).flat().length === 0, WAIT_MS, 'the network goes');
    });
  });

  describe('and crun', () => {
    withAgent({ runtime: 'crun' });
    keepsContainers();
    takesDockerOptions();

    it('holds a container to its memory limit and its seccomp profile', async () => {
      assert.deepEqual(await output(docker(plain), 'unshare -U true || echo refused'), ['refused']);
      const hog = start(docker(plain), 'dd if=/dev/zero of=/dev/null bs=200M count=1');
      assert.equal((await ending(rig, hog)).reason, 'CONTAINER_LIMITATION_MEMORY');
    });
  });

  describe('that has no limits, no password and no space in its cache', () => {
    withAgent(
      { registries: [{ host: REGISTRY, insecure: true }], imageCacheMb: 0, allowPrivileged: true },
      false,
    );
    const auth = Buffer.from(`${ACCOUNT.username}:${ACCOUNT.password}`).toString('base64');
    const config = {
      value: { data: Buffer.from(JSON.stringify({ auths: { [`http://${REGISTRY}`]: { auth } } })) },
    };
    const withPassword = (more: More = {}): mesos.ContainerInfo =>
      unified(plain, more, { docker: { name: plain, config } });
    const cached = (): number => fs.readdirSync(path.join(rig.directory, 'meta/image-cache/layered')).length;

    it("pulls with a framework's password for that framework alone, and prunes the image only after its use", async () => {
      const launched = start(withPassword(), IDLE);
      await written(rig, launched.task.taskId);
      await rig.signal('SIGKILL');
      await rig.start();
      assert.match(await refusal(unified(plain)), /a login with `tepui registries add/);
      assert.equal(cached(), 1);
      rig.master.kill(launched.task, 0);
      await ending(rig, launched);
      await eventually(() => cached() === 0, WAIT_MS, 'the image is pruned');
    });

    it('runs a container without seccomp where that is allowed', async () => {
      const container = withPassword({ linux_info: { seccomp: { unconfined: true } } });
      const [own] = /^Seccomp_filters:.*/m.exec(fs.readFileSync('/proc/self/status', 'utf8'))!;
      assert.deepEqual(await output(container, 'grep Seccomp_filters /proc/self/status'), [own]);
    });
  });

  describe('whose host lacks CNI plug-ins', () => {
    withAgent({ cniPluginDirs: [at('shown')] });

    it('names them at its start and in the failure of a task that needs them', async () => {
      const missing = /plug-ins bridge, firewall, portmap are not in .*install containernetworking-plugins/;
      assert.match(rig.log(), missing);
      assert.match(await refusal(docker(plain, {}, { network: 'BRIDGE' })), missing);
    });
  });

  describe('whose host lacks skopeo', () => {
    // In the mount namespace of the box only.
    before(() => runTool('mount', ['--bind', '/dev/null', '/usr/bin/skopeo']));
    after(() => runTool('umount', ['/usr/bin/skopeo']));
    withAgent({});

    it('names it at its start and in the failure of a task', async () => {
      assert.match(rig.log(), /install skopeo on its host/);
      assert.match(await refusal(docker(plain)), /install skopeo on its host/);
    });
  });

  describe('that allows privileged containers', () => {
    withAgent({ allowPrivileged: true });

    it('lets only those mount a file system', async () => {
      const script = 'mount -t tmpfs none /www && echo mounted || echo refused';
      assert.deepEqual(await output(docker(plain, {}, { privileged: true }), script), ['mounted']);
      assert.deepEqual(await output(docker(plain), script), ['refused']);
    });
  });
});
