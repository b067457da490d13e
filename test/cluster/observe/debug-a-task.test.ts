// Tags: slow
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { UsageJson } from '../../../lib/interfaces/cli/commands/top.js';
import { Operator, type TaskSummary } from '../../../lib/client/index.js';
import { DevCluster, TEPUI } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { TepuiProcess, tepui, type Ending } from '../../support/tepui-process.js';

const LIMIT_MS = 60_000;

describe('logs, files, exec and top through a master that does not have the stream of the agent', () => {
  let cluster: DevCluster;
  let operator: Operator;
  let service: TepuiProcess;
  let task: TaskSummary;
  let env: Record<string, string>;
  const cli = (...args: string[]): Promise<Ending> => tepui(args, { env });
  const exec = (input: Buffer | string, ...args: string[]) =>
    spawnSync(process.execPath, [TEPUI, 'exec', ...args], {
      env: { ...process.env, ...env },
      input,
      maxBuffer: 1 << 26,
    });

  before(async () => {
    cluster = await DevCluster.start({ agents: 1, respawn: true });
    operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: LIMIT_MS });
    const { master } = (await operator.agents()).items[0]!;
    const others = cluster.announcement.masters.filter(({ id }) => id !== master);
    env = { TEPUI_MASTERS: others.map(({ grpc }) => grpc).join(','), TEPUI_TIMEOUT: '60' };
    const script = 'mkfifo say; exec 3<>say; echo ready; exec cat <&3';
    service = new TepuiProcess(['run', '--name', 'web', '--env', 'COLOR=red', '--', 'sh', '-c', script], {
      env,
    });
    await eventually(() => service.stdout.includes('ready\n'), LIMIT_MS);
    task = (await operator.tasks()).items[0]!;
  });

  after(async () => {
    await service.end('SIGINT');
    operator.close();
    await cluster.stop();
  });

  it("run prints a task's output before the line of its end, and logs finds it afterwards", async () => {
    const run = await cli('run', '--', 'sh', '-c', 'seq 3; printf open; echo oops >&2; exit 3');
    assert.match(run.stdout, /\n1\n2\n3\nopen\nsh-0 {2}TASK_FAILED .*\n0 finished, 1 failed, 0 lost\n$/);
    assert.deepEqual([run.code, run.stderr], [1, 'oops\n']);
    assert.equal((await cli('logs', 'sh-0', '-f', '--tail', '2')).stdout, '3\nopen');
    assert.equal((await cli('logs', 'sh-0', '--stderr', '--json')).stdout, '{"text":"oops\\n"}\n');
    assert.match(
      (await cli('exec', 'sh-0', '--', 'true')).stderr,
      /task sh-0 is not running \[UNKNOWN_CONTAINER/,
    );
  });

  it('run shows only the end of the stderr of several instances', async () => {
    const run = await cli(
      'run',
      '--name',
      'bad',
      '--instances',
      '2',
      '--',
      'sh',
      '-c',
      'echo out; seq 30 >&2; exit 1',
    );
    assert.doesNotMatch(run.stdout, /^out$/m);
    assert.match(run.stderr, /the stderr of bad-1 ends with:\n {2}21\n[^t]* {2}30\n/);
  });

  it('exec passes megabytes in and out unchanged, and files downloads them', async () => {
    const input = randomBytes(3 << 20);
    const result = exec(
      input,
      'web-0',
      '--',
      'sh',
      '-c',
      'tee copy; echo $COLOR > /dev/stderr; ln -s /etc out; exit 7',
    );
    assert.deepEqual(
      [result.status, result.stderr.toString(), result.stdout.equals(input)],
      [7, 'red\n', true],
    );
    const pieces: Uint8Array[] = [];
    for await (const data of operator.taskFiles(task.frameworkId, task.id).download('copy'))
      pieces.push(data);
    assert.ok(Buffer.concat(pieces).equals(input));
    assert.match((await cli('files', 'list', 'web-0')).stdout, /^-rw.* 3,145,728 .* copy\nlrwx.* out\n/m);
    assert.match(
      (await cli('files', 'show', 'web-0', 'out/passwd')).stderr,
      /cannot read "out\/passwd": it is missing, or agents do not serve it .* \[NO_FILE/,
    );
  });

  it('exec exits as a shell does when the command is missing or killed', () => {
    assert.equal(exec('', 'web-0', '--', 'no-such-program').status, 127);
    assert.equal(exec('', 'web-0', '--', 'sh', '-c', 'kill -TERM $$').status, 143);
    if (process.platform === 'linux')
      assert.equal(exec('', 'web-0', '--', 'sh', '-c', 'kill -34 $$').status, 162);
  });

  it('a command with a terminal has its size, and gets Ctrl-C as a signal', async () => {
    const command = ['sh', '-c', 'stty size; read x; stty size; exec sleep 600'] as const;
    const session = await operator.exec(task.frameworkId, task.id, {
      command,
      terminal: { rows: 30, columns: 100 },
    });
    const steps = new Map([
      [
        '30 100\r\n',
        () => session.resize({ rows: 40, columns: 120 }).then(() => session.write(Buffer.from('\r'))),
      ],
      ['30 100\r\n\r\n40 120\r\n', () => session.write(Buffer.from('\x03'))],
    ]);
    let seen = '';
    for await (const { data } of session.output())
      await steps.get((seen += Buffer.from(data).toString()))?.();
    assert.equal(session.exitCode, 130);
  });

  it('top shows what a task uses and what it requested', async () => {
    const { items } = JSON.parse((await cli('top', '--json', '--interval', '0.3')).stdout) as {
      items: UsageJson[];
    };
    assert.deepEqual(
      items.map(({ id, memMbRequested, processes, cpus }) => [id, memMbRequested, processes, typeof cpus]),
      [['web-0', 32, 1, 'number']],
    );
  });

  it('an exec session survives the death of the master that has the stream of the agent', async () => {
    const session = await operator.exec(task.frameworkId, task.id, { command: ['cat'] });
    await session.write(Buffer.from('before '));
    cluster.signal((await operator.agents()).items[0]!.master, 'SIGKILL');
    await session.write(Buffer.from('after'));
    await session.endInput();
    let seen = '';
    for await (const { data } of session.output()) seen += Buffer.from(data).toString();
    assert.equal(seen, 'before after');
  });

  it('following goes on after a restart of the agent, with what was written meanwhile', async () => {
    cluster.signal('a1', 'SIGKILL');
    fs.writeFileSync(path.join(cluster.dir, 'a1', 'tasks', task.frameworkId, task.id, 'say'), 'still here\n');
    await eventually(() => service.stdout.includes('ready\nstill here\n'), LIMIT_MS);
  });
});
