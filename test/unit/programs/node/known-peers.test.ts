import assert from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import type { MasterConfig } from '../../../../lib/programs/node/config/master-config.js';
import { KnownPeers } from '../../../../lib/programs/node/known-peers.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const ALL = { m1: 'h1:5070', m2: 'h2:5070', m3: 'h3:5070' };
const STATUS = {
  group: { voters: Object.keys(ALL), learners: [] },
  members: Object.entries(ALL).map(([id, peer]) => ({ id, hello: { listeners: { peer } } })),
} as unknown as Parameters<KnownPeers['remember']>[0];

describe('the peers that a founder remembers', () => {
  let directory: ReturnType<typeof tempDirectory>;
  const stateHome = process.env['XDG_STATE_HOME'];
  beforeEach(() => {
    directory = tempDirectory();
    process.env['XDG_STATE_HOME'] = path.join(directory.path, 'state');
  });
  afterEach(() => {
    if (stateHome === undefined) delete process.env['XDG_STATE_HOME'];
    else process.env['XDG_STATE_HOME'] = stateHome;
    directory.remove();
  });

  /** The masters that m1 asks for its cluster when it starts again with an empty data directory. */
  function foundersAfterWipe(members: object): object {
    const config = { id: 'm1', dataDir: path.join(directory.path, 'm1'), members } as MasterConfig;
    new KnownPeers(config, quiet).remember(STATUS);
    return new KnownPeers(config, quiet).founders(false);
  }

  it('are those that joined later, in a file beside the data directory', () => {
    assert.deepEqual(foundersAfterWipe({ m1: ALL.m1, m2: ALL.m2 }), ALL);
    assert.deepEqual(readdirSync(directory.path), ['m1.peers.json']);
  });

  it("are in the user's state directory if that file cannot be written", () => {
    mkdirSync(path.join(directory.path, 'm1.peers.json'));
    assert.deepEqual(foundersAfterWipe({ m1: ALL.m1 }), ALL);
  });

  it('need no file if the configuration lists them all', () => {
    assert.deepEqual(foundersAfterWipe(ALL), ALL);
    assert.deepEqual(readdirSync(directory.path), []);
  });
});
