import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { runCheck, runHealthCheck } from '../../../../../lib/agent/tasks/checks/results.js';
import { givenHostAddress } from '../../../../../lib/agent/common/host-address.js';

const GIVEN = '127.0.0.2';

describe("a check of a task that listens only on its agent's address", () => {
  const server = http.createServer((_, response) => response.writeHead(204).end());
  const { signal } = new AbortController();
  const target = (address: string | null) => ({
    address,
    hostAddress: () => GIVEN,
    holdsPort: () => true,
    inside: () => assert.fail('no check here has a command'),
  });
  let port: number;
  before(async () => {
    await once(server.listen(0, GIVEN), 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  after(() => server.close());

  it('passes over HTTP and TCP, for health and for readiness', async () => {
    const [overHttp, overTcp] = [
      { type: 'HTTP', http: { port } } as const,
      { type: 'TCP', tcp: { port } } as const,
    ];
    assert.equal((await runHealthCheck(overHttp, target(null), signal)).failure, null);
    assert.equal((await runHealthCheck(overTcp, target(null), signal)).failure, null);
    assert.deepEqual((await runCheck(overHttp, target(null), signal, 'http')).status.http, {
      status_code: 204,
    });
    assert.deepEqual((await runCheck(overTcp, target(null), signal, 'http')).status.tcp, { succeeded: true });
  });

  it("does not reach the host's port for a task in a network of its own", async () => {
    const fault = (await runHealthCheck({ type: 'TCP', tcp: { port } }, target('127.0.0.3'), signal)).failure;
    assert.equal(fault?.reason, `port ${port} refused the connection`);
  });

  it('takes from the environment only an address of this host', () => {
    const given = (value: string) =>
      givenHostAddress({
        name: 'a',
        task_id: { value: 'a' },
        agent_id: { value: 'a' },
        command: { environment: { variables: [{ name: 'TEPUI_HOST_IP', value }] } },
      });
    assert.deepEqual([given('127.0.0.1'), given('192.0.2.1')], ['127.0.0.1', undefined]);
  });
});
