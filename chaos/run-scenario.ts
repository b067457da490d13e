import { randomInt } from 'node:crypto';
import { appendFileSync, mkdtempSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import path from 'node:path';
import { UNITS, TepuiError, shellLine } from '../lib/base/primitives/index.js';
import { EXIT, type CliIo } from '../lib/interfaces/cli/index.js';
import type { ChaosFlags } from '../lib/programs/main/chaos-commands.js';
import { runUnshared, type NamespaceKind } from './cluster/namespaces.js';
import { namespaceFor, missingRequirement } from './faults/needs.js';
import { formatPlan, readPlan } from './faults/plan-file.js';
import { drawPlan, type FaultPlan } from './faults/plan.js';
import { evidenceOf } from './history/evidence.js';
import type { HistoryEvent } from './history/history.js';
import { percent } from './history/starvation.js';
import type { InvariantResult } from './invariants/check.js';
import { describeTraffic } from './invariants/traffic.js';
import { numberFlag } from './number-flag.js';
import { prepareRemote } from './remote/prepare.js';
import { printable } from './report/printable.js';
import { prepareReport, publish } from './report/publish.js';
import { reportOf } from './report/report.js';
import { run } from './run.js';
import { MAX_SECONDS, chooseFaults, slowdownOn, type Scenario } from './scenario.js';
import { programFlagWords, programOptionsOf, refuseProgramFlags } from './workloads/program/options.js';
import { shrinkPlan } from './shrink-run.js';

const SHRINK_SECONDS = 900;
const MAX_SHRINK_SECONDS = 24 * 3600;

/** The directory, abort signal and progress output that `tepui chaos run` gives to a run. */
export interface RunContext {
  /** An empty directory, in which the run writes `history.jsonl`. */
  readonly dir: string;
  readonly signal: AbortSignal;
  readonly progress: (line: string) => void;
}

export interface FinishedRun {
  readonly events: readonly HistoryEvent[];
  readonly checkResult: InvariantResult;
  readonly notes: readonly string[];
  /** Work that follows the report, such as `--shrink`. */
  readonly afterReport?: () => Promise<void>;
}

/** A function that performs a run whose input is already validated. It resolves with null if the run is interrupted. */
export type PreparedRun = (surroundings: RunContext) => Promise<FinishedRun | null>;

/**
 * Validates the flags, runs a scenario with a drawn or replayed plan, and resolves with the exit code. `unshared` means that this
 * process is already in the namespaces that the faults need.
 */
export async function runScenario(
  given: Scenario,
  flags: ChaosFlags,
  io: CliIo,
  unshared = false,
): Promise<number> {
  if (flags.only !== undefined) throw new TepuiError('USAGE', '--only needs the scenario host-loss');
  if (flags.events === '')
    throw new TepuiError('USAGE', "--events needs a file, such as a run's events.yaml");
  if (flags.events !== undefined && (flags.seed ?? flags.seconds) !== undefined)
    throw new TepuiError('USAGE', '--events replaces the drawn plan: leave out --seed and --seconds');
  if (flags.against !== undefined && (flags.events ?? flags.shrink) !== undefined)
    throw new TepuiError('USAGE', '--events and --shrink need a local cluster: leave out --against');
  const seconds = numberFlag('--seconds', flags.seconds, 1, MAX_SECONDS, UNITS.seconds) ?? given.seconds;
  const seed = numberFlag('--seed', flags.seed, 0, 2 ** 32 - 1) ?? randomInt(1_000_000);
  const scenario = { ...given, seconds };
  if (flags.against !== undefined && (flags.workload ?? flags.from) !== undefined)
    throw new TepuiError('USAGE', '--workload and --from need a local cluster: leave out --against');
  if (flags.against !== undefined) refuseProgramFlags(flags, 'a run with --against');
  const local = flags.against === undefined ? prepareLocal(scenario, seed, flags) : null;
  prepareReport(flags);
  const seeded = flags.events === undefined ? { ...flags, seed: String(seed) } : flags;
  if (local !== null && local.namespaces.length > 0 && !unshared)
    return runUnshared(local.namespaces, { scenario, flags: seeded }, io);
  const start = local?.start ?? (await prepareRemote(scenario, seed, flags, io));
  return runAndReport(start, { name: scenario.name, repeat: repeatLine(scenario, seed, flags) }, flags, io);
}

/** Performs a run in a new temporary directory, publishes its report, and resolves with the exit code. */
export async function runAndReport(
  start: PreparedRun,
  { name, repeat }: { readonly name: string; readonly repeat: string },
  flags: ChaosFlags,
  io: CliIo,
): Promise<number> {
  const progress = (line: string) => io.err(`chaos: ${printable(line)}\n`);
  progress(repeat);
  const dir = realpathSync(mkdtempSync(path.join(tmpdir(), 'tepui-chaos-')));
  const interrupt = new AbortController();
  const release = io.onInterrupt(() => {
    progress('interrupted: ending the faults and cleaning up');
    interrupt.abort();
  });
  let exitCode: number = EXIT.endedBadly;
  try {
    const history = path.join(dir, 'history.jsonl');
    const finished = await start({ dir, signal: interrupt.signal, progress }).catch((error: unknown) =>
      interrupt.signal.aborted ? null : inconclusiveRun(error, history),
    );
    if (finished === null) return (exitCode = EXIT.interrupted);
    const { events, checkResult, notes } = finished;
    const report = reportOf(events, checkResult, { title: `Scenario ${name}`, repeat, notes });
    exitCode = publish(report, history, flags, io);
    await finished.afterReport?.();
    return exitCode;
  } finally {
    release();
    if (exitCode === EXIT.endedBadly || flags.keep === true) progress(`logs and data are in ${dir}`);
    else rmSync(dir, { recursive: true, force: true });
  }
}

/**
 * Turns an error, such as a cluster or workload that did not start, into an inconclusive result, so that this run also
 * gets a report.
 */
function inconclusiveRun(error: unknown, history: string): FinishedRun {
  const failures = [`the run broke off: ${error instanceof Error ? error.message : String(error)}`];
  const end: HistoryEvent = { ns: 0, type: 'evidence', data: { kind: 'end', fromNs: 0, toNs: 0, failures } };
  appendFileSync(history, `${JSON.stringify(end)}\n`);
  return { events: [end], checkResult: { violations: [], undecided: [] }, notes: [] };
}

function prepareLocal(
  given: Scenario,
  seed: number,
  flags: ChaosFlags,
): { start: PreparedRun; namespaces: NamespaceKind[] } {
  const { seconds, masters, agents } = given;
  const program = programOptionsOf(given, flags);
  const counts = {
    masters,
    agents,
    replicas: program.replicas ?? 1,
    hasProgram: program.command !== undefined,
  };
  const replayed = flags.events === undefined ? null : readPlan(flags.events, counts);
  const scenario =
    replayed === null
      ? given
      : { ...given, faults: [...new Set(replayed.faults.map(({ kind }) => kind))], optionalFaults: [] };
  const limitSeconds =
    numberFlag('--shrink-seconds', flags.shrinkSeconds, 1, MAX_SHRINK_SECONDS, UNITS.seconds) ??
    SHRINK_SECONDS;
  const { command } = program;
  // No scenario may turn off the user's own check.
  const checkers = [...new Set([...scenario.checkers, 'program' as const])];
  const workloads = [
    ...new Set([...scenario.workloads, ...(command === undefined ? [] : ['framework' as const])]),
  ];
  const oldRelease = oldReleaseOf(scenario, flags);
  const { kinds, notes } = chooseFaults(scenario, (kind) =>
    command !== undefined && namespaceFor(kind) === 'net' && !scenario.faults.includes(kind)
      ? 'needs a network namespace, in which the command of --workload would reach no other host'
      : missingRequirement(kind, { masters, agents, workloads, oldRelease }),
  );
  const cores = availableParallelism();
  const slowdown = slowdownOn(cores, scenario);
  if (slowdown > 1)
    notes.push(
      `Clients run at ${percent(1 / slowdown)} of their pace: the host has ${cores} of ${scenario.cores} cores.`,
    );
  const runnable = (plan: FaultPlan) => (oldRelease === undefined ? plan : upgradeFirst(plan));
  const plan = runnable(replayed ?? drawPlan(seed, seconds, kinds, masters, scenario));
  const format = (one: FaultPlan) => formatPlan(runnable(one), counts);
  const namespaces = [...new Set(plan.faults.flatMap(({ kind }) => namespaceFor(kind) ?? []))];
  const smallDisks = namespaces.includes('mnt');
  const options = { workloads, agents, slowdown, checkers, smallDisks, ...program, oldRelease };
  const violationsOf = async (smaller: FaultPlan, dir: string, signal: AbortSignal) =>
    (await run({ ...options, plan: runnable(smaller), dir, signal, progress: () => {} }))?.checkResult
      .violations ?? null;
  const start: PreparedRun = async (surroundings) => {
    const output = flags.report ?? surroundings.dir;
    writeFileSync(path.join(output, 'events.yaml'), format(plan));
    for (const note of notes) surroundings.progress(note);
    const outcome = await run({ ...options, plan, ...surroundings });
    if (outcome === null) return null;
    const traffic = evidenceOf(outcome.events, 'traffic').map(describeTraffic);
    for (const note of traffic) surroundings.progress(note);
    const stall = `The harness stalled for at most ${outcome.result.machineStallMs} ms.`;
    const [violation] = outcome.checkResult.violations;
    const afterReport = async (): Promise<void> => {
      if (flags.shrink !== true) return;
      if (violation === undefined) return surroundings.progress('there is no violation to shrink');
      const file = path.join(output, 'shrunk.yaml');
      await shrinkPlan({ plan, violation, limitSeconds, violationsOf, format, file, ...surroundings });
    };
    return { ...outcome, notes: [...notes, ...traffic, stall], afterReport };
  };
  return { start, namespaces };
}

function oldReleaseOf({ faults, optionalFaults }: Scenario, { from }: ChaosFlags): string | undefined {
  if (from === undefined) return undefined;
  if (![...faults, ...optionalFaults].includes('rolling-upgrade'))
    throw new TepuiError('USAGE', '--from needs a scenario with the fault rolling-upgrade');
  if (statSync(from, { throwIfNoEntry: false })?.isFile() !== true)
    throw new TepuiError('USAGE', `--from must be the file bin/tepui of an earlier release, not ${from}`);
  return realpathSync(from);
}

/**
 * Makes `rolling-upgrade` the first fault of the plan and removes its other occurrences, because the other faults and
 * the final checks need the current release.
 */
function upgradeFirst(plan: FaultPlan): FaultPlan {
  const [first] = drawPlan(plan.seed, 0, ['rolling-upgrade']).faults;
  const others = plan.faults.filter(({ kind }) => kind !== 'rolling-upgrade');
  return { ...plan, faults: [first!, ...others].map((fault, i) => ({ ...fault, number: i + 1 })) };
}

function repeatLine({ name, seconds }: Scenario, seed: number, flags: ChaosFlags): string {
  const more = (['workload', 'from', 'against'] as const).flatMap((flag) => {
    const value = flags[flag];
    return value === undefined ? [] : [`--${flag}`, value];
  });
  return shellLine([
    'tepui',
    'chaos',
    'run',
    name,
    ...(flags.events === undefined
      ? ['--seconds', String(seconds), '--seed', String(seed)]
      : ['--events', flags.events]),
    ...more,
    ...programFlagWords(flags),
  ]);
}
