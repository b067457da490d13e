import type { CopiedData } from './checkers/copied-data.js';
import { untilWhole } from './checkers/health.js';
import { Recovery } from './checkers/recovery.js';
import { Remedies } from './checkers/remedies.js';
import { WhatIf } from './checkers/what-if.js';
import type { Cluster } from './cluster.js';
import { hostOf } from './disasters.js';
import type { Scenario } from './scenario.js';

/** An operator comes this long after the faults, unless everything runs sooner. */
const UNAIDED_MS = 40_000;
/** For new copies to fill, and to become eligible for a failover. */
const REST_MS = 20_000;

/** The end of a scenario with copies: the cluster is repaired, loses one more host, and is repaired again. */
export async function playAftermath(
  cluster: Cluster,
  data: CopiedData,
  lastLoss: NonNullable<Scenario['lastLoss']>,
): Promise<void> {
  // With `--rule`, the run goes on after the violation of another.
  const report = (error: unknown): void => cluster.time.fail(error);
  const repair = async (): Promise<void> => {
    await new Recovery(cluster).check(data).catch(report);
    await new Remedies(cluster).check().catch(report);
  };
  await untilWhole(cluster, UNAIDED_MS);
  await repair();
  await cluster.time.sleep(REST_MS);
  const victim = hostOf(cluster, ...lastLoss) ?? hostOf(cluster, 'writer', lastLoss[1]);
  if (victim?.lostMs !== null) return;
  await new WhatIf(cluster).check(victim).catch(report);
  await repair();
}
