import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { findOpenPorts, passesPortCheck } from '../../../../../lib/agent/tasks/checks/port-check.js';
import type { CheckTarget } from '../../../../../lib/agent/tasks/checks/probes.js';

const TARGET: CheckTarget = {
  address: '127.0.0.1',
  hostAddress: () => undefined,
  holdsPort: () => true,
  inside: () => assert.fail('a port check has no command'),
};

describe('the port check', () => {
  it('finds a port that listens, and remembers it when it has closed', async () => {
    const server = net.createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const check = {
      ports: [{ name: 'a', port: (server.address() as net.AddressInfo).port, required: false }],
    };
    const find = (...known: string[]): Promise<string[]> =>
      findOpenPorts(check, known, TARGET, new AbortController().signal);
    assert.deepEqual(await find(), ['a']);
    await once(server.close(), 'close');
    assert.deepEqual([await find(), await find('a')], [[], ['a']]);
  });

  it('passes with any one port, unless another is required', () => {
    const passes = (required: string, ...open: string[]): boolean =>
      passesPortCheck(
        { ports: ['a', 'b'].map((name) => ({ name, port: 1, required: name === required })) },
        open,
      );
    assert.deepEqual(
      [passes(''), passes('', 'b'), passes('a', 'b'), passes('a', 'a')],
      [false, true, false, true],
    );
  });
});
