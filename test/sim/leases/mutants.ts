import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { DIST, change } from '../plant.js';
import type { Rule } from './checks.js';
import type { SeedResult } from './seed.js';

/** A fault to plant in the build, and the check that must find it. */
export type Mutant = readonly [rule: Rule, about: string, file: string, find: string, replace: string];

const [WRITER, COPY, LEADER] = [
  'lib/workloads/leases/writer.js',
  'lib/workloads/leases/copy.js',
  'lib/workloads/leases/leader.js',
];
const SHUTDOWN = 'lib/workloads/leases/shutdown.js';
/** Faults in the model show why the product's drivers must do as it does. */
const [HOST, MASTERS] = ['test/sim/leases/host.js', 'test/sim/leases/masters.js'];

// prettier-ignore
export const MUTANTS: readonly Mutant[] = [
  ['one-writer', 'one copy of several renews the lease', WRITER, 'grantors.every(', 'grantors.some('],
  ['one-writer', 'the grantors leave no margin', 'lib/workloads/leases/timing.js', 'LEASE_MS + ', 'LEASE_MS - '],
  ['one-writer', 'a fenced copy renews', COPY, 'request.epoch !== copyState.epoch', 'false'],
  ['one-writer', 'a restarted copy assumes no lease', COPY, 'grantedMs = startedMs', 'grantedMs = startedMs - 17000'],
  ['one-writer', 'a new leader assumes no lease', LEADER, 'grantedMs = startedMs', 'grantedMs = startedMs - 1e5'],
  ['one-writer', 'the leader renews during a failover', LEADER, '|| set.isFailingOver', ''],
  ['one-writer', "a promotion ignores the copy's grant", LEADER, '|| hasOutstandingGrant(fenced)', ''],
  ['one-writer', "a promotion ignores the leader's grant", LEADER, 'this.isOutstanding(askedMs) ||', ''],
  ['one-writer', 'a copy is eligible before the writer knows it', LEADER, 'terms.version === record.version', 'true'],
  ['one-writer', 'restored masters renew at once', LEADER, 'terms.version >= set.restoredAt', 'true'],
  ['one-writer', 'restored masters promote at once', LEADER, 'record.version >= restoredAt', 'true'],
  ['one-writer', 'a lease counts from its answer', HOST, 'grantEndMs(sentMs)', 'grantEndMs(this.clockMs)'],
  ['one-writer', 'a deposed leader renews', MASTERS, 'if (isConfirmed)', 'if (true)'],
  ['old-writes', 'a copy accepts any epoch', HOST, 'epoch !== this.epoch || from', 'from'],
  ['complete', 'a copy without a snapshot reports its lag', COPY, 'return { silenceMs };', 'return { silenceMs, lagMs: this.lagMs };'],
  ['loss', 'the loss leaves out the lease', LEADER, 'lagMs + OUTSTANDING_MS', 'lagMs'],
  ['loss', 'a copy that lags is promoted', LEADER, 'isWithinMaxLoss(set, report.lagMs)', 'report.lagMs !== undefined'],
  ['loss', 'a rebooted copy trusts its wall clock', COPY, 'if (snapshot.isEstimate)', 'if (false)'],
  ['loss', "the leader trusts a frozen writer's clock", LEADER, 'laterMs <= 0', 'true'],
  ['seal', 'a sealed writer starts its users', SHUTDOWN, 'return remainingShutdownStage(', 'return true || remainingShutdownStage('],
  ['seal', 'a writer unseals without the masters', SHUTDOWN, 'grantors.length === 0 &&', ''],
  ['seal', 'a second shutdown forgets the seal', SHUTDOWN, 'stage ??', ''],
  ['seal', 'a seal outlasts the unsealing', LEADER, 'notice.version >= firstVersionOf(record)', 'true'],
  ['seal', 'an announcement counts as a seal', LEADER, 'notice?.isSealed === true &&', ''],
  ['seal', 'an earlier snapshot is sealed', HOST, 'flushed?.add(name)', 'this.flushed?.add(name)'],
  ['shutdown', "the masters' own knowledge of a shutdown is ignored", LEADER, 'set.isShutDown ||', ''],
  ['shutdown', "a copy's knowledge of a shutdown is ignored", LEADER, '|| reports.some(', '|| [].some('],
  ['resumes', 'a sealed copy is not promoted', LEADER, 'answered.find(', '[].find('],
  ['resumes', 'a writer does not ask to be unsealed', HOST, 'asksToUnseal(this)', 'false'],
  ['keeps-writing', 'only the leader renews', WRITER, 'return grantors.every(', 'return false && grantors.every('],
  ['keeps-writing', 'only the copies renew', WRITER, '|| nowMs < grants.leaderUntilMs', ''],
  ['keeps-writing', 'a failover begins while the copies renew', LEADER, 'answered.every(hasOutstandingGrant)', 'false'],
  ['resumes', 'no copy becomes eligible', LEADER, 'terms.version === record.version', 'false'],
];

/** Returns the first seed on which the mutant's own check fails. */
export async function findMutant(
  [rule, about, file, find, replace]: Mutant,
  seeds: number,
): Promise<number | undefined> {
  const directory = await mkdtemp(path.join(tmpdir(), 'tepui-mutant-'));
  try {
    for (const part of ['lib/workloads/leases', 'lib/base/primitives/random.js', 'test/sim/leases'])
      await cp(path.join(DIST, part), path.join(directory, 'dist', part), { recursive: true });
    await writeFile(path.join(directory, 'package.json'), '{ "type": "module" }\n');
    await change(directory, about, { file, find, replace });
    const url = pathToFileURL(path.join(directory, 'dist/test/sim/leases/seed.js'));
    const planted = (await import(url.href)) as { simulateSeed(seed: number): SeedResult };
    for (let seed = 1; seed <= seeds; seed++)
      if (planted.simulateSeed(seed).violation?.rule === rule) return seed;
    return undefined;
  } finally {
    await rm(directory, { recursive: true });
  }
}
