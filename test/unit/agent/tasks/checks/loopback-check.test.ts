import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import type { LaunchOrder } from '../../../../../lib/agent/common/link.js';
import { ORCHESTRATOR_ID } from '../../../../../lib/base/primitives/index.js';
import type { api, mesos } from '../../../../../lib/protocol/wire/index.js';
import { FAILED_CHECKS_FILE } from '../../../../../lib/workloads/display/index.js';
import { AgentHarness } from '../../../../support/agent/agent-harness.js';
import { launch } from '../../../../support/agent/launches.js';
import { eventually } from '../../../../support/eventually.js';

const LIMIT_MS = 10_000;
/** Stands for the address at which clients reach the host. */
const HOST = '::1';

describe('a task that listens only on loopback', () => {
  let rig: AgentHarness;
  let servers: net.Server[];
  let port: number;

  async function listen(host: string, at: number): Promise<number> {
    const server = net.createServer((socket) => socket.destroy()).listen(at, host);
    servers.push(server);
    await once(server, 'listening');
    return (server.address() as net.AddressInfo).port;
  }

  beforeEach(async () => {
    servers = [];
    port = await listen('127.0.0.1', 0);
    rig = new AgentHarness();
    await rig.agent.start();
    await eventually(() => rig.agent.status().registered, LIMIT_MS);
  });
  afterEach(async () => {
    for (const server of servers) server.close();
    await rig.close();
  });

  function start(key: 'health_check' | 'check', own: Partial<api.TaskLaunch>): LaunchOrder {
    const periods = { delay_seconds: 0, interval_seconds: 0.05, grace_period_seconds: 3600 };
    const task: Partial<mesos.TaskInfo> = {
      command: { value: 'true', environment: { variables: [{ name: 'TEPUI_HOST_IP', value: HOST }] } },
      [key]: { type: 'TCP', tcp: { port }, ...periods },
    };
    return launch(rig.master, 't', { frameworkId: ORCHESTRATOR_ID, task, launch: own });
  }

  const passes = ({ task }: LaunchOrder): boolean =>
    rig.master
      .updatesOf(task)
      .some(({ results }) => results?.healthy === true || results?.check_status?.tcp?.succeeded === true);

  for (const kind of ['health', 'readiness', 'port'] as const)
    it(`fails its ${kind} check until it serves its routed port at the host's address`, async () => {
      const order = start(kind === 'health' ? 'health_check' : 'check', {
        routed_ports: { ports: [port] },
        ...(kind === 'port' && { port_check: { ports: [{ name: 'http', port, required: false }] } }),
      });
      const { sandbox } = await eventually(() => rig.supervisor.orders[0], LIMIT_MS);
      const file = path.join(sandbox, FAILED_CHECKS_FILE);
      await eventually(() => fs.existsSync(file), LIMIT_MS);
      assert.match(fs.readFileSync(file, 'utf8'), /only on loopback, but clients connect to ::1/);
      assert.equal(passes(order), false);
      await listen(HOST, port);
      assert.ok(await eventually(() => passes(order), LIMIT_MS));
    });

  it('reports an unrouted port until it has another listener, without a check or a connection', async function () {
    this.timeout(3 * LIMIT_MS);
    const numbers = { admin: port, v6: await listen('::1', 0), open: await listen('0.0.0.0', 0), unused: 1 };
    for (const server of servers) server.on('connection', () => assert.fail('the agent has connected'));
    const ports = Object.entries(numbers).map(([name, number]) => ({ name, port: number, required: false }));
    const { task } = launch(rig.master, 't', {
      frameworkId: ORCHESTRATOR_ID,
      launch: { unrouted_ports: { ports } },
    });
    const reported = (): readonly string[] | undefined => rig.master.updatesOf(task).at(-1)?.loopbackPorts;
    assert.deepEqual(await eventually(reported, LIMIT_MS), ['admin', 'v6']);
    await listen('0.0.0.0', numbers.v6);
    await eventually(() => reported()?.join() === 'admin', 2 * LIMIT_MS);
  });

  it('passes if the port is not routed', async () => {
    const order = start('health_check', {});
    assert.ok(await eventually(() => passes(order), LIMIT_MS));
  });
});
