// Each test goes on from the one before it. A write counts as acknowledged once its writer has reported it to this process.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import path from 'node:path';
import { writeBusyboxLayer } from '../../../../bench/idle/workload.js';
import { pushImage } from '../../../../chaos/host-loss/image.js';
import { BRIDGE_ADDRESS, createBridge } from '../../../../chaos/hosts/host.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { Site, TEPUI } from '../../../../chaos/hosts/site.js';
import { agentDirectory } from '../../../../lib/agent/common/names.js';
import { release } from '../../../../lib/interfaces/cli/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const PORT = 8000;
const LOG = '$MESOS_SANDBOX/data/log';
const SERVICE = { cpus: 0.1, mem: 64, drainDelay: 0, update: { stableFor: 0.1, watchFor: 0 } };
/** Each is the name of a service, and the `failover` of its volume. */
const WRITERS = ['automatic', 'manual'];

/** The first process exits at SIGTERM, but its child goes on writing until it is killed. */
const writerScript = (name: string): string => `
  run=$(busybox cat /proc/sys/kernel/random/uuid)
  (
    trap '' TERM
    while echo $run.$((n += 1)) >> ${LOG} && busybox sync ${LOG}; do
      busybox wget -q -O /dev/null http://${BRIDGE_ADDRESS}:${PORT}/${name}/$run.$n
      busybox sleep 0.05
    done
  ) &
  trap exit TERM
  wait`;

interface Write {
  readonly service: string;
  readonly host: DaemonHost;
  /** Identifies the writer's process. */
  readonly run: string;
  readonly line: string;
}

const withoutRepeats = (runs: readonly string[]): string[] => runs.filter((run, i) => run !== runs[i - 1]);
const runOf = (line: string): string => line.split('.')[0]!;

describe('volumes with copies on hosts of 0.4.0 and of this release', () => {
  const directory = tempDirectory();
  const site = new Site(directory.path, new AbortController().signal, {
    program: process.env['OLD_PROGRAM']!,
  });
  /** `upgraded` keeps its old task supervisor, and `rebooted` has a new one. */
  const [old, upgraded, rebooted] = site.hosts as [DaemonHost, DaemonHost, DaemonHost];
  const writes: Write[] = [];
  const listener = http.createServer(({ url, socket }, response) => {
    const [, service, line] = url!.split('/') as [string, string, string];
    const host = site.hosts.find(({ address }) => address === socket.remoteAddress)!;
    writes.push({ service, host, run: runOf(line), line });
    response.end();
  });
  let oldSupervisor: string;
  let hasFailed = true;

  const writesOf = (name: string): Write[] => writes.filter(({ service }) => service === name);

  function upgradedHostsSupervisor(): Promise<string> {
    return upgraded.sh(`cat ${agentDirectory(path.join(upgraded.dir, 'agent')).supervisorLock}`);
  }

  async function untilUpgraded({ name }: DaemonHost): Promise<void> {
    await site.until(`the agent of ${name} is of this build`, async () =>
      (await site.operator.agents()).items.some((one) => one.name === name && one.release === release()),
    );
    await site.untilAllHostsServe();
  }

  async function move(name: string, to: DaemonHost): Promise<void> {
    const { length } = writesOf(name);
    await site.until(`${name} writes`, () => writesOf(name).length > length);
    if (writesOf(name).at(-1)!.host === to) return;
    const before = writesOf(name).length;
    await site.tepui('volumes', 'move', `${name}:0`, '--to', to.name);
    await site.until(
      `${name} writes on ${to.name}`,
      () =>
        writesOf(name)
          .slice(before)
          .filter(({ host }) => host === to).length > 10,
    );
  }

  async function assertOneWriterAndNoLoss(name: string): Promise<void> {
    const acknowledged = writesOf(name);
    const lines = (await site.tepui('exec', name, '--', 'busybox', 'sh', '-c', `busybox cat ${LOG}`))
      .trim()
      .split('\n');
    const stored = new Set(lines);
    assert.deepEqual(
      acknowledged.map(({ line }) => line).filter((line) => !stored.has(line)),
      [],
      `${name} has lost writes`,
    );
    for (const runs of [acknowledged.map(({ run }) => run), lines.map(runOf)])
      assert.deepEqual(withoutRepeats(runs), [...new Set(runs)], `${name} had two writers at once`);
  }

  before(async () => {
    createBridge();
    await once(listener.listen(PORT, BRIDGE_ADDRESS), 'listening');
    await site.start();
    site.program = TEPUI;
    await rebooted.powerOff();
    await site.revive(rebooted);
    await untilUpgraded(rebooted);
    await site.tepui('install', 'registry', '--set', 'disk=1G');
    const image = await pushImage(site, 'writer', writeBusyboxLayer);
    await site.apply(
      // With these tasks, no task supervisor is ever idle.
      { ...SERVICE, name: 'idle', command: 'exec sleep 1d', instances: 3, constraints: ['hostname UNIQUE'] },
      ...WRITERS.map((name) => ({
        ...SERVICE,
        name,
        image,
        network: 'cluster',
        command: ['busybox', 'sh', '-c', writerScript(name)],
        volumes: [{ path: 'data', size: '64M', copies: 3, failover: name }],
      })),
    );
    oldSupervisor = await upgradedHostsSupervisor();
    for (const role of ['master', 'agent'] as const) {
      await upgraded.stop(role, 'SIGTERM');
      site.startDaemon(upgraded, role);
    }
    await untilUpgraded(upgraded);
    await Promise.all(WRITERS.map((name) => move(name, old)));
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(async () => {
    listener.close();
    await site.close(hasFailed);
  });

  for (const [age, leader] of [
    ['an old', old],
    ['a new', rebooted],
  ] as const)
    for (const [supervisor, host] of [
      ['a new', rebooted],
      ['an old', upgraded],
    ] as const)
      it(`move to a new agent with ${supervisor} task supervisor and back under ${age} leader, with one writer and no loss`, async () => {
        await site.makeLeader(leader);
        for (const to of [host, old]) {
          await Promise.all(WRITERS.map((name) => move(name, to)));
          for (const name of WRITERS) await assertOneWriterAndNoLoss(name);
        }
        assert.equal((await site.operator.status()).leader, leader.name);
        assert.equal(await upgradedHostsSupervisor(), oldSupervisor);
      });
});
