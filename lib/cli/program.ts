import { createRequire } from 'node:module';
import { Command, CommanderError } from 'commander';
import { addPolicies } from './access/policies.js';
import { addTokens } from './access/tokens.js';
import { addWhoAmI } from './access/whoami.js';
import { addAgents } from './commands/agents.js';
import { addAudit } from './commands/audit.js';
import { addApply } from './commands/apply.js';
import { addCatalog } from './commands/catalog.js';
import { addCertificates } from './commands/certificates.js';
import { COMPLETION_COMMANDS, addCompletion } from './commands/completion.js';
import { addContext } from './commands/context.js';
import { addDebug } from './commands/debug.js';
import { addDoctor } from './commands/doctor.js';
import { addDriver } from './commands/driver.js';
import { addEvents } from './commands/events.js';
import { addExec } from './commands/exec.js';
import { addExplain } from './commands/explain.js';
import { addFrameworks } from './commands/frameworks.js';
import { addJobs } from './commands/jobs.js';
import { addJoinTokens } from './commands/join-tokens.js';
import { addLb } from './commands/lb.js';
import { addLogLevel } from './commands/log-level.js';
import { addLogs } from './commands/logs.js';
import { addMembers } from './commands/members.js';
import { addQuota } from './commands/quota.js';
import { addReservations } from './commands/reservations.js';
import { addRoles } from './commands/roles.js';
import { addRollout } from './commands/rollout.js';
import { addRun } from './commands/run.js';
import { addSample } from './commands/sample.js';
import { addSecrets } from './commands/secrets.js';
import { addServices } from './commands/services.js';
import { addStatus } from './commands/status.js';
import { addTasks } from './commands/tasks.js';
import { addTimeline } from './commands/timeline.js';
import { addTop } from './commands/top.js';
import { addUpgradeCheck } from './commands/upgrade-check.js';
import { addVolumes } from './commands/volumes.js';
import { addWeights } from './commands/weights.js';
import { addZk } from './commands/zk.js';
import { CLIENT_VARIABLES, Context, type Run } from './context.js';
import { EXIT, describeError, errorJson, exitCodeOf } from './exit.js';
import type { CliIo } from './io.js';
import { nagiosFailure } from './nagios.js';
import { watchListing } from './watch.js';

/** Commands that another room brings along. */
export interface CommandModule {
  /** TEPUI_* variables that its commands read. */
  readonly variables: readonly string[];
  /** `finish` takes the exit code; errors that an action throws are printed and turned into one. */
  add(program: Command, io: CliIo, finish: (exitCode: number) => void): void;
}

/** Reads the room that has them, when a command line may need them. */
export type ModuleLoader = () => Promise<CommandModule>;

interface Program {
  readonly command: Command;
  readonly exitCode: () => number;
}

export function buildProgram(io: CliIo, modules: readonly CommandModule[]): Program {
  let exitCode: number = EXIT.done;
  const finish = (code: number): void => {
    exitCode = code;
  };
  const run: Run = async (flags, action, failed) => {
    const describe = (error: unknown): string =>
      `${(flags.json === true ? errorJson : describeError)(error)}\n`;
    const once = async (to: CliIo): Promise<number> => action(new Context(to, flags));
    try {
      finish(await (flags.repeatListing === true ? watchListing(io, flags, once, describe) : once(io)));
    } catch (error) {
      if (failed !== undefined) return finish(failed(io, error));
      io.err(describe(error));
      finish(exitCodeOf(error));
    }
  };
  const command = new Command('tepui')
    .description('Tepui, a highly available cluster manager for Mesos frameworks and ZooKeeper clients')
    .version(release(), '--version', 'print the version')
    .helpOption('-h, --help', 'show this help')
    .configureOutput({
      writeOut: (text) => io.out(text),
      writeErr: (text) => io.err(text),
      outputError: (text, write) => write(text.replace(/^error: /, 'tepui: ')),
    })
    // A verb's flags are its own: those that only its noun knows are errors behind it.
    .enablePositionalOptions()
    .exitOverride();
  for (const module of modules) module.add(command, io, finish);
  for (const add of [
    addStatus,
    addMembers,
    addAgents,
    addFrameworks,
    addTasks,
    addJobs,
    addApply,
    addServices,
    addRollout,
    addCatalog,
    addRun,
    addLogs,
    addExec,
    addTop,
    addLb,
    addRoles,
    addQuota,
    addWeights,
    addReservations,
    addVolumes,
    addExplain,
    addEvents,
    addTimeline,
    addDoctor,
    addUpgradeCheck,
    addDebug,
    addLogLevel,
    addSecrets,
    addAudit,
    addWhoAmI,
    addTokens,
    addPolicies,
    addJoinTokens,
    addCertificates,
    addContext,
    addSample,
    addZk,
    addDriver,
  ]) {
    add(command, run);
  }
  addCompletion(command, io);
  inheritSettings(command);
  return { command, exitCode: () => exitCode };
}

