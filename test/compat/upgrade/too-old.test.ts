// Tags: release
// old-agents.test.ts has the refusal of agents.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { freePort } from '../../../chaos/cluster/ports.js';
import { eventually } from '../../support/eventually.js';
import { haproxyProgram } from '../../support/haproxy-versions.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TEPUI, TepuiProcess, logTail, tepui, type Ending } from '../../support/tepui-process.js';
import { MixedCluster, WAIT_MS } from './cluster.js';
import { PREVIOUS, buildRelease } from './release.js';
import { clientFlags } from './workloads.js';

const ROUTED = {
  name: 'web',
  command: 'true',
  instances: 0,
  ports: [{ name: 'http', lb: { hosts: ['web.test'] } }],
};

describe(`programs that are older than ${PREVIOUS}`, () => {
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: MixedCluster;
  let old: string;
  let client: TepuiProcess | undefined;

  beforeEach(async () => {
    old = buildRelease('0.5.0');
    directory = tempDirectory();
    cluster = await MixedCluster.in(directory.path, 3, { timeoutMs: WAIT_MS });
  });

  afterEach(async () => {
    await client?.end('SIGINT');
    await cluster.stop();
    directory.remove();
  });

  const cli = (args: readonly string[], program = TEPUI): Promise<Ending> =>
    tepui([...args, ...clientFlags(cluster.addresses)], { program });

  async function startBalancer(program = old): Promise<TepuiProcess> {
    const flags = ['--listen', `127.0.0.1:${await freePort(3)}`, '--masters', cluster.addresses.join()];
    const files = ['--state-file', cluster.dataDir('routes'), '--haproxy', haproxyProgram('2.6')];
    return (client = new TepuiProcess(['lb', ...flags, ...files], {
      program,
      env: { TMPDIR: cluster.dir },
    }));
  }

  /** Runs both commands on the host of the agent a1. */
  async function assertUpgradeIsRefused(reason: RegExp): Promise<void> {
    const [dir, installed] = [cluster.dataDir('etc'), cluster.dataDir('installed')];
    fs.mkdirSync(dir);
    fs.copyFileSync(cluster.configOf('agent', 'a1'), path.join(dir, 'agent.yaml'));
    const check = async (): Promise<number | null> => {
      const { code, stdout, stderr } = await cli(['upgrade-check']);
      assert.match(stdout + stderr, reason);
      return code;
    };
    assert.equal(await eventually(check, WAIT_MS), 1);
    const { code, stderr } = await tepui(['upgrade-host', '--dir', dir, '--run', `touch '${installed}'`]);
    assert.match(stderr, reason);
    assert.deepEqual([code, fs.existsSync(installed)], [1, false]);
  }

  const shows = (read: () => string | Promise<string>, pattern: RegExp): Promise<unknown> =>
    eventually(async () => {
      assert.match(await read(), pattern);
      return true;
    }, WAIT_MS);

  it('are named by upgrade-check and upgrade-host before anything changes', async () => {
    await Promise.all([
      cluster.startAndWait(['m1', 'm2'], buildRelease(PREVIOUS)),
      cluster.startAndWait(['m3'], old),
    ]);
    await cluster.startAndWait(['a1'], old);
    await cluster.operator.services.apply([ROUTED]);
    await startBalancer();
    await assertUpgradeIsRefused(
      /master m3, agent a1, the load balancer on \S+: release 0\.5\.0 is too old .* upgrade to 0\.6\.0 first/,
    );
  });

  it('are refused as a load balancer that would ignore rules, with the release that it needs', async () => {
    await cluster.startAndWait(cluster.masters, TEPUI);
    const balancer = await startBalancer(buildRelease('0.4.0'));
    await eventually(() => balancer.hasEnded, WAIT_MS, 'the load balancer exits');
    assert.match(balancer.stderr, /load balancer is older than release 0\.6\.0/);
  });

  it('are refused as a master, while the upgraded majority tells whom it waits for', async () => {
    await cluster.startAndWait(cluster.masters, old);
    for (const id of ['m1', 'm2']) {
      await cluster.endKeepingTasks(id);
      cluster.launchWith(id, TEPUI);
    }
    await shows(
      () => logTail(cluster.dataDir('m1')),
      /m3 runs release 0\.5\.0.* Upgrade it to 0\.6\.0 first/,
    );
    await shows(async () => JSON.stringify(await cli(['status'])), /writes wait until m3/i);
    await cluster.restart('m3', TEPUI);
    await cluster.operator.services.apply([ROUTED]);
    await cluster.assertMastersAgree();
  });
});
