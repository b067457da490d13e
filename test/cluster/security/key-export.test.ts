// Tags: slow
import assert from 'node:assert/strict';
import { diagnosticsService } from '../../../lib/protocol/wire/index.js';
import { InitCluster } from '../../support/init-cluster.js';

describe('an export of the keys', function () {
  this.timeout(120_000);
  let cluster: InitCluster;

  async function isReported(): Promise<boolean> {
    const { findings } = await cluster.asAdmin((one) => one.invoke(diagnosticsService.methods.doctor, {}));
    return findings.some(({ code }) => code === 'key-not-exported');
  }

  before(async () => {
    cluster = new InitCluster();
    await cluster.init();
    cluster.start('master', 'm1');
    await cluster.voters(1);
  });

  after(() => cluster.stop());

  it('is reported as outdated from a rotation until the next export', async () => {
    const exportKeys = () =>
      cluster.json('keys', 'export', 'keys.json', '--config', cluster.configOf('master', 'm1'));
    const rotate = () => cluster.json('keys', 'rotate', 'secrets');
    const reported: boolean[] = [];
    for (const step of [rotate, exportKeys, rotate, exportKeys]) {
      await step();
      reported.push(await isReported());
    }
    assert.deepEqual(reported, [false, false, true, false]);
  });
});
