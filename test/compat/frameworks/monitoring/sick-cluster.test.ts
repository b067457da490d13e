import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Server } from 'node:net';
import path from 'node:path';
import { Operator, Tree, type ConnectionOptions } from '../../../../lib/client/index.js';
import { TIMEOUT_MS, found, gone } from '../../../unit/platform/observe/support.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { eventually } from '../../../support/eventually.js';
import { LoopbackCluster } from '../../../support/loopback-cluster.js';
import { MesosSubscription } from '../../../support/mesos-client.js';
import { suiteOffset } from '../../../support/suite-offset.js';
import { logTail, type ProcessOptions, type TepuiProcess } from '../../../support/tepui-process.js';
import { expiringTls, fullDisk, otherRelease, slowDisk, slowPath, wrongClock } from './faults.js';

describe('the doctor, in a cluster with real faults, finds', () => {
  const offset = suiteOffset(3);
  let cluster: LoopbackCluster;
  let connection: ConnectionOptions;
  let operator: Operator;
  let proxy: Server;
  let http: string;
  let startAgent: (id: string, options: ProcessOptions) => TepuiProcess;

  before(async () => {
    debianPackages('libfaketime', 'gcc', 'libc6-dev', 'openssl');
    cluster = new LoopbackCluster();
    const at = (port: number, i: number): string => `127.0.0.1:${port + offset() + 100 * i}`;
    const tls = expiringTls(cluster.dir);
    const slow = await slowPath(5270 + offset(), 150);
    [proxy, http] = [slow.server, at(5050, 0)];
    const shared = {
      tls: { ...tls, allowUnnamed: true },
      membersOnly: true,
      memoryBudgetMb: 64,
      timing: { electionMs: 1500, agentTimeoutMs: 5000 },
      mesos: { offerTimeoutMs: 2000 },
    };
    for (const [i, options] of [{}, wrongClock('+10s'), slowDisk(cluster.dir)].entries()) {
      const members = { m1: at(5070, 0), m2: at(5070, 1), m3: i === 0 ? slow.address : at(5070, 2) };
      const listen = { grpc: at(5060, i), peer: at(5070, i), http: at(5050, i), zookeeper: 'off' };
      cluster.launch('master', { id: `m${i + 1}`, members, listen, ...shared }, options);
    }
    startAgent = (id, options) => cluster.launch('agent', { id, masters: [at(5060, 0)], tls }, options);
    startAgent('a1', {
      ...fullDisk(path.join(cluster.dir, 'a1')),
      ...otherRelease(cluster.dir, '0.0.9'),
      ...wrongClock('-60s'),
    });
    connection = { addresses: [at(5060, 0)], tls: { ca: readFileSync(tls.ca, 'utf8') } };
    operator = new Operator({ ...connection, timeoutMs: TIMEOUT_MS });
    await eventually(async () => (await operator.agents()).items.length === 1, TIMEOUT_MS);
  });

  after(async () => {
    operator.close();
    await cluster.stop('SIGINT');
    proxy.close();
  });

  for (const [what, code, summary] of [
    ['missing auth', 'no-auth', /Whoever reaches a master/],
    ["a master's wrong clock", 'clock-skew', /master m2 is (9\.\d|10) s ahead/],
    ['a slow peer', 'slow-peer', /Master m3/],
    ["a master's expiring certificate", 'certificate-expiry', /master m1 expires in 1 d 2[23] h/],
    ["an agent's expiring certificate", 'certificate-expiry', /agent a1 expires in 1 d 2[23] h/],
    ['a nearly full disk', 'low-disk', /agent a1/],
    ['mixed versions', 'mixed-versions', /2 releases/],
  ] as const) {
    it(what, async () => assert.match((await found(operator, code, summary)).summary, summary));
  }

  it('a framework that hoards offers, until it is gone', async () => {
    const framework = await MesosSubscription.open({
      address: http,
      ca: connection.tls!.ca,
      info: { user: '', name: 'miser' },
      onEvent: () => undefined,
    });
    await found(operator, 'offer-hoarding', /Framework miser/).finally(() => framework.close());
    await gone(operator, 'offer-hoarding');
  });

  it('an agent that flaps, and then is unreachable', async () => {
    const isAway = async (): Promise<boolean> =>
      (await operator.agents()).items.some(({ name, state }) => name === 'a2' && state !== 'registered');
    for (let round = 0; round < 3; round++) {
      const agent = startAgent('a2', {});
      await eventually(
        () =>
          logTail(path.join(cluster.dir, 'a2')).match(
            new RegExp(`"pid":${agent.pid},.*"msg":"registered"`),
          ) !== null,
        TIMEOUT_MS,
      );
      await agent.end('SIGTERM');
      await eventually(isAway, TIMEOUT_MS);
    }
    assert.match((await found(operator, 'agent-flapping', /a2/)).evidence[0]!, /^3 times/);
    await found(operator, 'agent-unreachable', /a2/);
  });

  it("an agent's wrong clock", async () => {
    assert.equal(
      (await found(operator, 'clock-skew', /agent a1 is 1 min (\d+ s )?behind/)).severity,
      'critical',
    );
  });

  it('a slow disk', async () => {
    assert.match((await found(operator, 'slow-disk', /master m3/)).evidence[0]!, /half took \d+ ms or more/);
  });

  it('a state near its memory budget', async () => {
    const tree = new Tree({ ...connection, callTimeoutMs: TIMEOUT_MS });
    try {
      for (let n = 0; n < 45; n += 5)
        await Promise.all([0, 1, 2, 3, 4].map((i) => tree.create(`/n${n + i}`, Buffer.alloc(1_000_000))));
    } finally {
      await tree.close();
    }
    assert.match(
      (await found(operator, 'memory-budget', /[89]\d% of its memory budget/)).evidence[0]!,
      /of the 48 MB/,
    );
  });
});
