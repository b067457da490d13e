import { Option, type Command } from 'commander';
import { TepuiError, formatMasterRelease } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { paint } from '../colours.js';
import {
  addClientFlags,
  wholeNumber,
  type ClientFlags,
  type Context,
  type CommandRunner,
} from '../context.js';
import { EXIT, exitCodeOf } from '../exit.js';
import { lifetimeFlag } from '../durations.js';
import { printable, table } from '../table.js';
import { unreachableError } from '../trouble.js';
import { findOldSupervisors, findSkippedReleases } from '../upgrade-path.js';
import { upgradePlan, type Expectations, type UpgradePlan } from '../upgrade-plan.js';
import { asAction } from '../verb.js';
import { usingOperator } from './with-operator.js';

const POLL_MS = 500;

interface Flags extends ClientFlags, Expectations {
  readonly wait?: number;
}

export function addUpgradeCheck(program: Command, run: CommandRunner): void {
  const command = program
    .command('upgrade-check')
    .description('Check that one master or agent can be restarted now; exits 1 if not')
    .option(
      '--to <version>',
      'the release to be installed; a skipped release or an unsafe rollback fails the check',
      version,
    )
    .option('--voters <n>', 'require at least this many voters', (text) => wholeNumber('--voters', text, 1))
    .option('--agent <name>', 'require this agent to be registered')
    .option('--wait <duration>', 'keep checking for this long, such as 5m, until the check passes', (text) =>
      lifetimeFlag('--wait', text),
    )
    .addOption(new Option('--dir <dir>', 'without effect; the scripts of 0.6.0 pass it').hideHelp());
  addClientFlags(command).action(asAction(run, usingOperator<Flags, []>(upgradeCheck)));
}

function version(text: string): string {
  if (/^\d+\.\d+\.\d+([-+][\w.+-]+)?$/.test(text)) return text;
  throw new TepuiError(
    'USAGE',
    `--to takes a version such as 1.2.3, not "${text}"; \`tepui --version\` of that release prints it`,
  );
}

async function upgradeCheck(context: Context<Flags>, operator: Operator): Promise<number> {
  const { clock, timers } = context.io.ports({ addresses: [] }).world;
  const deadlineMs = clock.monotonicMs() + (context.flags.wait ?? 0);
  for (;;) {
    const status = await operator.status(context.timeoutMs);
    const agents = status.leader === null ? null : await agentsOf(operator);
    const health = upgradePlan(status, agents, context.flags);
    const skipped = await findSkippedReleases(operator, status, agents ?? [], context.flags.to);
    // Waiting does not remove a skipped release.
    if (health.ready || skipped.blockers.length > 0 || clock.monotonicMs() >= deadlineMs) {
      if (status.members.length === 0) throw unreachableError(status);
      const supervisors = agents === null ? [] : [await findOldSupervisors(operator, context.flags.to)];
      const findings = [skipped, ...supervisors, health];
      const blockers = findings.flatMap((one) => one.blockers);
      const warnings = findings.flatMap((one) => one.warnings);
      const plan = { ...health, ready: health.ready && blockers.length === 0, blockers, warnings };
      context.print(plan, () => planText(plan));
      return plan.ready ? EXIT.done : EXIT.endedBadly;
    }
    await new Promise<void>((resolve) => timers.after(POLL_MS, resolve));
  }
}

/** The read is linearizable, so an answer also shows that the leader has a quorum. */
async function agentsOf(operator: Operator) {
  try {
    return (await operator.agents()).items;
  } catch (error) {
    if (error instanceof TepuiError && exitCodeOf(error) !== EXIT.refused) return null;
    throw error;
  }
}

function planText({ ready, masters, blockers, warnings }: UpgradePlan): string {
  const lines = [
    ...blockers.map((text) => `${paint('red', 'BLOCKED')}  ${printable(text)}`),
    ...warnings.map((text) => `${paint('yellow', 'WARNING')}  ${printable(text)}`),
    ready
      ? 'Ready. Upgrade one master at a time in this order, and run `tepui members transfer` before the leader.'
      : 'Not ready: restart nothing yet.',
  ];
  const columns = [{ title: 'MEMBER' }, { title: 'ROLE', state: true }, { title: 'RELEASE' }];
  const rows = masters.map(({ id, role, release, commandLevel }) => [
    id,
    role,
    formatMasterRelease(release, commandLevel) || '-',
  ]);
  return `${lines.join('\n')}\n\n${table(columns, rows)}`;
}
