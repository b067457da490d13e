import assert from 'node:assert/strict';
import { flatConfig } from '../../../../../lib/programs/node/config/flat.js';
import { masterSchema } from '../../../../../lib/programs/node/config/master-schema.js';

describe('the flags that a master shows', () => {
  it('are its configuration by dotted key, without the secrets', () => {
    const join = { token: 'hush', masters: ['h1:5070'] };
    const flags = flatConfig(
      masterSchema.parse({ id: 'm2', dataDir: '/data', join, zookeeper: { saslUsers: { bob: 'hush' } } }),
    );
    assert.equal(flags['join.masters'], '["h1:5070"]');
    assert.equal(flags['zookeeper.saslUsers.bob'], '<redacted>');
    assert.doesNotMatch(JSON.stringify(flags), /hush/);
  });
});
