import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { lineLogger } from '../../../../../lib/agent/tasks/supervisor/line-logger.js';
import type { SpawnOrder } from '../../../../../lib/agent/tasks/supervisor/port.js';
import { DirectPortIsolator } from '../../../../../lib/agent/tasks/isolation/direct-ports.js';
import type { Container } from '../../../../../lib/agent/tasks/isolation/types.js';

describe('a container that publishes a port of the host', () => {
  const isolator = new DirectPortIsolator(lineLogger());
  after(() => isolator.close());

  it('waits for the load balancer to close that port', async () => {
    const balancer = createServer().listen(0, '127.0.0.1');
    await once(balancer, 'listening');
    const { port } = balancer.address() as { port: number };
    const container = { id: 'c', launch: { direct_ports: [{ port, protocol: 'tcp' }] } };
    await Promise.all([
      isolator.prepare(container as unknown as Container, {} as SpawnOrder),
      nextTurn().then(() => balancer.close()),
    ]);
    await assert.rejects(once(createServer().listen(port, '127.0.0.1'), 'listening'), { code: 'EADDRINUSE' });
  });
});
