// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import { diagnosticsService, orchestratorService } from '../../../lib/protocol/wire/index.js';
import { TIMEOUT_MS, apply, findings, found, gone, told } from '../../unit/platform/observe/support.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tepui, type Ending } from '../../support/tepui-process.js';

const { timeline, supportFiles, logLevel } = diagnosticsService.methods;
const [SECRET, VARIABLE] = ['canary-of-a-secret', 'canary-of-a-variable'];

describe('the diagnostics of a secure cluster', function () {
  this.timeout(3 * TIMEOUT_MS);
  let dev: DevCluster;
  let operator: Operator;
  const cli = (...args: string[]): Promise<Ending> => tepui([...args, '--timeout', '60'], { env: dev.env });
  const connect = (more: object): Operator => new Operator({ ...dev.connection, timeoutMs: 30_000, ...more });
  const logOf = (id: string): string => readFileSync(path.join(dev.dir, id, 'log.jsonl'), 'utf8');

  before(async () => {
    dev = await DevCluster.start({ secure: true, agents: 1, respawn: true });
    operator = connect({});
  });

  after(async () => {
    operator.close();
    await dev.stop();
  });

  it('finds a missing backup, and nothing once there is one', async () => {
    await found(operator, 'no-backup');
    assert.equal((await cli('snapshot', 'save', path.join(dev.dir, 'backup.snap'))).code, 0);
    await eventually(async () => {
      const { code, stdout } = await cli('doctor');
      assert.match(stdout, /^No findings \(masters up: 3, of which 1 may fail; agents connected: 1\)/);
      return code === 0;
    }, TIMEOUT_MS);
  });

  it("tells a service's deployments and tasks, and why a task was killed", async () => {
    writeFileSync(path.join(dev.dir, 'secret'), SECRET);
    assert.equal((await cli('secrets', 'set', 'db', '--file', path.join(dev.dir, 'secret'))).code, 0);
    const web = {
      name: 'web',
      command: `sleep 1000 # ${VARIABLE}`,
      env: { A: VARIABLE },
      secrets: { B: 'db' },
    };
    await apply(operator, web);
    await told(
      operator,
      { name: 'web' },
      /service created version 1\n.*task launched on agent a1, in role \*\n.*task running.*service deployed version 1/s,
    );
    await apply(operator, { ...web, command: 'sleep 1001' });
    await told(
      operator,
      { name: 'web' },
      /service updated version 2\n.*task kill-requested by the orchestrator.*task killed/s,
    );
  });

  const BROKEN = 'echo it broke >&2; exit 3';

  it('finds a crash loop, and forgets it with its job', async () => {
    await apply(operator, { kind: 'job', name: 'broken', command: BROKEN, retries: 2, retryDelay: 0.1 });
    const { command, evidence } = await found(operator, 'crash-loop', /Tasks of job broken/);
    assert.match(evidence[1]!, /exited with status 3/);
    const [verb, ...rest] = command.split(' ').slice(1);
    assert.match((await cli(verb!, ...rest)).stdout, /it broke/);
    await operator.jobs.remove('broken');
    await gone(operator, 'crash-loop');
  });

  // Its agent restarts it in place. Whether a task also fails depends on when the orchestrator's kill arrives.
  it('finds a service that keeps crashing, and forgets it with the service', async () => {
    await apply(operator, { name: 'bad', command: BROKEN, restart: { delay: 0.1 } });
    const { evidence } = await found(operator, 'deployment-failed', /service bad/);
    assert.match(evidence.join('\n'), /exited with status 3/);
    await told(operator, { name: 'bad' }, /task restarting .*service backing-off/s);
    await operator.invoke(orchestratorService.methods.deleteService, { name: 'bad' });
    await gone(operator, 'deployment-failed');
    await told(operator, { name: 'bad' }, /service deleted/);
  });

  it('shows a caller only what its policy lets it read', async () => {
    const file = path.join(dev.dir, 'policy.yaml');
    writeFileSync(file, 'name: other\nrules:\n  - actions: [task.read, service.read]\n    roles: [other]\n');
    assert.equal((await cli('policies', 'apply', '-f', file)).stderr, '');
    const { token } = JSON.parse(
      (await cli('tokens', 'create', 'other', '--policy', 'other', '--json')).stdout,
    ) as { token: string };
    const other = connect({ token });
    try {
      const { events } = await other.invoke(timeline, {});
      assert.deepEqual([...new Set(events.map(({ kind }) => kind))], ['cluster']);
      await assert.rejects(other.invoke(timeline, { name: 'web' }), { code: 'UNKNOWN_TASK' });
      await assert.rejects(findings(other), { code: 'PERMISSION_DENIED' });
      await assert.rejects(other.invoke(supportFiles, { master: 'm1' }), { code: 'PERMISSION_DENIED' });
    } finally {
      other.close();
    }
  });

  it('changes the log level of every master, and of an agent for a while', async () => {
    assert.match(
      (await cli('log-level', 'debug')).stdout,
      /master m1 +debug +info\nmaster m2 +debug +info\nmaster m3 +debug/,
    );
    assert.match(logOf('m3'), /"to":"debug"/);
    const agent = (await operator.agents()).items[0]!.id;
    assert.equal(
      (await operator.invoke(logLevel, { agent, level: 'error', duration_ms: 200 })).level,
      'error',
    );
    await eventually(() => logOf('a1').includes('"from":"error","to":"info"'), TIMEOUT_MS);
    await assert.rejects(operator.invoke(logLevel, { agent, level: 'loud' }), { code: 'INVALID_ARGUMENT' });
  });

  it('packs a bundle with every process, and without secrets, tokens, keys or environments', async () => {
    const file = path.join(dev.dir, 'bundle.tar.gz');
    const { stdout, stderr } = await cli('debug', file, '--json');
    assert.equal(stderr, '');
    const { files } = JSON.parse(stdout) as { files: string[] };
    for (const wanted of [/^masters\/m3\/log/, /^agents\/a1-\w+\/metrics/, /^doctor/, /^services/])
      assert.ok(
        files.some((one) => wanted.test(one)),
        String(wanted),
      );
    const all = execFileSync('tar', ['-xzOf', file], { encoding: 'utf8', maxBuffer: 1 << 26 });
    assert.match(all, /master started/);
    const keyFiles = readdirSync(dev.dir, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('cluster-keys.json'),
    );
    const keys = keyFiles.flatMap((name) =>
      Array.from(
        readFileSync(path.join(dev.dir, name), 'utf8').matchAll(/"secret": ?"(?:-[^\\]+\\n)?([^"\\]{20})/g),
        ([, key]) => key!,
      ),
    );
    assert.ok(keys.length >= 2);
    for (const text of [
      SECRET,
      VARIABLE,
      dev.announcement.token!.slice(-20),
      'PRIVATE KEY',
      ':sha256:',
      ...keys,
    ])
      assert.ok(!all.includes(text), text);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.match((await cli('debug', file)).stderr, /exists: choose another name/);
  });

  it('tells the same story at a leader that was killed and has started again', async () => {
    const before = await told(operator, { kind: 'service', name: 'bad' }, /deleted/);
    const leader = (await operator.statusOnceLed()).leader!;
    dev.signal(leader, 'SIGKILL');
    const restarted = connect({ addresses: [dev.master(leader).grpc] });
    try {
      await told(restarted, { name: 'web' }, /task running.*task killed.*cluster leader elected in term/s);
      assert.equal(await told(restarted, { kind: 'service', name: 'bad' }, /deleted/), before);
      assert.match(
        (await cli('timeline', 'agent', 'a1')).stdout,
        /^TIME +SUBJECT +EVENT +DETAIL\n(?:.* elected in term 1\n)?\S+Z +agent a1 +registered +at master m\d\n/,
      );
    } finally {
      restarted.close();
    }
  });

  it('finds a thin quorum behind a frozen master, and then that there is no leader', async () => {
    const last = connect({ addresses: [dev.master('m3').grpc] });
    try {
      await gone(last, 'thin-quorum');
      dev.signal('m1', 'SIGSTOP');
      assert.equal((await found(last, 'thin-quorum')).severity, 'critical');
      const { code, stdout } = await cli('doctor', '--nagios');
      assert.equal(code, 2);
      assert.match(
        stdout,
        /^TEPUI CRITICAL - The loss of one more master would stop the cluster.* \| critical=1 .*quorum_margin=0 /,
      );
      dev.signal('m2', 'SIGSTOP');
      await found(last, 'no-leader');
    } finally {
      for (const id of ['m1', 'm2']) dev.signal(id, 'SIGCONT');
      last.close();
    }
  });
});
