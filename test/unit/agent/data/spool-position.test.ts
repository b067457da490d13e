import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { Spool } from '../../../../lib/agent/data/backups/archive/spool.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('the position of a backup in an archive', () => {
  let volume: ReturnType<typeof tempDirectory>;
  before(() => (volume = tempDirectory()));
  after(() => volume.remove());

  it('is unknown once the state has expired, as on a former primary after a reboot', () => {
    mkdirSync(`${volume.path}/spool`);
    writeFileSync(`${volume.path}/spool/state.json`, '{"stream": "s", "after": "a", "expiresMs": 1000}');
    const spool = new Spool(volume.path, 'spool');
    spool.announce(true);
    assert.equal(spool.watchPosition(1000)()?.after, 'a');
    assert.equal(spool.watchPosition(1001)(), undefined);
  });
});
