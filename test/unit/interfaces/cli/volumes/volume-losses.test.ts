import assert from 'node:assert/strict';
import { findAgain } from '../../../../../lib/interfaces/cli/backups/follow-restores.js';
import { confirmRemoval } from '../../../../../lib/interfaces/cli/volumes/confirm.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';

describe('the commands for a lost host', () => {
  it('take a cancelled restore for ended when a failover has replaced its record', () => {
    const last = { name: 'db:0', id: '1', state: 'placing' } as api.RestoreStatus;
    assert.equal(findAgain(last, [], 'cancelled').state, 'cancelled');
    assert.throws(() => findAgain(last, [], 'done'), { code: 'OUTCOME_UNKNOWN' });
  });

  it('name the copy that remains when an agent is removed', async () => {
    const copies = { copies: [{ agentName: 'a2', state: 'current', ageMs: 2000 }] };
    const list = async () => [{ name: 'files', service: 'files', agentName: 'a1', copies }];
    const said: string[] = [];
    const context = { flags: { yes: true }, io: { err: (text: string) => said.push(text) } };
    await confirmRemoval(context as never, { volumeData: { list } } as never, 'a1');
    assert.match(said.join(), /files has a copy on a2 \(2 s old\)/);
  });
});
