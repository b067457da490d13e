// Tags: ci
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { taskInfos, type Operator } from '../../../lib/client/index.js';
import { DEFAULT_UIDS } from '../../../lib/protocol/auth/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { SecuredCluster, TIMEOUT_MS } from '../../unit/protocol/auth/support/secured-cluster.js';
import { TeamFramework } from '../../unit/protocol/auth/support/team.js';

const ORCHESTRATOR = 'tepui-orchestrator';
const SMALL = ['--cpus', '0.1', '--mem', '32'];

describe('the Unix users of teams and installations, on a root agent of a secure cluster', () => {
  let cluster: SecuredCluster;
  /** Ann and Amy are the team a. Bob has the policy `framework`, and Olga has `operator`. */
  let tokens: Record<'admin' | 'ann' | 'amy' | 'bob' | 'olga', string>;
  let uids: Record<'ann' | 'bob' | 'olga', string>;
  let files = 0;

  async function succeeds(token: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(token, ...args);
    assert.equal(code, 0, stderr);
    // `tepui run` also prints its task's states, and a summary.
    return stdout.replaceAll(/^(.* TASK_.*|\d+ finished, .*)\n/gm, '').trim();
  }

  const run = (token: string, script: string, ...flags: string[]): Promise<string> =>
    succeeds(token, 'run', ...SMALL, ...flags, '--', 'sh', '-c', script);

  /** Applies a service that prints one line, and returns that line. */
  async function printed(
    token: string,
    name: string,
    script: string,
    more: object = {},
    manager = '',
  ): Promise<string> {
    const command = `echo ${++files} $(${script}); exec sleep 600`;
    const spec = { name, command, cpus: 0.1, mem: 32, stopGrace: 0, drainDelay: 0, ...more };
    await cluster.operator(token).services.apply([spec], { manager });
    return lineOf(cluster.admin, ORCHESTRATOR, name, `${files} `);
  }

  function lineOf(operator: Operator, frameworkId: string, name: string, start = ''): Promise<string> {
    return eventually(
      async () => {
        for (const task of (await operator.tasks()).items) {
          if (task.name !== name || !task.state.includes('RUNNING')) continue;
          const text = Buffer.from(
            (await operator.taskFiles(frameworkId, task.id).read('stdout')).data,
          ).toString();
          if (text.startsWith(start) && text.endsWith('\n')) return text.slice(start.length).trim();
        }
        return false;
      },
      TIMEOUT_MS,
      `the output of ${name}`,
    );
  }

  before(async () => {
    // The users' records stay in this mount namespace.
    fs.mkdirSync('/run/userdb', { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', '/run/userdb']);
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent();
    await cluster.put({
      name: 'a',
      team: 'a',
      rules: [{ actions: ['framework', 'task.exec', 'service.*', 'job.*', 'agent.read'] }],
    });
    tokens = {
      admin: cluster.bootstrap.token,
      ann: await cluster.token('ann', ['a']),
      amy: await cluster.token('amy', ['a']),
      bob: await cluster.token('bob', ['framework']),
      olga: await cluster.token('olga', ['operator']),
    };
    const [ann, bob, olga] = await Promise.all(
      [tokens.ann, tokens.bob, tokens.olga].map((one) => run(one, 'id -u', '--user', 'nobody')),
    );
    uids = { ann: ann!, bob: bob!, olga: olga! };
  });

  after(async () => {
    await cluster.stop();
    execFileSync('umount', ['/run/userdb']);
  });

  it('differ between teams that all ask for nobody', () => {
    assert.equal(new Set(Object.values(uids)).size, 3);
    for (const uid of Object.values(uids)) assert.ok(Number(uid) >= DEFAULT_UIDS.first, uid);
  });

  it('are shared within a team, also by tasks that name no user, and have a name', async () => {
    const name = `tepui-${uids.ann}`;
    assert.equal(
      await run(tokens.amy, 'echo $(id -u) $(id -G) $(whoami) $(id -gn) $USER'),
      `${uids.ann} ${uids.ann} ${name} ${name} ${name}`,
    );
    assert.equal(await printed(tokens.amy, 'unnamed', 'id -u'), uids.ann);
    assert.equal(fs.statSync(`/run/userdb/${name}.user`).mode & 0o777, 0o644);
  });

  it("refuse an account of the host until a policy names it, and never allow another team's user", async () => {
    const tries = (token: string, user: string): ReturnType<SecuredCluster['cli']> =>
      cluster.cli(token, 'run', ...SMALL, '--user', user, '--', 'id', '-un');
    for (const { code, stderr } of await Promise.all([
      tries(tokens.bob, 'daemon'),
      tries(tokens.olga, '65534'),
    ])) {
      assert.notEqual(code, 0);
      assert.match(stderr, /a rule must list that user in `users`. Or name the user `nobody`/);
    }
    await cluster.put({ name: 'host', rules: [{ actions: ['task.launch'], users: ['*', '-root'] }] });
    const hal = await cluster.token('hal', ['framework', 'host']);
    assert.equal(await run(hal, 'id -un', '--user', 'daemon'), 'daemon');
    assert.match((await tries(hal, uids.ann)).stdout, /belongs to a team or package/);
  });

  it("keep a team from the secrets and volumes of a package, of an admin's nobody and of another installation", async () => {
    await succeeds(tokens.admin, 'secrets', 'set', 'password', '--file', cluster.write('password', 'hush'));
    const spec = {
      user: 'nobody',
      secrets: { PASSWORD: 'password' },
      volumes: [{ path: 'data', size: 1 }],
    };
    const script = 'echo $(id -u) $$ $(realpath data)';
    const lines = [
      await printed(tokens.admin, 'db/server', script, spec, 'package:db'),
      await printed(tokens.admin, 'other/server', script, { ...spec, user: undefined }, 'package:other'),
      await printed(tokens.admin, 'plain', script, spec),
    ].map((line) => line.split(' '));
    const attempts = lines.map(
      ([, pid, volume]) =>
        `grep -ac hush /proc/${pid}/environ; touch ${volume}/f && echo wrote; kill -0 ${pid} && echo signalled`,
    );
    assert.equal(await run(tokens.bob, `${attempts.join('; ')}; true`, '--user', 'nobody'), '');
    const pretender = await printed(tokens.olga, 'db/pretender', 'id -u', {}, 'package:db');
    const all = [...lines.map(([uid]) => uid), pretender, ...Object.values(uids)];
    assert.equal(new Set(all).size, 7);
    assert.ok(!all.includes('0'));
  });

  it("keep the host's nobody from the secrets and volumes of an admin's tasks that name it", async () => {
    const spec = { user: 'nobody', secrets: { PASSWORD: 'password' }, volumes: [{ path: 'data', size: 1 }] };
    const line = await printed(tokens.admin, 'guarded', 'echo $(id -u) $$ $(realpath data)', spec);
    const [uid, pid, volume] = line.split(' ');
    const attempt = `grep -ac hush /proc/${pid}/environ; touch ${volume}/f && echo wrote`;
    assert.equal(spawnSync('sh', ['-c', attempt], { uid: 65_534, gid: 65_534 }).stdout.toString(), '');
    assert.ok(Number(uid) >= DEFAULT_UIDS.first, uid);
    assert.equal(await run(tokens.admin, 'id -u', '--user', 'nobody'), uid);
    assert.equal(await succeeds(tokens.admin, 'exec', 'guarded', '--', 'id', '-u'), uid);
  });

  it('give exec the /tmp and the secret files of its task, which no other team sees', async () => {
    const spec = { user: 'nobody', secretFiles: { password: 'password' } };
    const script = 'cp password /tmp/tepui-copy; cat password';
    assert.equal(await printed(tokens.admin, 'copier', script, spec, 'package:copier'), 'hush');
    assert.equal(await succeeds(tokens.admin, 'exec', 'copier', '--', 'cat', '/tmp/tepui-copy'), 'hush');
    assert.equal(await run(tokens.bob, 'test -e /tmp/tepui-copy || echo hidden'), 'hidden');
  });

  it('reach their sandbox by its full path below a directory that only root may enter, and nothing else there', async () => {
    fs.writeFileSync(path.join(cluster.dir, 'note'), '', { mode: 0o644 });
    fs.chmodSync(cluster.dir, 0o750);
    try {
      const script = `echo kept > "$(realpath data)/f"; cat "$MESOS_SANDBOX/data/f"; test -e ${cluster.dir}/note || echo hidden`;
      const volumes = [{ path: 'data', size: 1 }];
      assert.equal(
        await printed(tokens.admin, 'below/server', script, { volumes }, 'package:below'),
        'kept hidden',
      );
      assert.equal(
        await succeeds(tokens.admin, 'exec', 'below/server', '--', 'sh', '-c', script),
        'kept\nhidden',
      );
    } finally {
      fs.chmodSync(cluster.dir, 0o755);
    }
  });

  it('read earlier and later sandboxes with readsSandboxes, which needs an admin and ends with the task', async () => {
    const reader = { readsSandboxes: true };
    await assert.rejects(printed(tokens.olga, 'spy', 'true', reader), /readsSandboxes: need an admin/);
    const earlier = await printed(tokens.ann, 'earlier', 'pwd');
    const uid = Number(await printed(tokens.admin, 'logs/shipper', 'id -u', reader, 'package:logs'));
    const later = await printed(tokens.ann, 'later', 'pwd');
    const reads = (): boolean[] =>
      [earlier, later].map((one) => spawnSync('cat', [`${one}/stdout`], { uid, gid: uid }).status === 0);
    assert.deepEqual([uid > 0, ...reads()], [true, true, true]);
    await cluster.admin.services.remove('logs/shipper');
    await eventually(() => !reads().includes(true), TIMEOUT_MS, 'the end of its access');
  });

  it('hold for health checks and exec, which other teams may not use', async () => {
    const health = { command: 'id -u > checked.new; mv checked.new checked', interval: 0.1 };
    const script = 'until [ -e checked ]; do sleep 0.1; done; cat checked';
    assert.equal(await printed(tokens.ann, 'checked', script, { user: 'nobody', health }), uids.ann);
    assert.equal(await succeeds(tokens.amy, 'exec', 'checked', '--', 'id', '-u'), uids.ann);
    const refused = await cluster.cli(tokens.olga, 'exec', 'checked', '--', 'id', '-u');
    assert.match(refused.stderr, /olga has no policy that allows task.exec .*user "team:a"/);
  });

  it('hold for custom executors and task groups, which cannot take the volume of another team', async () => {
    const teams = [tokens.bob, tokens.olga].map(
      (token) => new TeamFramework({ ...cluster.connection(token), name: 'f', roles: ['r'] }),
    );
    const [bob, olga] = teams as [TeamFramework, TeamFramework];
    const reservations = [{ type: 'DYNAMIC', role: 'r', principal: 'bob' }] as const;
    const disk = {
      name: 'disk',
      type: 'SCALAR',
      scalar: { value: 1 },
      reservations,
      allocation_info: { role: 'r' },
    } as const;
    const volume = {
      ...disk,
      disk: { persistence: { id: 'v', principal: 'bob' }, volume: { container_path: 'v', mode: 'RW' } },
    } as const;
    const command = 'id -u; exec sleep 600';
    const specs = (...ids: string[]) => ids.map((id) => ({ id, name: id, command, cpus: 0.1, memMb: 32 }));
    const group = (
      task: mesos.TaskInfo,
      spare: mesos.TaskInfo,
      ...volumes: mesos.Resource[]
    ): mesos.OfferOperation => {
      const executor = {
        type: 'DEFAULT',
        executor_id: task.task_id,
        resources: [...spare.resources!, ...volumes],
      } as const;
      const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'v' } } as const;
      const container = { type: 'MESOS', volumes: [{ container_path: 'v', mode: 'RW', source }] } as const;
      return {
        type: 'LAUNCH_GROUP',
        launch_group: { executor, task_group: { tasks: [{ ...task, container }] } },
      };
    };
    try {
      await bob.framework.start();
      const offer = await bob.offer();
      const [first, member, spare] = taskInfos(offer, specs('custom', 'member', 'spare'));
      const { command: own, ...custom } = first!;
      const report = path.join(cluster.dir, 'open', 'executor');
      fs.mkdirSync(path.dirname(report));
      fs.chmodSync(path.dirname(report), 0o777);
      const executor = {
        executor_id: { value: 'e' },
        command: { ...own, value: `touch ${report}; exec sleep 600` },
      };
      await bob.framework.acceptOperations(
        [offer.id.value],
        [
          { type: 'RESERVE', reserve: { resources: [disk] } },
          { type: 'CREATE', create: { volumes: [volume] } },
          { type: 'LAUNCH', launch: { task_infos: [{ ...custom, executor }] } },
          group(member!, spare!, volume),
        ],
        { refuse_seconds: 3600 },
      );
      assert.equal(await lineOf(cluster.admin, bob.framework.id, 'member'), uids.bob);
      await eventually(() => fs.existsSync(report), TIMEOUT_MS, 'the executor');
      assert.equal(String(fs.statSync(report).uid), uids.bob);
      await bob.framework.teardown();
      await eventually(
        async () => (await cluster.admin.tasks()).items.every(({ name }) => name !== 'member'),
        TIMEOUT_MS,
      );

      await olga.framework.start();
      for (const id of ['plain', 'grouped']) {
        const next = await eventually(
          async () => {
            const one = await olga.offer();
            if (one.resources?.some((resource) => resource.disk?.persistence)) return one;
            await olga.framework.decline([one.id.value], { refuse_seconds: 3600 });
            return false;
          },
          TIMEOUT_MS,
          'an offer of the volume',
        );
        const [task, rest] = taskInfos(next, specs(id, 'spare'));
        const launch = { task_infos: [{ ...task!, resources: [...task!.resources!, volume] }] };
        const operation =
          id === 'plain' ? ({ type: 'LAUNCH', launch } as const) : group(task!, rest!, volume);
        await olga.framework.acceptOperations([next.id.value], [operation], { refuse_seconds: 3600 });
        const end = await eventually(
          () => olga.updates.find(({ task_id, state }) => task_id.value === id && state !== 'TASK_STARTING'),
          TIMEOUT_MS,
        );
        assert.match(end.message ?? '', /belongs to another team/);
      }
    } finally {
      await Promise.all(teams.map(({ framework }) => framework.close()));
    }
  });

  it("get the files that an admin's task has written to a volume, also in a pod", async () => {
    const volumes = [{ path: 'data', size: 1 }];
    const sidecars = [{ name: 'side', user: 'nobody', command: 'exec sleep 600', cpus: 0.1, mem: 32 }];
    const write = 'umask 077; mkdir data/d; echo old > data/d/f; ln -s /etc/passwd data/link; id -u';
    const append = 'echo $(id -u) >> data/d/f; cat data/d/f';
    for (const [name, more] of [
      ['of-root', {}],
      ['of-pod', { user: 'nobody', sidecars }],
    ] as const) {
      assert.notEqual(await printed(tokens.admin, name, write, { volumes, ...more }), uids.ann);
      assert.equal(await printed(tokens.ann, name, append, { volumes, ...more }), `old ${uids.ann}`);
    }
    assert.equal(fs.statSync('/etc/passwd').uid, 0);
  });

  it("are not used where the uid belongs to one of the host's accounts", async () => {
    const record = { userName: 'someone', uid: 70_123, gid: 70_123 };
    fs.writeFileSync('/run/userdb/70123.user', JSON.stringify(record));
    await cluster.restart(0, { uids: { first: 70_123, count: 1 } });
    const taken = await cluster.cli(tokens.bob, 'run', ...SMALL, '--', 'id');
    assert.match(taken.stdout, /70123, the uid and gid of principal:bob, belongs to someone on this host/);
    const full = await cluster.cli(tokens.olga, 'run', ...SMALL, '--', 'id');
    assert.match(full.stderr, /all 1 uids are taken/);
  });
});
