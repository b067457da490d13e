import assert from 'node:assert/strict';
import path from 'node:path';
import type { AgentConfig } from '../../../../lib/programs/node/config/agent-config.js';
import { KnownMasters } from '../../../../lib/programs/node/known-masters.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('the masters that an agent knows after a restart', () => {
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  function start(): KnownMasters {
    const tls = { managed: true, cert: path.join(directory.path, 'cert.pem') };
    return new KnownMasters({ masters: ['first:1'], tls } as unknown as AgentConfig, quiet);
  }

  it('are the present ones first, once the configured master has left', () => {
    const masters = start();
    masters.learn(['first:1', 'b:1', 'c:1'], true);
    masters.learn(['b:1', 'c:1'], true);
    assert.deepEqual(start().present, ['b:1', 'c:1']);
    assert.deepEqual(start().addresses, ['first:1', 'b:1', 'c:1']);
  });

  it('have no order if the agent reaches them by an address that they do not advertise', () => {
    start().learn(['b:1', 'c:1'], false);
    assert.deepEqual(start().present, []);
    assert.deepEqual(start().addresses, ['first:1', 'b:1', 'c:1']);
  });
});
