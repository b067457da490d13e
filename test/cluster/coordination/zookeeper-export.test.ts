// Tags: slow
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import { newToken } from '../../../lib/protocol/auth/index.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import { LoneMaster } from '../../support/lone-master.js';
import { TIMEOUT_MS } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { tepui } from '../../support/tepui-process.js';

describe('export zookeeper from a cluster with auth', function () {
  this.timeout(TIMEOUT_MS);
  let directory: ReturnType<typeof tempDirectory>;
  let outputs: ReturnType<typeof tempDirectory>;
  let master: LoneMaster;
  const bootstrap = newToken();

  before(async () => {
    [directory, outputs] = [tempDirectory(), tempDirectory()];
    const config = { auth: { bootstrapToken: bootstrap.digest } };
    master = await LoneMaster.in(directory.path, config, { token: bootstrap.token });
    await master.start();
  });

  after(async () => {
    await master.end();
    directory.remove();
    outputs.remove();
  });

  async function exportWith(action: string): ReturnType<typeof tepui> {
    const admin = new Operator({
      addresses: [master.address],
      token: bootstrap.token,
      timeoutMs: TIMEOUT_MS,
    });
    const name = action.replace('.', '-');
    await admin.invoke(authService.methods.putPolicies, {
      policies: [{ name, rules: [{ actions: [action] }] }],
    });
    const { token } = await admin.invoke(authService.methods.createToken, {
      principal: name,
      policies: [name],
    });
    admin.close();
    const out = path.join(outputs.path, 'data');
    return await tepui(['export', 'zookeeper', '--masters', master.address, '--token', token, '--out', out]);
  }

  it('needs the right to save a snapshot, and keeps nothing of that snapshot but the znodes', async () => {
    const refused = await exportWith('tree.read');
    assert.match(refused.stderr, /snapshot\.save/);
    assert.deepEqual(readdirSync(outputs.path), []);
    const allowed = await exportWith('snapshot.save');
    assert.equal(allowed.code, 0, allowed.stderr);
    assert.deepEqual(readdirSync(outputs.path), ['data']);
    assert.deepEqual(readdirSync(path.join(outputs.path, 'data')), ['version-2']);
  });
});
