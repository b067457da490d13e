import assert from 'node:assert/strict';
import { checkStep, grownMeasures } from '../checkers/operations.js';
import { evidenceOf } from '../history/evidence.js';
import { costOf } from './costs.js';
import { ACTIONS } from './events/index.js';
import type { StepRecord } from './evidence.js';
import { STREAM_NAMES, describeStep, type PlanStep } from './kinds.js';
import { recover } from './recovery.js';
import { ACCEPTED_CODES } from './remedies.js';
import { StepContext } from './stage.js';
import { chooseHosts } from './targets.js';
import { measureUsage } from './usage.js';
import type { OperationsWorld } from './world.js';

const CUT_OFF_FROM_STORAGE: readonly string[] = [
  'power-cut',
  'blackout',
  'partition',
  'dead-disk',
  'storage-outage',
];

/**
 * How long to wait for resource usage to fall after the last step. It is longer than the retention of sandboxes and of
 * the volume trash.
 */
const CLEAN_UP_MS = 150_000;
/**
 * How long to wait for the last "resolved" notifications. A problem that keeps returning is reported as resolved only
 * after 32 periods of 10 s, and that message may then be held back to be sent with others.
 */
const RESOLVED_MS = 32 * 10_000 + 60_000;

/**
 * Runs the events of one step, waits for the recovery, and records the step in the history. Resolves with whether the
 * cluster has recovered.
 */
export async function runStep(
  world: OperationsWorld,
  number: number,
  events: PlanStep,
  isLast: boolean,
  progress: (line: string) => void,
): Promise<boolean> {
  const { history, clients, pager } = world;
  const stage = new StepContext(world, number, events);
  const hosts = await world.until('the targets are found', () => chooseHosts(world, events));
  const aims = events.flatMap(({ host }, i) => (host === undefined ? [] : `${hosts[i]!.name} (${host})`));
  const mark = (more: object): number =>
    history.add({ type: 'fault', data: { number, kind: describeStep(events), ...more } });
  progress(`${number} ${describeStep(events)} ${aims.join(', ')}`);
  const fromNs = mark({ victims: aims });
  const storageOutages = events.some(({ event }) => CUT_OFF_FROM_STORAGE.includes(event));
  if (storageOutages) world.cutOffFromStorageMs = Infinity;
  await Promise.all(
    events.map((event, i) =>
      stage.expect(stage.wait(event.after ?? 0).then(() => ACTIONS[event.event](stage, hosts[i]!, event))),
    ),
  );
  if (storageOutages) world.cutOffFromStorageMs = performance.now();
  mark({ confirmed: 'its commands' });
  const lostNs = await recoverAndCount(stage, fromNs).catch(
    ({ message }: Error) => void stage.problems.push(message),
  );
  if (lostNs !== undefined && isLast) await stage.expect(awaitFinalCleanUp(world));
  world.signal.throwIfAborted();
  const { victims, problems, remedies } = stage;
  const step: StepRecord = {
    kind: 'step',
    number,
    events,
    fromNs,
    toNs: mark({ over: true }),
    victims: [...victims],
    lostNs: lostNs ?? {},
    remedies,
    problems,
  };
  history.add({ type: 'evidence', data: step });
  history.flush();
  const pauses = STREAM_NAMES.map(
    (stream) => `${stream} ${(costOf(step, stream, clients.attempts.all).pauseMs / 1000).toFixed(1)} s`,
  );
  progress(
    `${number} took ${Math.round((step.toNs - fromNs) / 1e9)} s; longest pauses: ${pauses.join(', ')}`,
  );
  const violations = checkStep(step, clients.attempts.all, pager.notices);
  const timeline = `tepui timeline --since ${Math.ceil((step.toNs - fromNs) / 1e9) + 5}s --lines 1000 > ../timeline-${number}.log`;
  if (violations.length > 0) await world.terminal.sh(timeline).catch(() => undefined);
  for (const violation of violations) progress(`FAILED: ${violation}`);
  return lostNs !== undefined;
}

export async function recordUsage({ cluster, history }: OperationsWorld): Promise<void> {
  history.add({ type: 'evidence', data: { kind: 'usage', levels: await measureUsage(cluster) } });
}

async function recoverAndCount(stage: StepContext, fromNs: number): Promise<StepRecord['lostNs']> {
  const { world } = stage;
  await recover(world, stage.remedies);
  world.jobOutput.noteRecovery();
  const lostNs = await world.clients.takeLosses();
  const isNotified = (): boolean =>
    world.pager.notices.some(({ code, sinceNs }) => code === 'failover' && sinceNs > fromNs);
  if (lostNs.volume!.length > 0)
    await stage.expect(
      world.until(
        'the loss is notified',
        () => assert.ok(isNotified(), 'no message names a failover'),
        60_000,
      ),
    );
  await stage.expect(world.clients.assertExpiredTokenRefused());
  await stage.expect(recordUsage(world));
  return lostNs;
}

/**
 * Runs after the last step. Waits until retention periods have freed their resources and all problems are reported as
 * resolved, and checks that the job's oldest output is still stored.
 */
async function awaitFinalCleanUp(world: OperationsWorld): Promise<void> {
  const first = evidenceOf(world.history.events, 'usage')[0]!.levels;
  const assertLevel = async (): Promise<void> =>
    assert.equal(grownMeasures(first, await measureUsage(world.cluster)).join(), '');
  // Ignore a timeout here, because the checker reports any resource that stays too high.
  await world.until('nothing is left over', assertLevel, CLEAN_UP_MS).catch(() => undefined);
  await recordUsage(world);
  const assertResolved = (): void => {
    const open = world.pager.open().filter(({ code }) => !ACCEPTED_CODES.includes(code));
    assert.ok(open.length === 0, open.map(({ summary }) => summary).join('; '));
  };
  await world.until('the end of each problem is notified', assertResolved, RESOLVED_MS);
  await world.jobOutput.assertOldestKept();
}
