import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { checkHistory } from '../checkers/check.js';
import { History } from '../history/history.js';
import { watchStarvation } from '../history/starvation.js';
import { createBridge } from '../hosts/host.js';
import { Site } from '../hosts/site.js';
import { watchLeaders } from '../leaders.js';
import type { Finished, Surroundings } from '../run-scenario.js';
import { Application } from './application.js';
import { registryDeath, silentDeath } from './cases/deaths.js';
import { drain } from './cases/drain.js';
import { fullDisk } from './cases/full-disk.js';
import {
  agentRestart,
  cutFromMasters,
  frozenAgent,
  lossyNetwork,
  oneWayPartition,
} from './cases/silences.js';
import { REQUEST_TIMEOUT_MS } from './clients.js';
import type { CaseName } from './evidence.js';
import { Trial, replacingNothing, type Case } from './trial.js';

const firstService: Case = async (trial, { site, firstHosts }) => {
  trial.begin(...site.hosts);
  const isSpread = new Set(firstHosts).size === site.hosts.length;
  trial.expect(
    'the first service of the cluster network is spread',
    isSpread,
    `it started on ${firstHosts.join(', ')}`,
  );
  trial.repaired('no service had used the network before');
};

const CASES: Readonly<Record<CaseName, Case>> = {
  'first-service': firstService,
  'silent-death': silentDeath,
  'frozen-agent': replacingNothing(frozenAgent),
  'cut-from-masters': replacingNothing(cutFromMasters),
  'agent-restart': replacingNothing(agentRestart),
  drain,
  'one-way-partition': replacingNothing(oneWayPartition),
  'lossy-network': replacingNothing(lossyNetwork),
  'registry-death': registryDeath,
  'full-disk': replacingNothing(fullDisk),
};

/** Takes an application on three hosts through the cases. It needs `runInBox`, and rejects when interrupted. */
export async function runCases(
  names: readonly CaseName[],
  { dir, signal, progress }: Surroundings,
): Promise<Finished> {
  createBridge();
  const site = new Site(dir, signal);
  const history = new History(path.join(dir, 'history.jsonl'));
  const application = new Application(site, history);
  try {
    await site.start();
    progress(`three hosts serve in ${dir}; deploying the application`);
    await application.deploy();
    await application.restore();
    const fromNs = history.now();
    const stopWatching = watchLeaders(() => site.operator.status(), history);
    const stopMeasuring = watchStarvation(site.clock, history);
    const failures = await tryEach(names, application, progress);
    const toNs = history.now();
    stopMeasuring();
    await stopWatching();
    // Requests that hang must have time to fail.
    await pause(REQUEST_TIMEOUT_MS, undefined, { signal });
    application.close();
    failures.push(...site.hosts.flatMap(({ unexpectedExits }) => unexpectedExits));
    history.add({ type: 'evidence', data: { kind: 'end', fromNs, toNs, failures } });
    return { events: history.events, judgement: checkHistory(history.events), notes: [] };
  } finally {
    application.close();
    history.close();
    await site.stop();
  }
}

/** Resolves with the failures of the run. A case that breaks off may leave its fault behind, so no other follows it. */
async function tryEach(
  names: readonly CaseName[],
  application: Application,
  progress: Surroundings['progress'],
): Promise<string[]> {
  for (const [i, name] of names.entries()) {
    const trial = new Trial(i + 1, name, application, progress);
    try {
      await CASES[name](trial, application);
      await application.restore();
      trial.end();
    } catch (error) {
      return [`${name} broke off: ${(error as Error).message}`];
    }
  }
  return [];
}
