import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { CallContext } from '../../../../lib/agent/control/calls/context.js';
import { RelayedCalls } from '../../../../lib/agent/control/calls/relayed.js';
import { agentRequest, type RelayedCall } from '../../../../lib/protocol/wire/index.js';

describe('calls that a master relays to an agent', () => {
  it('are answered one at a time, and refused while too many replies wait', async () => {
    const sent: RelayedCall[] = [];
    let leave = (): void => {};
    const calls = new RelayedCalls({} as CallContext, (reply) => {
      sent.push(reply);
      return new Promise((resolve) => (leave = resolve));
    });
    const body = agentRequest.encode({ agent_id: 'a', without_root: false, call: { type: 'GET_HEALTH' } });
    for (let id = 0; id < 300; id++)
      void calls.serve({ origin: 'm1', id, agentId: 'a', body, refused: null });
    for (let count = 1; count <= 300; count++) {
      await nextTurn();
      assert.equal(sent.length, count);
      leave();
    }
    assert.equal(sent.filter(({ refused }) => refused?.code === 'OVERLOADED').length, 300 - 256);
  });
});