/** Parses and runs a command line (without the program's own name); resolves with the exit code. */
export async function main(
  argv: readonly string[],
  io: CliIo,
  loaders: readonly ModuleLoader[] = [],
): Promise<number> {
  const modules = await loadFor(argv[0], io, loaders);
  for (const name of unknownVariables(io, modules))
    io.err(`tepui: warning: unknown variable ${name} is ignored; check its spelling\n`);
  const { command, exitCode } = buildProgram(io, modules);
  try {
    await command.parseAsync(argv, { from: 'user' });
    return exitCode();
  } catch (error) {
    // Commander has printed its own: usage errors, but also help and version, which are no errors.
    if (error instanceof CommanderError && error.exitCode !== 0 && argv.includes('--nagios'))
      return nagiosFailure(io, error);
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
    io.err(`${describeError(error)}\n`);
    return exitCodeOf(error);
  }
}

/**
 * Loads one room after the other until the command is known: those of clients need no master, whose code takes longer to
 * read than most of them to run. Help and mistyped commands need them all.
 */
async function loadFor(
  name: string | undefined,
  io: CliIo,
  loaders: readonly ModuleLoader[],
): Promise<CommandModule[]> {
  const modules: CommandModule[] = [];
  for (const load of loaders) {
    const { command } = buildProgram(io, modules);
    const found = command.commands.some((one) => one.name() === name && !COMPLETION_COMMANDS.includes(name));
    if (found && unknownVariables(io, modules).length === 0) break;
    modules.push(await load());
  }
  return modules;
}

/** Commander copies settings to subcommands only as they are made; the modules' own must get them too. */
function inheritSettings(command: Command): void {
  command.showHelpAfterError('(--help lists commands and flags)').allowExcessArguments(false);
  for (const sub of command.commands) {
    sub.copyInheritedSettings(command);
    inheritSettings(sub);
  }
}

/** Set for tasks by the agent, and for processes of `dev`: present where a command runs inside one. */
const SURROUNDINGS = [
  'TEPUI_AGENT_ID',
  'TEPUI_FRAMEWORK_ID',
  'TEPUI_TASK_ID',
  'TEPUI_RUN_ID',
  'TEPUI_JOB',
  'TEPUI_JOB_RUN',
  'TEPUI_JOB_DUE',
  'TEPUI_JOB_INDEX',
  'TEPUI_JOB_COUNT',
  'TEPUI_JOB_ATTEMPT',
  'TEPUI_LIFELINE_FD',
];

function unknownVariables(io: CliIo, modules: readonly CommandModule[]): string[] {
  const known = new Set<string>([...CLIENT_VARIABLES, ...SURROUNDINGS]);
  for (const { variables } of modules) for (const name of variables) known.add(name);
  return Object.keys(io.env)
    .filter((name) => name.startsWith('TEPUI_') && !known.has(name))
    .sort();
}

function release(): string {
  const manifest = createRequire(import.meta.url)('../../../package.json') as { readonly version: string };
  return manifest.version;
}
