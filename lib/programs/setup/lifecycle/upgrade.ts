// `tepui upgrade-host`. The installer replaces this program's files, so nothing here is imported on demand.
import { TepuiError } from '../../../base/primitives/index.js';
import {
  EXIT,
  findSkippedReleases,
  masterTrouble,
  printable,
  type CliIo,
} from '../../../interfaces/cli/index.js';
import type { AgentSummary, Operator } from '../../../client/index.js';
import { livingPid } from '../../node/index.js';
import { controlUnit } from '../host/units.js';
import { connect, type HostContext } from './connection.js';
import { findInstaller, runShellCommand } from './installer.js';
import {
  describeProcesses,
  exclusively,
  findProcesses,
  hasUnit,
  notConfiguredError,
  type LifecycleFlags,
  type LocalProcess,
} from './local-host.js';
import { narrowTo } from './membership.js';
import { LifecycleLock, planStop } from './turn.js';
import { unlessCode } from './unless-code.js';

export interface UpgradeFlags extends LifecycleFlags {
  readonly run?: string;
}

const OTHERS_WAIT = 'Other hosts wait until `tepui upgrade-host` succeeds on this one';
const UNCHANGED = 'This host was not changed';
const NAMES_SHOWN = 10;

export async function upgradeHost(file: string | undefined, flags: UpgradeFlags, io: CliIo): Promise<number> {
  const { command, version } = findInstaller(file, flags.run);
  const processes = findProcesses(flags, io);
  if (processes[0] === undefined) throw notConfiguredError(flags, io);
  for (const one of processes)
    if (flags.run === undefined && !(await hasUnit(one)))
      throw new TepuiError(
        'USAGE',
        `no unit of the package runs ${one.configFile}: give --run with a command that installs the release and restarts the ${one.role}`,
      );
  await exclusively(processes[0], () =>
    connect(processes, flags, io, async (whole, operator) => {
      const context = await withoutFormerMembers(whole, operator);
      await refuseSkippedRelease(context, operator, version);
      const turn = new LifecycleLock(context);
      try {
        await upgradeInTurn(context, operator, turn, command);
      } finally {
        await turn.close();
      }
    }),
  );
  return EXIT.done;
}

/** A master or agent that was removed or replaced would never serve again, and the other hosts would wait for it. */
async function withoutFormerMembers(whole: HostContext, operator: Operator): Promise<HostContext> {
  const context = await narrowTo(['member'], whole, operator);
  const former = whole.processes.filter((one) => !context.processes.includes(one));
  const problem = `the cluster no longer has this host's ${describeProcesses(former)}`;
  if (context.processes.length === 0)
    throw new TepuiError(
      'HOST_BLOCKED',
      `${problem}: clean up with \`tepui leave\`, or install the release without this command`,
    );
  if (former.length > 0) context.note(`warning: ${problem}`);
  return context;
}

async function refuseSkippedRelease(
  context: HostContext,
  operator: Operator,
  to: string | undefined,
): Promise<void> {
  await context.waitUntilClear(async () => {
    const { items: agents } = await operator.agents();
    const status = await operator.status(context.timeoutMs);
    const { blockers, warnings } = await findSkippedReleases(operator, status, agents, to);
    if (blockers.length > 0)
      throw new TepuiError('HOST_BLOCKED', `${printable(blockers.join('. '))}. ${UNCHANGED}`);
    for (const warning of warnings) context.note(`warning: ${warning}`);
    return [];
  }, UNCHANGED);
}

