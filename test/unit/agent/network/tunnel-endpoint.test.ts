import assert from 'node:assert/strict';
import type { AgentTaskRecord } from '../../../../lib/agent/tasks/checkpoint/model.js';
import type { Container } from '../../../../lib/agent/tasks/isolation/types.js';
import { taskEndpoint, type TunnelEndpoint } from '../../../../lib/agent/network/tunnels/endpoint.js';
import { mesosCodecs, type mesos } from '../../../../lib/protocol/wire/index.js';

const MAPPINGS = [{ host_port: 31_000, container_port: 80 }];
const BRIDGE: mesos.ContainerInfo = {
  type: 'MESOS',
  network_infos: [{ name: 'bridge', port_mappings: MAPPINGS }],
};

function endpoint(
  port: string,
  more: Partial<mesos.TaskInfo> = {},
  networks: mesos.NetworkInfo[] = [],
  terminal = false,
): TunnelEndpoint {
  const ports = [
    { name: 'http', number: 31_000 },
    { name: 'dns', number: 31_001, protocol: 'udp' },
    { name: 'ssh', number: 22 },
  ];
  const task: mesos.TaskInfo = {
    name: 't',
    task_id: { value: 't' },
    agent_id: { value: 'a' },
    resources: [{ name: 'ports', type: 'RANGES', ranges: { range: [{ begin: '31000', end: '31002' }] } }],
    discovery: { visibility: 'FRAMEWORK', ports: { ports } },
    ...more,
  };
  const info = mesosCodecs.taskInfo.encode(task).toString('base64');
  const record = { terminal, task: { frameworkId: 'f', taskId: 't', info } } as AgentTaskRecord;
  return taskEndpoint(record, { get: () => ({ task }) as Container, networks: () => networks }, port);
}

describe('where a tunnel leads', () => {
  it("in the host's network, only to TCP ports that were allocated to the task", () => {
    assert.deepEqual(
      ['http', '31000', '31002'].map((port) => endpoint(port).port),
      [31_000, 31_000, 31_002],
    );
    for (const port of ['ssh', '22', 'dns', '31001', '31003', ''])
      assert.throws(() => endpoint(port), /declares no TCP port .*; it has http \(31000\)$/);
  });

  it('never to another host that the environment names', () => {
    const command = { environment: { variables: [{ name: 'TEPUI_HOST_IP', value: '192.0.2.1' }] } };
    assert.deepEqual(
      endpoint('http', { command }).addresses.filter((one) => one !== '::1'),
      ['127.0.0.1'],
    );
  });

  it("in a CNI network, to the container's address and port", () => {
    const networks = [{ ip_addresses: [{ ip_address: '10.1.2.3' }], port_mappings: MAPPINGS }];
    for (const port of ['http', '80', '31000'])
      assert.deepEqual(endpoint(port, { container: BRIDGE }, networks), {
        addresses: ['10.1.2.3'],
        port: 80,
      });
    assert.throws(() => endpoint('81', { container: BRIDGE }, networks), /declares no TCP port/);
  });

  it('nowhere if the container has no address, or the task has ended', () => {
    assert.throws(() => endpoint('http', { container: BRIDGE }), /has no address/);
    assert.throws(() => endpoint('http', {}, [], true), /is not running/);
  });
});
