import { randomInt } from 'node:crypto';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TepuiError } from '../lib/base/index.js';
import { wholeNumber } from '../lib/cli/context.js';
import { EXIT, type CliIo } from '../lib/cli/index.js';
import type { ChaosFlags } from '../lib/node/chaos-commands.js';
import { unmetNeed } from './faults/needs.js';
import { ON_SMALL_DISKS, drawPlan, type FaultKind } from './faults/plan.js';
import type { HistoryEvent } from './history/history.js';
import type { Judgement } from './judges/judge.js';
import { prepareReport, publish, shellLine } from './report/publish.js';
import { reportOf } from './report/report.js';
import { percent, run } from './run.js';
import { MAX_SECONDS, type Scenario } from './scenario.js';

/** What a run gets from the command. */
export interface Surroundings {
  /** An empty directory, which gets `history.jsonl`. */
  readonly dir: string;
  readonly signal: AbortSignal;
  readonly progress: (line: string) => void;
}

export interface Finished {
  readonly events: readonly HistoryEvent[];
  readonly judgement: Judgement;
  readonly notes: readonly string[];
}

/** A run that passed all checks of its input. It resolves to null when it is interrupted. */
export type Prepared = (surroundings: Surroundings) => Promise<Finished | null>;

export async function runScenario(given: Scenario, flags: ChaosFlags, io: CliIo): Promise<number> {
  const seconds = numberFlag('--seconds', flags.seconds, 1, MAX_SECONDS) ?? given.seconds;
  const seed = numberFlag('--seed', flags.seed, 0, 2 ** 32 - 1) ?? randomInt(1_000_000);
  const scenario = { ...given, seconds };
  const start = prepareLocal(scenario, seed);
  prepareReport(flags);
  const repeat = repeatLine(scenario, seed);
  const progress = (line: string) => io.err(`chaos: ${line}\n`);
  progress(repeat);
  const dir = realpathSync(mkdtempSync(path.join(tmpdir(), 'tepui-chaos-')));
  const interrupt = new AbortController();
  const release = io.onInterrupt(() => interrupt.abort());
  let exitCode: number = EXIT.endedBadly;
  try {
    const finished = await start({ dir, signal: interrupt.signal, progress });
    if (finished === null) return (exitCode = EXIT.interrupted);
    const { events, judgement, notes } = finished;
    const report = reportOf(events, judgement, { title: `Scenario ${scenario.name}`, repeat, notes });
    return (exitCode = publish(report, path.join(dir, 'history.jsonl'), flags, io));
  } finally {
    release();
    if (exitCode === EXIT.endedBadly || flags.keep === true) progress(`logs and data are in ${dir}`);
    else rmSync(dir, { recursive: true, force: true });
  }
}

function prepareLocal(scenario: Scenario, seed: number): Prepared {
  const { seconds, masters, agents, workloads, checkers } = scenario;
  const { kinds, notes } = chooseFaults(scenario, (kind) => unmetNeed(kind));
  const plan = drawPlan(seed, seconds, kinds, masters);
  const smallDisks = plan.faults.some(({ kind }) => ON_SMALL_DISKS.includes(kind));
  return async (surroundings) => {
    for (const note of notes) surroundings.progress(note);
    const outcome = await run({ plan, workloads, agents, checkers, smallDisks, ...surroundings });
    if (outcome === null) return null;
    const { starvedShare, machineStallMs } = outcome.result;
    const load = `Processes waited for a CPU ${percent(starvedShare)} of the time. The harness stalled for at most ${machineStallMs} ms.`;
    return { ...outcome, notes: [...notes, load] };
  };
}

/** The scenario's faults and those of its optional ones that are possible. Throws USAGE if a required one is not. */
export function chooseFaults(
  { faults, optionalFaults }: Scenario,
  obstacle: (kind: FaultKind) => string | null,
): { kinds: FaultKind[]; notes: string[] } {
  const obstacles = (kinds: readonly FaultKind[]) =>
    kinds.flatMap((kind) => {
      const text = obstacle(kind);
      return text === null ? [] : [`${kind} ${text}`];
    });
  const refused = obstacles(faults);
  if (refused.length > 0)
    throw new TepuiError('USAGE', refused.map((text) => `the fault ${text}`).join('\n'));
  return {
    kinds: [...new Set([...faults, ...optionalFaults.filter((kind) => obstacle(kind) === null)])],
    notes: obstacles(optionalFaults).map((text) => `Left out: ${text}`),
  };
}

function numberFlag(flag: string, text: string | undefined, min: number, max: number): number | undefined {
  const value = text === undefined ? undefined : wholeNumber(flag, text, min);
  if (value !== undefined && value > max)
    throw new TepuiError('USAGE', `${flag} can be at most ${max}, not ${value}`);
  return value;
}

function repeatLine({ name, seconds }: Scenario, seed: number): string {
  return shellLine(['tepui', 'chaos', 'run', name, '--seconds', String(seconds), '--seed', String(seed)]);
}