async function upgradeInTurn(
  context: HostContext,
  operator: Operator,
  turn: LifecycleLock,
  command: string | undefined,
): Promise<void> {
  const { processes } = context;
  await turn.take(async () => (await planStop(context, operator)).blockers);
  await handOverLeadership(context, operator);
  const formerPids = new Map(processes.map((one) => [one, livingPid(one.config.dataDir)]));
  const isUntouched = (one: LocalProcess): boolean => livingPid(one.config.dataDir) === formerPids.get(one);
  const isRestarted = (one: LocalProcess): boolean =>
    !isUntouched(one) && livingPid(one.config.dataDir) !== null;

  if (command !== undefined && !(await runShellCommand(command))) {
    const isHarmless = !turn.isResumed && processes.every(isUntouched);
    if (isHarmless) await turn.release();
    throw new TepuiError(
      'HOST_BLOCKED',
      `\`${command}\` failed. ${isHarmless ? 'Nothing was restarted' : OTHERS_WAIT}`,
    );
  }
  for (const one of processes)
    if (!isRestarted(one) && (await hasUnit(one)))
      await controlUnit('restart', one.role).catch((cause: Error) => {
        throw new TepuiError('HOST_BLOCKED', `${cause.message}\n${OTHERS_WAIT}`, { cause });
      });
  await context.waitUntilClear(async () => {
    const pending = processes.filter((one) => !isRestarted(one));
    if (pending.length > 0) return [`${describeProcesses(pending)} must restart`];
    return [...(await masterAbsence(context, operator)), ...(await agentAbsence(context, operator))];
  }, OTHERS_WAIT);
  // Afterwards the next host is restarting, and cannot report its release.
  try {
    await report(context, operator);
  } finally {
    await turn.release();
  }
}

async function handOverLeadership(context: HostContext, operator: Operator): Promise<void> {
  await context.waitUntilClear(async () => {
    const { leader, masters, warnings } = await planStop(context, operator);
    if (context.idOf('master') === undefined) return [];
    if (leader === context.idOf('master') && masters.filter(({ voter }) => voter).length > 1)
      context.note(`leadership went to ${(await operator.transferLeadership()).leader ?? 'another master'}`);
    for (const warning of warnings) context.note(`warning: ${warning}`);
    return [];
  }, OTHERS_WAIT);
}

async function masterAbsence(context: HostContext, operator: Operator): Promise<string[]> {
  const id = context.idOf('master');
  if (id === undefined) return [];
  const { members } = await operator.status(context.timeoutMs);
  const own = members.find((one) => one.id === id);
  const committed = Math.max(0, ...members.map(({ commitIndex }) => commitIndex));
  return own !== undefined && masterTrouble(own, committed).length === 0
    ? []
    : [`master ${id} has not caught up`];
}

/** The list may still show the former process as registered, so the agent must answer too. */
async function agentAbsence(context: HostContext, operator: Operator): Promise<string[]> {
  const name = context.idOf('agent');
  if (name === undefined) return [];
  const own = findRegistered((await operator.agents()).items, name);
  const answer =
    own && (await operator.callAgent(own.id, { type: 'GET_VERSION' }).catch(unlessCode('AGENT_UNREACHABLE')));
  return answer ? [] : [`agent ${name} has not registered`];
}

function findRegistered(agents: readonly AgentSummary[], name: string | undefined): AgentSummary | undefined {
  return agents.find((one) => one.name === name && one.state === 'registered');
}

async function report(context: HostContext, operator: Operator): Promise<void> {
  const { members } = await operator.status(context.timeoutMs);
  const { items: agents } = await operator.agents();
  const own =
    members.find(({ id }) => id === context.idOf('master')) ?? findRegistered(agents, context.idOf('agent'));
  const release = own?.release ?? '';
  const remaining = {
    masters: members.filter((one) => one.release !== release).map(({ id }) => id),
    agents: agents.filter((one) => one.release !== release).map(({ name }) => name),
  };
  const commandLevel = Math.min(...members.map((one) => one.commandLevel));
  const listed = (names: readonly string[]): string =>
    names.slice(0, NAMES_SHOWN).join(', ') + (names.length > NAMES_SHOWN ? ', …' : '');
  const lines = [
    `This host serves again, with release ${release}.`,
    remaining.masters.length === 0
      ? `All masters run that release, and use its command level ${commandLevel}.`
      : `Masters with another release: ${listed(remaining.masters)}. Some new features wait until all masters are upgraded.`,
    remaining.agents.length === 0
      ? 'All agents run that release.'
      : `Agents with another release: ${listed(remaining.agents)}.`,
  ];
  context.print(
    { release, commandLevel, remaining },
    () => `${lines.map((line) => printable(line)).join('\n')}\n`,
  );
}
