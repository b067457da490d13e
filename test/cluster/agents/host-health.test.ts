// Tags: slow
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { freeAddress } from '../../../chaos/cluster/ports.js';
import { Operator } from '../../../lib/client/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { TIMEOUT_MS, apply, found, gone, told } from '../../unit/platform/observe/support.js';
import { eventually } from '../../support/eventually.js';
import { LoopbackCluster } from '../../support/loopback-cluster.js';
import { MesosSubscription } from '../../support/mesos-client.js';
import { tepui, type TepuiProcess } from '../../support/tepui-process.js';

interface Span {
  readonly name: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
}

interface Export {
  readonly resourceSpans: readonly { readonly scopeSpans: readonly { readonly spans: readonly Span[] }[] }[];
}

describe('a master with traces, and two agents with health checks', function () {
  this.timeout(3 * TIMEOUT_MS);
  let cluster: LoopbackCluster;
  let operator: Operator;
  let [grpc, http] = ['', ''];
  let master: TepuiProcess;
  let startMaster: () => TepuiProcess;
  const spans: Span[] = [];
  const collector = createServer((request, response) => {
    void json(request).then((body) => {
      spans.push(
        ...(body as Export).resourceSpans.flatMap(({ scopeSpans }) => scopeSpans.flatMap((one) => one.spans)),
      );
      response.end('{}');
    });
  });
  const sick = (id: string): string => path.join(cluster.dir, `${id}-is-sick`);
  const modes = (wanted: string): Promise<boolean> =>
    eventually(
      async () =>
        (await operator.agents()).items
          .map(({ name, mode }) => `${name} ${mode}`)
          .sort()
          .join(', ') === wanted,
      TIMEOUT_MS,
      wanted,
    );

  before(async () => {
    cluster = new LoopbackCluster();
    await once(collector.listen(0, '127.0.0.1'), 'listening');
    [grpc, http] = [await freeAddress(), await freeAddress()];
    const peer = await freeAddress();
    const traces = { endpoint: `http://127.0.0.1:${(collector.address() as AddressInfo).port}/v1/traces` };
    startMaster = () =>
      cluster.launch('master', {
        id: 'm1',
        members: { m1: peer },
        listen: { grpc, http, peer, zookeeper: 'off' },
        traces,
      });
    master = startMaster();
    for (const id of ['a1', 'a2']) {
      const disk = { command: `! cat ${sick(id)}`, intervalMs: 200 };
      cluster.launch('agent', { id, masters: [grpc], healthChecks: { disk } });
    }
    operator = new Operator({ addresses: [grpc], timeoutMs: TIMEOUT_MS });
    await modes('a1 active, a2 active');
  });

  after(async () => {
    operator.close();
    await cluster.stop();
    collector.close();
  });

  it('rescinds the offers of a failing host, and says why in agents, explain and doctor', async () => {
    const offers = new Map<string, string>();
    const framework = await MesosSubscription.open({
      address: http,
      info: { user: '', name: 'idle' },
      onEvent: (event) => {
        if (event.type === 'OFFERS')
          for (const { id, agent_id } of event.offers.offers ?? []) offers.set(id.value, agent_id.value);
        else if (event.type === 'RESCIND') offers.delete(event.rescind.offer_id.value);
      },
    });
    try {
      await eventually(() => offers.size === 2, TIMEOUT_MS);
      writeFileSync(sick('a1'), 'sda has bad sectors\nand more');
      await modes('a1 unhealthy, a2 active');
      const a2 = (await operator.agents()).items.find(({ name }) => name === 'a2')!.id;
      await eventually(() => [...offers.values()].join() === a2, TIMEOUT_MS);
      assert.match(
        (await tepui(['agents', '--masters', grpc])).stdout,
        /Warning: a1: health check disk fails \(exit 1: sda has bad sectors\); it gets no offers/,
      );
      assert.match(
        (await tepui(['explain', 'a1', '--masters', grpc])).stdout,
        /has 0 outstanding offers: the agent fails a health check/,
      );
      await found(operator, 'host-unhealthy', /a1 fails a health check, and gets no offers/);
    } finally {
      await framework.call({ type: 'TEARDOWN' });
      framework.close();
    }
  });

  it('takes out no more than half of the hosts, also after a restart of the master', async () => {
    writeFileSync(sick('a2'), '');
    assert.equal((await found(operator, 'host-unhealthy', /a2 .* is not taken out/)).severity, 'critical');
    await master.end('SIGKILL');
    master = startMaster();
    await apply(operator, { name: 'web', command: 'sleep 1000', instances: 2 });
    assert.doesNotMatch(await told(operator, { name: 'web' }, /deployed/), /on agent a1/);
    await modes('a1 unhealthy, a2 active');
    await told(operator, { name: 'a1' }, /agent registered.*agent unhealthy health check disk fails/s);
  });

  it('puts a host back when it recovers, and takes out the next', async () => {
    rmSync(sick('a1'));
    await modes('a1 active, a2 unhealthy');
    rmSync(sick('a2'));
    await modes('a1 active, a2 active');
    await gone(operator, 'host-unhealthy');
    await told(operator, { name: 'a1' }, /agent healthy.*agent put-back/s);
  });

  it("exports one trace from a framework's call to the commit to the launch", async () => {
    const [traceId, caller] = ['4bf92f3577b34da6a3ce929d0e0e4736', '00f067aa0ba902b7'];
    const offered: mesos.Offer[] = [];
    const framework = await MesosSubscription.open({
      address: http,
      info: { user: '', name: 'traced' },
      onEvent: (event) => event.type === 'OFFERS' && offered.push(...event.offers.offers!),
    });
    const { id, agent_id } = await eventually(() => offered[0], TIMEOUT_MS);
    const resources = ['cpus', 'mem'].map((name) => ({
      name,
      type: 'SCALAR',
      scalar: { value: name === 'mem' ? 32 : 0.1 },
    }));
    const task = {
      name: 't',
      task_id: { value: 't' },
      agent_id,
      resources,
      command: { value: 'sleep 1000' },
    };
    const accept = { offer_ids: [id], operations: [{ type: 'LAUNCH', launch: { task_infos: [task] } }] };
    await fetch(`http://${http}/api/v1/scheduler`, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        'mesos-stream-id': framework.streamId,
        traceparent: `00-${traceId}-${caller}-01`,
      },
      body: JSON.stringify({ type: 'ACCEPT', framework_id: { value: framework.frameworkId }, accept }),
    });
    const below = (parent: string): string[] =>
      spans
        .filter((span) => span.traceId === traceId && span.parentSpanId === parent)
        .flatMap(({ name, spanId }) => [name, ...below(spanId)]);
    await eventually(() => below(caller).length >= 4, TIMEOUT_MS).finally(() => framework.close());
    assert.deepEqual(below(caller), ['POST /api/v1/scheduler', 'ACCEPT', 'commit', 'launch']);
  });
});
