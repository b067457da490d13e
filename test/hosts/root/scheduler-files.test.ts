// Tags: ci
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Scheduler } from '../../../lib/client/index.js';
import { DEFAULT_UIDS } from '../../../lib/protocol/auth/index.js';
import { relayService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { SecuredCluster, TIMEOUT_MS } from '../../unit/protocol/auth/support/secured-cluster.js';

const SMALL = { cpus: 0.1, memMb: 32 };

describe("the files, values and logs of a scheduler's tasks, on a root agent of a secure cluster", function () {
  this.timeout(200_000);
  let cluster: SecuredCluster;
  /** Ann and Amy are one team. Bob has the policy `framework`, and Rita has `read-only`. */
  let tokens: Record<'ann' | 'amy' | 'bob' | 'rita', string>;
  const open: Scheduler[] = [];

  async function start(name: string): Promise<Scheduler> {
    open.push(await Scheduler.start({ ...cluster.connection(tokens.ann), name, onNotice: () => {} }));
    return open.at(-1)!;
  }

  async function printed(token: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(token, ...args);
    return code === 0 ? stdout : `exit ${code}: ${stderr}`;
  }

  const sandboxOf = ({ frameworkId, taskId }: { frameworkId: string; taskId: string }): string =>
    path.join(cluster.dataDir('a1'), 'tasks', frameworkId, taskId);

  before(async () => {
    // The users' records stay in this mount namespace.
    fs.mkdirSync('/run/userdb', { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', '/run/userdb']);
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent({}, { sandboxes: { maxCount: 2000 } });
    await cluster.put({
      name: 'a',
      team: 'a',
      rules: [{ actions: ['framework'], owners: ['$self'], users: ['nobody'] }, { actions: ['task.launch'] }],
    });
    tokens = {
      ann: await cluster.token('ann', ['a']),
      amy: await cluster.token('amy', ['a']),
      bob: await cluster.token('bob', ['framework']),
      rita: await cluster.token('rita', ['read-only']),
    };
  });
  afterEach(() => Promise.all(open.splice(0).map((one) => one.close())));
  after(async () => {
    await cluster.stop();
    execFileSync('umount', ['/run/userdb']);
  });

  it("pass from the program through two tasks and back, under the team's uid", async () => {
    const scheduler = await start('chain');
    const bytes = randomBytes(5 << 20);
    const data = await scheduler.upload(cluster.write('data.bin', bytes));
    const command =
      'mkdir ~/.cache d || exit; sha256sum < data | head -c 64 > d/sum; stat -c %u data > $TEPUI_RESULT';
    const first = await scheduler.run({ ...SMALL, command, inputs: { data }, outputs: ['d'] });
    assert.ok(Number(first.value!.text()) >= DEFAULT_UIDS.first);
    const second = await scheduler.run({
      ...SMALL,
      command: 'cp in/sum out; seq 5000 > $TEPUI_RESULT',
      inputs: { in: first.outputs['d']! },
      outputs: ['out'],
    });
    assert.equal(second.value!.text().split('\n').length, 5001);
    await scheduler.download(second.outputs['out']!, path.join(cluster.dir, 'sum'));
    assert.equal(
      fs.readFileSync(path.join(cluster.dir, 'sum'), 'utf8'),
      createHash('sha256').update(bytes).digest('hex'),
    );
    await assert.rejects(
      scheduler.run({ ...SMALL, command: 'true', outputs: ['model.bin'] }),
      /"model.bin" is missing/,
    );
  });

  it("belong to each team's own user when two teams take turns with small inputs", async () => {
    const command =
      'stat -c %u:%g file tree tree/file | sort -u > $TEPUI_RESULT; echo $(id -u):$(id -g) >> $TEPUI_RESULT';
    fs.mkdirSync(path.join(cluster.dir, 'tree'));
    const file = cluster.write('tree/file', 'small');
    const owners: string[] = [];
    for (const [i, token] of [tokens.ann, tokens.bob, tokens.ann].entries()) {
      const scheduler = await Scheduler.start({ ...cluster.connection(token), name: `small${i}` });
      open.push(scheduler);
      const inputs = { file: await scheduler.upload(file), tree: await scheduler.upload(path.dirname(file)) };
      const [ofFiles, ofTask, more] = (await scheduler.run({ ...SMALL, command, inputs }))
        .value!.text()
        .split('\n');
      assert.deepEqual([ofFiles, more], [ofTask, '']);
      owners.push(ofTask!);
    }
    assert.deepEqual(
      owners.map((owner) => owner === owners[0]),
      [true, false, true],
    );
  });

  it('are stored once the master is back', async () => {
    const scheduler = await start('outage');
    const command = 'touch ready; until [ -e go ]; do sleep 0.02; done; seq 500000 > out';
    const result = scheduler.run({ ...SMALL, id: 'waits', command, outputs: ['out'] });
    const { frameworkId, id } = await eventually(
      async () =>
        (await cluster.admin.tasks()).items.find(
          ({ name, state }) => name === 'waits' && state === 'TASK_RUNNING',
        ),
      TIMEOUT_MS,
    );
    const sandbox = sandboxOf({ frameworkId, taskId: id });
    await cluster.kill('m1');
    fs.writeFileSync(path.join(sandbox, 'go'), '');
    await eventually(() => fs.existsSync(path.join(sandbox, 'exit.json')), TIMEOUT_MS);
    await cluster.restart(0);
    assert.equal((await result).outputs['out']!.size, fs.statSync(path.join(sandbox, 'out')).size);
  });

  it("are not in the operator API's events and history", async () => {
    const post = (type: string): Parameters<SecuredCluster['open']>[1] & object => ({
      token: tokens.rita,
      body: { type },
      headers: { accept: 'application/x-protobuf' },
    });
    let events = '';
    const stream = (await cluster.open('/api/v1', post('SUBSCRIBE'))).on(
      'data',
      (part: Buffer) => (events += part.toString('latin1')),
    );
    const scheduler = await start('private');
    await scheduler.run({ ...SMALL, command: 'echo hush$((6*7)) > $TEPUI_RESULT' });
    await assert.rejects(scheduler.run({ ...SMALL, command: 'echo hush$((6*7)) >&2; exit 9' }), /hush42/);
    await eventually(() => events.includes('status 9'), TIMEOUT_MS);
    stream.destroy();
    const history = (await cluster.request('/api/v1', post('GET_TASKS'))).text;
    assert.match(history, /status 9/);
    assert.doesNotMatch(events + history, /hush42/);
  });

  it('stay readable for the team after 1,000 later tasks, and after the scheduler has finished', async () => {
    const scheduler = await start('many');
    const command = 'seq 300000; echo problem >&2; echo kept > file';
    const results = await Promise.all(
      ['plain', 'with space'].map((id) => scheduler.run({ ...SMALL, id, command })),
    );
    await Promise.all(Array.from({ length: 1000 }, () => scheduler.run({ ...SMALL, command: 'true' })));
    await scheduler.finish();
    const known = (await cluster.admin.tasks({ completed: true })).items.map(({ id }): string => id);
    assert.ok(results.every(({ taskId }) => !known.includes(taskId)));
    // It gets another framework.
    await (await start('many')).run({ ...SMALL, id: 'later', command: 'true' });

    const whole = Array.from({ length: 300_000 }, (_, i) => `${i + 1}\n`).join('');
    const teammate = await Scheduler.connect({ ...cluster.connection(tokens.amy), name: 'many' });
    open.push(teammate);
    const logs = await teammate.logs('with space');
    assert.deepEqual(
      [logs.stdout === whole.slice(-(1 << 20)), logs.stderr, logs.truncated],
      [true, 'problem\n', true],
    );
    await assert.rejects(teammate.logs('other'), { code: 'UNKNOWN_TASK' });
    for (const { taskId } of results) {
      assert.equal(await printed(tokens.amy, 'logs', '--stderr', taskId), 'problem\n');
      assert.equal(
        await printed(tokens.amy, 'files', 'show', taskId, 'file', '--framework', 'many'),
        'kept\n',
      );
    }
    assert.equal(
      await printed(cluster.bootstrap.token, 'logs', '--tail', '1', '--prefix', '--stdout', 'plain.1').then(
        (text) => text.endsWith('300000\n'),
      ),
      true,
    );

    const attempt = await cluster
      .operator(tokens.amy)
      .invoke(relayService.methods.readLogs, { task_id: 'plain.1', limit_bytes: 8 });
    assert.deepEqual([String(attempt.stdout), attempt.ended], ['\n300000\n', true]);
    for (const token of [tokens.bob, tokens.rita]) {
      const stranger = cluster.operator(token);
      const refusal = { code: /UNKNOWN_|PERMISSION_DENIED/ };
      await assert.rejects(stranger.taskFiles(attempt.framework_id, 'plain.1').read('file'), refusal);
      const named = { scheduler: { name: 'many', principal: 'ann' }, id: 'plain' };
      for (const request of [named, { task_id: 'plain.1' }])
        await assert.rejects(stranger.invoke(relayService.methods.readLogs, request), refusal);
    }
    const exec = {
      task: { framework_id: attempt.framework_id, task_id: 'plain.1' },
      read_session: { container: 'c' },
    };
    await assert.rejects(cluster.operator(tokens.amy).invoke(relayService.methods.callAgent, exec), {
      code: /UNKNOWN_TASK|PERMISSION_DENIED/,
    });

    fs.rmSync(sandboxOf({ frameworkId: attempt.framework_id, taskId: 'plain.1' }), { recursive: true });
    await assert.rejects(teammate.logs('plain'), { code: 'NO_FILE' });
    assert.match(await printed(tokens.amy, 'logs', 'plain.1'), /has no sandbox: it was deleted/);
  });
});
