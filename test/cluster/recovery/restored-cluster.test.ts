// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { COMMAND_LEVEL } from '../../../lib/consensus/state/index.js';
import { diagnosticsService, secretsService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { InitCluster, TIMEOUT_MS } from '../../support/init-cluster.js';

const MASTERS = ['m1', 'm2', 'm3'];

describe('a cluster of init and join, restored into new data directories', function () {
  this.timeout(300_000);
  this.bail(true);
  let cluster: InitCluster;
  let oldKeys: Buffer;
  const keyFile = (id: string) => cluster.keyFile('master', id, 'cluster-keys.json');

  async function restore(...flags: string[]) {
    for (const id of MASTERS) await cluster.end(id);
    await cluster.json(
      'snapshot',
      'restore',
      'backup',
      '--members',
      MASTERS.join(),
      '--dir',
      'new',
      ...flags,
    );
    for (const id of MASTERS) {
      const dataDir = path.join(cluster.dir, id, 'master');
      rmSync(dataDir, { recursive: true });
      renameSync(path.join(cluster.dir, 'new', id), dataDir);
      writeFileSync(keyFile(id), oldKeys);
      cluster.start('master', id);
    }
    await cluster.voters(3);
  }

  async function findings(code: string) {
    const reply = await cluster.asAdmin((one) => one.invoke(diagnosticsService.methods.doctor, {}));
    return reply.findings.filter((one) => one.code === code);
  }

  async function runsTask() {
    const { code, stderr } = await cluster.cli('run', '--', 'true');
    assert.equal(code, 0, stderr);
  }

  before(async () => {
    cluster = new InitCluster();
    await cluster.init();
    oldKeys = readFileSync(keyFile('m1'));
    cluster.start('master', 'm1');
    // Both join before either runs, so each knows only the address of m1.
    for (const id of ['m2', 'm3']) await cluster.join('master', id);
    for (const id of ['m2', 'm3']) cluster.start('master', id);
    await cluster.join('agent', 'a1');
    cluster.start('agent', 'a1');
    await cluster.voters(3);
    await cluster.agentState('a1', 'registered');
    await cluster.json('keys', 'rotate', 'secrets');
    const secret = { name: 'password', value: Buffer.from('value') };
    await cluster.asAdmin((one) => one.invoke(secretsService.methods.setSecret, secret));
    await cluster.json('keys', 'export', 'keys.json', '--config', cluster.configOf('master', 'm1'));
    await cluster.json('snapshot', 'save', 'backup');
  });
  after(() => cluster.stop());

  it('elects a leader with the configuration as it was, and runs tasks', async () => {
    // As with a clock that is years ahead, so that the next restore stays below this revision.
    await restore('--above-revision', String(2 ** 51));
    await runsTask();
  });

  it('says which command level its data directories require', () =>
    eventually(async () => {
      const { members } = await cluster.asAdmin((one) => one.status());
      return members.every((one) => one.requiredCommandLevel === COMMAND_LEVEL);
    }, TIMEOUT_MS));

  it('reports secrets whose key is missing, until any master has imported it', async () => {
    assert.equal((await findings('key-missing')).length, 1);
    await cluster.json('keys', 'import', 'keys.json', '--config', cluster.configOf('master', 'm2'));
    assert.deepEqual(await findings('key-missing'), []);
  });

  it('reports an agent that has seen a later state, with a remedy that works', async () => {
    await restore();
    await cluster.agentState('a1', 'unreachable');
    const found = await eventually(async () => {
      const all = await findings('agent-ahead');
      return all.length > 0 && all;
    }, TIMEOUT_MS);
    assert.equal(found.length, 1);
    await restore(.../`(--above-revision \d+)`/.exec(found[0]!.remedy)![1]!.split(' '));
    await runsTask();
    assert.deepEqual(await findings('agent-ahead'), []);
  });
});
