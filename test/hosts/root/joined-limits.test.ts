// Tags: ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { parse, stringify } from 'yaml';
import { eventually } from '../../support/eventually.js';
import { InitCluster, TIMEOUT_MS } from '../../support/init-cluster.js';

describe('an agent that joins as root', function () {
  this.timeout(600_000);
  let cluster: InitCluster;

  before(async () => {
    cluster = new InitCluster();
    cluster.hasDefaultLimits = true;
    await cluster.init();
    cluster.start('master', 'm1');
    await cluster.join('agent', 'a1', '--set', 'isolation={maxPids: 20}');
    cluster.start('agent', 'a1');
    await cluster.agentState('a1', 'registered');
  });
  after(() => cluster.stop());

  async function run(command: string): Promise<string> {
    const { stdout, stderr } = await cluster.cli('run', '--mem', '32', '--', 'sh', '-c', command);
    return stdout + stderr;
  }

  async function namedByDoctor(): Promise<string[]> {
    const { stdout } = await cluster.cli('doctor', '--json');
    const { findings } = JSON.parse(stdout) as { findings: { code: string; summary: string }[] };
    return findings.flatMap(({ code, summary }) => (code === 'limits-not-enforced' ? summary : []));
  }

  it('holds a task to its memory and its processes', async () => {
    assert.match(await run('dd if=/dev/zero of=/dev/null bs=200M count=1'), /the limit is 32 MB/);
    assert.match(await run('for i in $(seq 50); do sleep 600 & done'), /fork/);
    assert.deepEqual(await namedByDoctor(), []);
  });

  it('keeps a configuration without limits from an earlier release, and the doctor names it', async () => {
    const file = cluster.configOf('agent', 'a1');
    const { isolation: _isolation, ...earlier } = parse(fs.readFileSync(file, 'utf8')) as Record<
      string,
      unknown
    >;
    fs.writeFileSync(file, stringify(earlier));
    await cluster.end('a1');
    cluster.start('agent', 'a1');
    const summary = await eventually(async () => (await namedByDoctor())[0], TIMEOUT_MS);
    assert.match(summary, /^Agent a1 enforces no limits/);
  });
});
