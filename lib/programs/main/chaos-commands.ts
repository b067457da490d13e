import { createRequire } from 'node:module';
import { TepuiError } from '../../base/primitives/index.js';
import type { CliIo, AddCommands } from '../../interfaces/cli/index.js';

export interface ChaosFlags {
  readonly json?: boolean;
  readonly seconds?: string;
  readonly seed?: string;
  readonly only?: string;
  readonly events?: string;
  readonly shrink?: boolean;
  readonly shrinkSeconds?: string;
  readonly report?: string;
  readonly keep?: boolean;
  readonly workload?: string;
  readonly replicas?: string;
  readonly check?: string;
  readonly checkSeconds?: string;
  readonly expectProgress?: boolean;
  readonly settleSeconds?: string;
  readonly from?: string;
  readonly against?: string;
  readonly yes?: boolean;
  readonly export?: string;
  readonly masters?: string;
  readonly agents?: string;
  readonly auth?: boolean;
  readonly agentTimeout?: string;
}

/** What `chaos/commands.ts` provides. It prints its own errors, and resolves with the exit code. */
export type ChaosCommand = (
  verb: 'list' | 'run' | 'check' | 'cluster',
  argument: string,
  flags: ChaosFlags,
  io: CliIo,
) => Promise<number>;

const REPORT_HELP = 'write index.html, result.json and history.jsonl into this directory';

/** `tepui chaos`. The harness builds on lib, and stays out of the masters' bundle, so it is loaded by its path. */
export const addChaos: AddCommands = (program, _run, { io, finish }) => {
  const call = async (verb: Parameters<ChaosCommand>[0], argument: string, flags: ChaosFlags) => {
    const load = createRequire(import.meta.url);
    const { chaosCommand } = load('../../../chaos/commands.js') as { readonly chaosCommand: ChaosCommand };
    finish(await chaosCommand(verb, argument, flags, io));
  };
  const chaos = program
    .command('chaos')
    .description('Inject faults into a cluster under load, and check what its clients saw');
  chaos
    .command('list')
    .description(
      'List the scenarios, faults, workloads and checkers, the cases of host-loss, and the events of operations',
    )
    .option('--json', 'print JSON')
    .action((flags: ChaosFlags) => call('list', '', flags));
  chaos
    .command('run')
    .description('Run a scenario; exits with 1 on a violation, or if the run proves nothing')
    .argument('<scenario>', 'the name of a shipped scenario, or a YAML file')
    .option('--seconds <duration>', "the length of the plan of faults (default: the scenario's)")
    .option('--seed <n>', 'the same seed gives the same plan (default: random)')
    .option('--only <case,…>', 'with host-loss: run only these of its cases')
    .option('--events <file>', "replay a run's events.yaml instead of drawing a plan from a seed")
    .option('--shrink', 'after a violation, search for the fewest faults that still cause it')
    .option('--shrink-seconds <duration>', 'the time limit of --shrink (default: 900)')
    .option('--report <dir>', REPORT_HELP)
    .option('--workload <command>', 'also run your program, a shell command, and check its tasks')
    .option('--replicas <n>', 'with --workload: run this many copies of the command (default: 1)')
    .option('--check <command>', 'a shell command that must succeed once your program has settled')
    .option('--check-seconds <duration>', 'the time limit of --check (default: 60)')
    .option('--expect-progress', 'your program must launch, write or finish after each fault')
    .option(
      '--settle-seconds <duration>',
      'how long your program may work after the last fault (default: 60)',
    )
    .option('--from <program>', 'the bin/tepui of the release that `rolling-upgrade` starts from')
    .option('--against <inventory>', 'run on the cluster that this YAML file describes, not on a local one')
    .option('--yes', 'with --against: accept the plan without being asked')
    .option('--keep', "keep the run's logs and data even if it passes")
    .option('--json', 'print the report as JSON')
    .action((scenario: string, flags: ChaosFlags) => call('run', scenario, flags));
  chaos
    .command('check')
    .description('Run the checkers on the history of an earlier run')
    .argument('<history>', 'a history.jsonl, or the directory that holds it')
    .option('--report <dir>', REPORT_HELP)
    .option('--export <file>', 'write the operations on registers as JSON, for Porcupine')
    .option('--json', 'print the report as JSON')
    .action((history: string, flags: ChaosFlags) => call('check', history, flags));
  chaos
    .command('cluster')
    .description('Run a cluster for your tests, and inject the faults that standard input asks for, in JSON')
    .option('--masters <n>', 'the number of masters: 1, 3 or 5 (default: 3)')
    .option('--agents <n>', 'the number of agents, up to 8 (default: 1)')
    .option('--replicas <n>', 'how many replicas of your program get their own proxies (default: 1)')
    .option('--auth', 'refuse clients that do not send the token')
    .option('--agent-timeout <duration>', 'when a silent agent counts as unreachable (default: 15s)')
    .action((flags: ChaosFlags) => call('cluster', '', flags));
  for (const option of chaos.commands.flatMap(({ options }) => options))
    if (option.required) option.argParser(onlyOnce(option.long!));
};

/** Returns a parser that refuses a second value, which would otherwise replace the first without a word. */
function onlyOnce(flag: string): (value: string, previous: string | undefined) => string {
  const remedy = flag === '--check' ? 'join the commands with && in one --check' : 'keep one';
  return (value, previous) => {
    if (previous !== undefined) throw new TepuiError('USAGE', `${flag} is given twice: ${remedy}`);
    return value;
  };
}
