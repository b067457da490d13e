import { writeFileSync } from 'node:fs';
import { TepuiError, shellLine } from '../lib/base/primitives/index.js';
import { EXIT, type CliIo } from '../lib/interfaces/cli/index.js';
import type { ChaosCommand, ChaosFlags } from '../lib/programs/main/chaos-commands.js';
import { runner } from '../lib/programs/offline/runner.js';
import { CHECKERS, checkHistory } from './checkers/check.js';
import { forPorcupine, registersOf } from './checkers/porcupine.js';
import { FAULT_KINDS } from './faults/plan.js';
import { readHistory } from './history/read.js';
import { runHostLoss } from './host-loss/command.js';
import { CASE_NAMES } from './host-loss/evidence.js';
import { runOperationsCommand } from './operations/command.js';
import { KIND_NAMES } from './operations/kinds.js';
import { prepareReport, publish } from './report/publish.js';
import { reportOf } from './report/report.js';
import { runScenario } from './run-scenario.js';
import { HOST_LOSS, OPERATIONS, readScenario, shippedScenarios } from './scenario.js';
import { serveTestCluster } from './test-kit-command.js';
import { WORKLOADS } from './workloads/names.js';

/** The entry point of `tepui chaos`. The flags are defined in `lib/programs/main/chaos-commands.ts`. */
export const chaosCommand: ChaosCommand = async (verb, argument, flags, io) => {
  let exitCode: number = EXIT.done;
  const guarded = runner(io, (code) => (exitCode = code));
  await guarded(flags, async () => {
    if (verb === 'list') return list(flags, io);
    if (verb === 'cluster') return serveTestCluster(flags, io);
    if (verb === 'check') return check(argument, flags, io);
    if (flags.shrinkSeconds !== undefined && flags.shrink !== true)
      throw new TepuiError('USAGE', '--shrink-seconds limits the shrinking: add --shrink');
    if (flags.shrink === true && [OPERATIONS.name, HOST_LOSS.name].includes(argument))
      throw new TepuiError('USAGE', `the scenario ${argument} cannot be shrunk: leave out --shrink`);
    if (argument === OPERATIONS.name) return runOperationsCommand(flags, io);
    return argument === HOST_LOSS.name
      ? runHostLoss(flags, io)
      : runScenario(readScenario(argument), flags, io);
  });
  return exitCode;
};

function list({ json }: ChaosFlags, io: CliIo): number {
  const scenarios = shippedScenarios().map(readScenario);
  const names = {
    faults: FAULT_KINDS,
    workloads: WORKLOADS,
    checkers: CHECKERS,
    cases: CASE_NAMES,
    events: KIND_NAMES,
  };
  if (json === true) {
    io.out(`${JSON.stringify({ scenarios, ...names })}\n`);
    return EXIT.done;
  }
  for (const { name, seconds, description } of [
    { name: 'SCENARIO', seconds: 'SECONDS', description: 'DESCRIPTION' },
    ...scenarios,
  ])
    io.out(`${name.padEnd(14)}${String(seconds).padStart(7)}  ${description}\n`);
  for (const [title, each] of Object.entries(names))
    io.out(`\n${title.toUpperCase()}\n${each.join(', ').replaceAll(/(.{1,99})(?: |$)/g, '$1\n')}`);
  return EXIT.done;
}

async function check(given: string, flags: ChaosFlags, io: CliIo): Promise<number> {
  const { file, events } = await readHistory(given);
  prepareReport(flags);
  if (flags.export !== undefined) writeFileSync(flags.export, forPorcupine(registersOf(events)));
  const about = {
    title: `History ${file}`,
    repeat: shellLine(['tepui', 'chaos', 'check', given]),
    notes: [],
  };
  return publish(reportOf(events, checkHistory(events), about), file, flags, io);
}
