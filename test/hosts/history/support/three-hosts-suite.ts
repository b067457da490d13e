import assert from 'node:assert/strict';
import { processesOn } from '../../../../bench/idle/host-processes.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { numbered } from './lines.js';
import { COUNTER, until, useHistorySite } from './site.js';

/** The most lines that a `COUNTER` writes in 5 s. */
const LAST_LINES = 10;

describe('history on three hosts', () => {
  const site = useHistorySite(3);
  const counterOn = ({ name }: DaemonHost): string => `counter-${name}`;
  const written = async (host: DaemonHost) =>
    Number(await host.sh(`cat ${host.dir}/agent/tasks/*/counter*/count | wc -l`));
  const storePid = (host: DaemonHost) =>
    [...processesOn(host).values()].find(({ name }) => name.startsWith('victoria-logs'))?.pid;
  const untilStoresAnswer = () =>
    until('the stores answer', async () => (await site.historyFindings()).length === 0);
  let storeHosts: DaemonHost[];
  let lostCount: number;

  /** Asserts that a host's counter has at least `count` lines, each once and in order. */
  async function assertLines(host: DaemonHost, count: number): Promise<void> {
    await until(`${counterOn(host)} has ${count} lines`, async () => {
      const lines = await site.countedLines(counterOn(host));
      assert.deepEqual(lines, numbered(Math.max(count, lines.length)));
      return true;
    });
  }

  it('is installed as typed, on two of them', async () => {
    await site.tepui('install', 'history');
    storeHosts = site.hosts.filter((host) => storePid(host) !== undefined);
    assert.equal(storeHosts.length, 2);
    await untilStoresAnswer();
  });

  it('returns each line once and in order after the agents, the leader and the stores were killed in turn', async () => {
    await site.apply(
      ...site.hosts.map((host) => ({
        name: counterOn(host),
        command: COUNTER,
        constraints: [`hostname IS ${host.name}`],
      })),
    );
    const { leader } = await site.operator.status();
    const victims = [
      ...site.hosts.map((host) => [host, 'agent'] as const),
      [site.hosts.find(({ name }) => name === leader)!, 'master'] as const,
    ];
    for (const [host, role] of victims) {
      await host.stop(role, 'SIGKILL');
      site.startDaemon(host, role);
      await site.untilAllHostsServe();
    }
    for (const host of storeHosts) {
      const pid = storePid(host)!;
      await host.sh(`kill -KILL ${pid}`);
      await until('the store runs again', async () => (storePid(host) ?? pid) !== pid);
      await untilStoresAnswer();
    }
    for (const host of site.hosts) await assertLines(host, await written(host));
  });

  // Only the other store can answer for this host, so this also shows what that store kept through the kills.
  it('lacks at most the last 5 s of a host that dies with its store', async () => {
    const host = storeHosts[0]!;
    lostCount = await written(host);
    await host.dieSilently();
    await assertLines(host, lostCount - LAST_LINES);
  });

  it('replaces that store once its agent is removed, and leaves no gap', async () => {
    const [lost, spare] = [storeHosts[0]!, site.othersThan(...storeHosts)[0]!];
    const { items } = await until('the masters have a leader', () => site.operator.agents());
    await site.operator.removeAgent(items.find(({ hostname }) => hostname === lost.name)!.id);
    await until('the third host has a store', async () => storePid(spare) !== undefined);
    await untilStoresAnswer();
    await assertLines(lost, lostCount - LAST_LINES);
    await assertLines(spare, await written(spare));
  });
});
