// Tags: slow
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import { uploadsService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, type Ending } from '../../support/tepui-process.js';

const LIMIT_MS = 90_000;

describe('tepui run with --gang and --upload', function () {
  this.timeout(240_000);
  const directory = tempDirectory();
  const at = (name: string): string => path.join(directory.path, name);
  /** Shell code that waits for a file. */
  const gate = (name: string): string => `until [ -e ${at(name)} ]; do sleep 0.1; done`;
  let cluster: DevCluster;
  let operator: Operator;

  const start = (...args: string[]): TepuiProcess =>
    new TepuiProcess(args, { env: { ...cluster.env, TEPUI_TIMEOUT: '60' } });
  const tepui = (...args: string[]): Promise<Ending> => start(...args).whenEnded;
  const gang = (flags: string, script: string): TepuiProcess =>
    start('run', '--gang', '--instances', '2', ...flags.split(' '), '--', 'sh', '-c', script);
  const lines = (text: string): string[] =>
    text
      .split('\n')
      .filter((line) => line.startsWith('['))
      .sort();
  const printed = (run: TepuiProcess, count: number) =>
    eventually(() => lines(run.stdout).length >= count, LIMIT_MS);
  const noJobs = () => eventually(async () => (await operator.jobs.list()).items.length === 0, LIMIT_MS);

  before(async () => {
    cluster = await DevCluster.start({ agents: 2, respawn: true });
    operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: LIMIT_MS });
    fs.mkdirSync(at('code'));
    fs.writeFileSync(at('code/name'), 'uploaded\n');
  });

  after(async () => {
    operator.close();
    await cluster.stop();
    directory.remove();
  });

  it('starts a plain task in a copy of the directory, and says what it left out', async () => {
    const data = randomBytes(2 ** 20);
    const digest = `crypto.createHash('sha256').update(fs.readFileSync('link')).digest('hex')`;
    fs.writeFileSync(at('code/\u65e5 \u672c'), data);
    fs.symlinkSync('\u65e5 \u672c', at('code/link'));
    fs.writeFileSync(at('code/.env'), 'KEY=1');
    fs.writeFileSync(at('code/go'), `#!/bin/sh\n[ ! -e .env ] && "${process.execPath}" -p "${digest}"`, {
      mode: 0o755,
    });
    const { code, stdout, stderr } = await tepui('run', '--upload', at('code'), '--', './go');
    assert.equal(code, 0, stdout + stderr);
    assert.ok(stdout.includes(createHash('sha256').update(data).digest('hex')), stdout);
    assert.match(stderr, /skipped by default: \.env\n/);
  });

  it('uploads a file that Git ignores only if --git-ignored says so, also for a gang', async () => {
    fs.mkdirSync(at('ignoring'));
    for (const name of ['.gitignore', 'rows']) fs.writeFileSync(at(`ignoring/${name}`), 'rows');
    for (const flags of [[], ['--gang']]) {
      const run = (...choice: string[]) =>
        tepui('run', ...flags, '--upload', at('ignoring'), ...choice, '--', 'cat', 'rows');
      assert.match((await run()).stderr, /Git ignores "rows"/);
      const { code, stderr } = await run('--git-ignored', 'send');
      assert.equal(code, 0, stderr);
    }
  });

  describe('a directory above 32 MiB', () => {
    const data = randomBytes(40 * 2 ** 20);

    before(() => {
      fs.mkdirSync(at('large'));
      fs.writeFileSync(at('large/data'), data);
      fs.symlinkSync('data', at('large/link'));
      fs.writeFileSync(at('large/.env'), 'KEY=1');
      const failOnce = `mkdir ${at('failed-once')} && rm data && exit 1`;
      const script = `#!/bin/sh\n${failOnce}\n[ ! -e .env ] && mv data copy && [ -L link ]`;
      fs.writeFileSync(at('large/go'), script, { mode: 0o755 });
    });

    it('reaches each instance and each retry as a copy of its own', async () => {
      const flags = ['--name', 'large', '--instances', '2', '--retries', '1', '--upload', at('large')];
      const back = ['--download', 'copy', '--download-to', at('copies')];
      const { code, stdout, stderr } = await tepui('run', ...flags, ...back, '--', './go');
      assert.equal(code, 0, stdout + stderr);
      assert.match(stdout, /TASK_FAILED/);
      assert.match(stderr, /uploading 2 files of .* \(40.1 MiB\)\ntepui: skipped by default: \.env\n/);
      for (const name of ['large-0', 'large-1'])
        assert.ok(fs.readFileSync(at(`copies/${name}/copy`)).equals(data));
    });

    it('is refused for a gang, with the reason', async () => {
      const { code, stderr } = await gang(`--upload ${at('large')}`, 'true').whenEnded;
      assert.equal(code, 2);
      assert.match(stderr, /the limit is 32 MiB.*without --gang takes larger directories/);
    });

    it("is refused above the store's limit, with its largest files", async () => {
      fs.mkdirSync(at('huge'));
      fs.writeFileSync(at('huge/model.pt'), '');
      fs.truncateSync(at('huge/model.pt'), 2 ** 33);
      const { code, stderr } = await tepui('run', '--upload', at('huge'), '--', 'true');
      assert.notEqual(code, 0);
      assert.match(stderr, /files\.maxFileMb\. The largest files are model\.pt \(8192 MiB\)/);
    });
  });

  it('brings files and directories back from each instance, without links, and fails for a missing one', async () => {
    const script =
      'mkdir -p out/deep; echo $TEPUI_TASK_ID > out/deep/id; ln -s /etc out/link; head -c 300000 /dev/zero > big; chmod +x big';
    const flags = ['--name', 'back', '--instances', '2', '--upload', at('code'), '--download-to', at('back')];
    const wanted = ['out/', 'absent', 'big'].flatMap((one) => ['--download', one]);
    const { code, stderr } = await tepui('run', ...flags, ...wanted, '--', 'sh', '-c', script);
    assert.equal(code, 1, stderr);
    assert.match(stderr, /cannot download absent of back-1: the task has not written it/);
    assert.match(stderr, /skipped .*back-0\/out\/link, which is not a regular file/);
    const files = ['', '/big', '/out', '/out/deep', '/out/deep/id'];
    assert.deepEqual(
      fs.readdirSync(at('back'), { recursive: true }).map(String).sort(),
      ['back-0', 'back-1'].flatMap((name) => files.map((file) => name + file)),
    );
    assert.equal(fs.readFileSync(at('back/back-1/out/deep/id'), 'utf8'), 'back-1\n');
    const { size, mode } = fs.statSync(at('back/back-0/big'));
    assert.deepEqual([size, mode & 0o100], [300_000, 0o100]);
  });

  it('brings a file of rank 0 back in place of an older one, and refuses a path outside the sandbox', async () => {
    fs.writeFileSync(at('rank'), 'old');
    const { code, stderr } = await gang(
      `--download rank --download-to ${directory.path}`,
      'echo $RANK > rank',
    ).whenEnded;
    assert.equal(code, 0, stderr);
    assert.equal(fs.readFileSync(at('rank'), 'utf8'), '0\n');
    for (const bad of ['../x', 'a/../../x', '/etc', '.', ''])
      assert.match(
        (await tepui('run', '--download', bad, '--', 'true')).stderr,
        /must name a file or directory below/,
      );
    await noJobs();
  });

  it('prefixes both streams by rank, passes arguments as they are, and removes the job and the upload', async () => {
    const script = `echo "$(cat name) $1"; printf "of $WORLD_SIZE" >&2; ${gate('seen')}`;
    const flags = ['--gang', '--name', 'both', '--instances', '2', '--upload', at('code')];
    const run = start('run', ...flags, '--', 'sh', '-c', script, 'sh', '$HOME * {{ x }}');
    await printed(run, 2);
    const { upload: id } = (await operator.jobs.get('both')).spec!;
    fs.writeFileSync(at('seen'), '');
    const { code, stdout, stderr } = await run.whenEnded;
    assert.equal(code, 0, stderr);
    assert.deepEqual(stdout.split('\n').sort(), [
      '',
      '[0] uploaded $HOME * {{ x }}',
      '[1] uploaded $HOME * {{ x }}',
    ]);
    assert.deepEqual(lines(stderr), ['[0] of 2', '[1] of 2']);
    await noJobs();
    await assert.rejects(operator.invoke(uploadsService.methods.writeUpload, { id, size: 1, offset: 1 }), {
      code: 'UNKNOWN_UPLOAD',
    });
  });

  it('loses no line across a leader kill and a retry, and exits as the first rank that failed', async () => {
    const numbers = 'i=0; while [ $i -lt 500 ]; do echo $i; i=$((i+1)); done';
    const rankZero = `trap 'exit 9' TERM; ${numbers}; touch ${at('zero')}; ${gate('never')}`;
    const rankOne = `${numbers}; ${gate('zero')}; rm ${at('zero')}; exit 7`;
    const run = gang(
      '--retries 1',
      `echo up; ${gate('killed')}; if [ $RANK = 0 ]; then ${rankZero}; else ${rankOne}; fi`,
    );
    await printed(run, 2);
    cluster.signal((await operator.status()).leader!, 'SIGKILL');
    fs.writeFileSync(at('killed'), '');
    const { code, stdout, stderr } = await run.whenEnded;
    const attempt = ['up', ...Array(500).keys()].flatMap((text) => [`[0] ${text}`, `[1] ${text}`]);
    assert.deepEqual(lines(stdout), [...attempt, ...attempt].sort(), stderr);
    assert.equal(code, 7, stderr);
    assert.match(stderr, /failed: rank 1 on .* status 7\n$/);
  });

  it('stops the ranks at Ctrl-C, shows their last output, and leaves no job', async () => {
    const run = gang('--name stop', `trap 'echo saved; exit' TERM; echo up; ${gate('never')}`);
    await printed(run, 2);
    const { code, stdout } = await run.end('SIGINT');
    assert.deepEqual([code, lines(stdout)], [130, ['[0] saved', '[0] up', '[1] saved', '[1] up']]);
    await noJobs();
  });

  it('leaves a job that tepui jobs shows when it is killed, and says why another gang waits', async () => {
    const first = gang(`--name first --cpus 3 --upload ${at('code')}`, `cat name; ${gate('never')}`);
    await printed(first, 2);
    await first.end('SIGKILL');
    const second = gang(`--name second --cpus 3`, 'echo next');
    await eventually(() => second.stderr.includes('queued at place 1 of 1: '), LIMIT_MS);
    assert.match((await tepui('jobs', 'queue')).stdout, /^ +1 +second +1 .* 0 of 2 /m);
    assert.match(
      (await tepui('jobs', 'list')).stdout,
      /^first +running +2 ranks, running .*\nsecond .* 2 ranks, queued /m,
    );
    assert.match((await tepui('jobs', 'show', 'first')).stdout, /^Ranks +\S+ \(0\), \S+ \(1\)$/m);
    assert.deepEqual(lines((await tepui('jobs', 'logs', 'first')).stdout), ['[0] uploaded', '[1] uploaded']);
    const early = await tepui('jobs', 'logs', 'second');
    assert.match(`${early.code} ${early.stderr}`, /^0 tepui: no rank has started yet; .*jobs explain second/);
    assert.match((await gang('--name first', 'true').whenEnded).stderr, /^tepui: job first exists/);
    await operator.jobs.remove('first');
    assert.deepEqual(lines((await second.whenEnded).stdout), ['[0] next', '[1] next']);
  });

  it("gives each rank a spec's memory, and says where the files of rank 0 are", async () => {
    const run = gang('--name kept', `echo "model $RANK" > model; echo up; ${gate('read')}`);
    await printed(run, 2);
    assert.equal((await operator.jobs.get('kept')).spec!.mem, 128);
    fs.writeFileSync(at('read'), '');
    const { stderr } = await run.whenEnded;
    const [, id = ''] = /`tepui files list (\S+)`/.exec(stderr) ?? assert.fail(stderr);
    assert.equal((await tepui('files', 'show', id, 'model')).stdout, 'model 0\n');
  });

  it('names the flag when the gang is too large', async () => {
    const { stderr } = await gang('--cpus 3 --instances 9', 'true').whenEnded;
    assert.match(stderr, /: --instances: at most 2 of .* Lower --instances or the resources/);
  });

  it('leaves a job whose followed logs mark each attempt, and say that the run failed', async () => {
    const script = `echo try; ${gate('followed')}; exit 3`;
    await operator.services.apply([
      { kind: 'job', name: 'twice', gang: true, retries: 1, retryDelay: 0, command: script },
    ]);
    await eventually(async () => (await operator.jobs.get('twice')).active.length > 0, LIMIT_MS);
    const logs = start('jobs', 'logs', 'twice', '--follow');
    await printed(logs, 1);
    fs.writeFileSync(at('followed'), '');
    const { stderr } = await logs.whenEnded;
    assert.match(
      stderr,
      /^tepui: output of attempt 2\ntepui: run 1 of twice: failed \(rank 0 .* status 3\)\n$/,
    );
    await operator.jobs.remove('twice');
  });

  it('fails a gang at its time limit', async () => {
    const { code, stdout } = await gang('--json --time-limit 1s', gate('never')).whenEnded;
    assert.equal(code, 1);
    assert.match(
      stdout,
      /"state":"failed","message":"the gang exceeded its time limit".*"exitStatus":1\}\n$/,
    );
  });
});
