import type { Edit } from '../mutants.js';
import type { Rule } from './checkers/checker.js';

/** A fault to plant in the build, and the checker that must find it. */
export interface Mutant {
  readonly rule: Rule;
  readonly name: string;
  readonly about: string;
  readonly edits: readonly Edit[];
}

function mutant(
  rule: Rule,
  name: string,
  about: string,
  file: string,
  find: string,
  replace: string,
): Mutant {
  return { rule, name, about, edits: [{ file: `lib/${file}.js`, find, replace }] };
}

const [ENGINE, SERVICES, JOBS] = ['orchestrator/engine', 'orchestrator/services', 'orchestrator/jobs'];

export const MUTANTS: readonly Mutant[] = [
  mutant(
    'success',
    'no-trial',
    'a program without a check is deployed as soon as it has started',
    `${SERVICES}/trial`,
    'pass.hasLasted(sinceMs, trialMs(member))',
    'true',
  ),
  mutant(
    'success',
    'overtaken-is-success',
    'apply reports the success of a later version as its own',
    'cli/services/progress',
    'orLater === true',
    'true',
  ),
  mutant(
    'success',
    'dependency-awaited',
    'apply waits for ever for a dependency that has failed',
    `${SERVICES}/dependencies`,
    'message: fault, fails: true',
    'message: fault, fails: false',
  ),
  mutant(
    'last-good',
    'any-version-is-good',
    'undo and rollback take a version that never ran',
    `${SERVICES}/verdicts`,
    'ranWell(verdicts[hash])',
    "verdicts[hash] !== 'failed'",
  ),
  mutant(
    'last-good',
    'no-watch',
    'failures after a deployment do not count',
    `${SERVICES}/blame`,
    'stable?.hash && watch !== undefined',
    'stable?.hash && false',
  ),
  mutant(
    'no-outage',
    'drain-ignores-budget',
    'a drain stops instances before their replacements are healthy',
    `${SERVICES}/replicas`,
    'overdue ? rollout.drainBudget : 0',
    'count',
  ),
  mutant(
    'no-outage',
    'starting-counts',
    'an instance counts as healthy before it is ready',
    `${SERVICES}/rollout`,
    'isSteady && member.passing && isActive(member)',
    'isActive(member)',
  ),
  mutant(
    'no-outage',
    'ports-of-current-version',
    'old instances are routed by the port names of the new version',
    'discovery/describe',
    'old.size === 0',
    'true',
  ),
  mutant(
    'local-failure',
    'failures-forgotten',
    'placement does not know where tasks have failed',
    `${ENGINE}/failures`,
    'this.withOutcomes(owner, outcomes, nowMs)',
    '[]',
  ),
  mutant(
    'local-failure',
    'first-failure-waits',
    'an instance that fails once gets the longest back-off',
    `${SERVICES}/retries`,
    'streak === 1 ? 0',
    'streak === 1 ? restart.maxDelay * 1000',
  ),
  mutant(
    'placement',
    'emptiest-agent',
    'replicas go to the emptiest agent',
    `${ENGINE}/placement`,
    'apart: !isJob &&',
    'apart: false &&',
  ),
  mutant(
    'placement',
    'newest-stop-first',
    'scaling down ignores where instances are',
    `${SERVICES}/balance`,
    'a.turn - b.turn',
    '0',
  ),
  mutant(
    'progress',
    'lost-host-awaited',
    'an update waits for the instance of a lost host',
    `${SERVICES}/absent`,
    'Math.min(absent, count - 1)',
    '0',
  ),
  mutant(
    'progress',
    'surplus-stays',
    'instances beyond the count are never stopped',
    `${SERVICES}/replicas`,
    'surplus(rollout, current, quota)',
    '[]',
  ),
  mutant(
    'generations',
    'lineage-ignored',
    'a join takes the newest success of each parent',
    `${JOBS}/generations`,
    'ancestor, ancestor) === 0',
    'ancestor, ancestor) < Infinity',
  ),
  mutant(
    'truth',
    'crash-loop-is-healthy',
    'a crash loop is healthy while it is up',
    `${SERVICES}/problems`,
    'CRASH_LOOP_STREAK = 3',
    'CRASH_LOOP_STREAK = Infinity',
  ),
  mutant(
    'truth',
    'silent-is-ready',
    'instances of a silent agent are counted as ready',
    `${SERVICES}/view`,
    '!silent.has(agent.id)',
    'true',
  ),
  mutant(
    'truth',
    'ordinal-nxdomain',
    'an ordinal has no name between two tasks',
    'discovery/describe',
    'spec.stateful ? vacancies',
    'false ? vacancies',
  ),
  mutant(
    'durations',
    'wall-clock-ages',
    'durations are differences of the wall clock',
    `${ENGINE}/world`,
    'this.stopwatch.ageMs(stampMs, nowMs)',
    'nowMs - stampMs',
  ),
  mutant(
    'durations',
    'replaced-at-once',
    'an unreachable instance is replaced without waiting',
    `${SERVICES}/replicas`,
    'replaceAfter * 1000',
    '0',
  ),
  mutant(
    'safety',
    'migration-skipped',
    'a version starts before its job has run',
    `${SERVICES}/dependencies`,
    '!jobsDone(desired, status)',
    'false',
  ),
  mutant(
    'gangs',
    'no-barrier',
    'a rank starts while another still fetches its files',
    `${JOBS}/gang/attempt`,
    'sights.every(isPrepared)',
    'sights.some(isPrepared)',
  ),
  mutant(
    'gangs',
    'ranks-left-running',
    'the other ranks go on after one has failed',
    `${JOBS}/gang/attempt`,
    'this.effects.kills.push(task.id)',
    'void 0',
  ),
  mutant(
    'gang-queue',
    'nothing-kept',
    'small jobs take whatever comes free',
    `${ENGINE}/gangs/queue`,
    'this.fitted.size >= keepers',
    'this.fitted.size >= 0',
  ),
];
