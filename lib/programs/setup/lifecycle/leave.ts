// `tepui leave`. Each step finds out whether it is done already, so the command can be repeated.
import { storedAgentId } from '../../../agent/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  Context,
  EXIT,
  askOnTerminal,
  confirmIfLastOldMaster,
  type CliIo,
} from '../../../interfaces/cli/index.js';
import type { AgentSummary, Operator } from '../../../client/index.js';
import { keysService } from '../../../protocol/wire/index.js';
import { eraseFiles, removeFirewallRules, retire } from './clean-up.js';
import { connect, type HostContext } from './connection.js';
import { evacuate, type EvacuationFlags } from './evacuate.js';
import {
  LEFT_SUFFIX,
  describeProcesses,
  exclusively,
  findProcesses,
  notConfiguredError,
  type LifecycleFlags,
  type LocalProcess,
} from './local-host.js';
import { holdsName, narrowTo } from './membership.js';
import { LifecycleLock, planStop } from './turn.js';

export interface LeaveFlags extends LifecycleFlags, EvacuationFlags {
  readonly deleteData?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
}

export async function leave(flags: LeaveFlags, io: CliIo): Promise<number> {
  const members = findProcesses(flags, io);
  const known = members.length > 0 ? members : findProcesses(flags, io, LEFT_SUFFIX);
  if (known[0] === undefined) throw notConfiguredError(flags, io);
  const foreign = known.find(({ config }) => config.tls?.managed !== true);
  if (foreign !== undefined)
    throw new TepuiError(
      'USAGE',
      `${foreign.configFile} is not from \`tepui init\` or \`tepui join\`: remove this host by hand, as in docs/operations/maintenance.md`,
    );
  const output = new Context(io, flags);
  if (members.length > 0 || flags.deleteData === true)
    await askOnTerminal(output, describeLeave(known, flags));
  return exclusively(known[0], async () => {
    if (members.length > 0 && flags.force !== true) {
      const code = await connect(members, flags, io, (context, operator) =>
        leaveInTurn(context, operator, flags),
      );
      if (code !== EXIT.done) return code;
    }
    // The master's configuration goes last, since a second run needs its credential.
    for (const one of members.toReversed()) await retire(one);
    const kept: string[] = [];
    for (const one of findProcesses(flags, io, LEFT_SUFFIX))
      kept.push(...(await eraseFiles(one, flags.deleteData === true)));
    await removeFirewallRules(known[0]!);
    const lines = [
      members.length > 0
        ? `This host no longer runs ${describeProcesses(members)}, and its keys are deleted.`
        : 'This host has already left its cluster.',
      kept.length > 0
        ? `Its data stays in ${kept.join(' and ')}; \`tepui leave --delete-data\` deletes it.`
        : 'Its data is deleted.',
      ...(flags.force === true && members.length > 0
        ? [
            'If the cluster still exists, and no replacement has taken over these names, run this on another host:',
            ...members.flatMap(removalCommands),
          ]
        : []),
    ];
    output.print({ changed: members.length > 0, kept }, () => `${lines.join('\n')}\n`);
    return EXIT.done;
  });
}

function describeLeave(processes: readonly LocalProcess[], { force, deleteData }: LeaveFlags): string {
  return [
    `This removes ${describeProcesses(processes)} from this host, and deletes the host's keys.\n`,
    force === true
      ? 'Its tasks are killed, and no volume is moved. Without the keys of a master, no secret can be read.\n'
      : '',
    deleteData === true
      ? `It also deletes all data in ${processes.map(({ config }) => config.dataDir).join(' and ')}.\n`
      : '',
  ].join('');
}

function removalCommands({ role, config: { id } }: LocalProcess): string[] {
  return (role === 'master' ? ['members'] : ['agents', 'certificates']).map(
    (noun) => `  tepui ${noun} remove ${id}`,
  );
}

async function leaveInTurn(context: HostContext, operator: Operator, flags: LeaveFlags): Promise<number> {
  const own = await narrowTo(['member', 'removed'], context, operator);
  for (const one of context.processes)
    if (!own.processes.includes(one))
      context.note(`the cluster has another ${describeProcesses([one])} than this host's, and keeps it`);
  // A lock in this host's name would be that of its replacement.
  if (own.processes.length === 0) return leaveCluster(context, operator, flags);
  const master = own.idOf('master');
  if (master !== undefined) await confirmIfLastOldMaster(new Context(context.io, flags), operator, master);
  const turn = new LifecycleLock(own);
  let code: number | undefined;
  try {
    await turn.take(async () => (master === undefined ? [] : (await planStop(own, operator)).blockers));
    try {
      code = await leaveCluster(context, operator, flags);
      return code;
    } finally {
      // The lock of a failed upgrade stays for as long as this host does.
      if (code === EXIT.done || !turn.isResumed) await turn.release();
    }
  } finally {
    await turn.close();
  }
}

async function leaveCluster(context: HostContext, operator: Operator, flags: LeaveFlags): Promise<number> {
  // Only an admin may ask this, so a token that could drain the agent but not revoke its certificate fails here.
  const { voters, learners } = await operator.changeMembers({ kind: 'show', value: true });
  const own = await narrowTo(['member'], context, operator);
  const member = [...voters, ...learners].find((id) => id === own.idOf('master'));
  if (member !== undefined && voters.every((id) => id === member))
    throw new TepuiError(
      'HOST_BLOCKED',
      `${member} is the last voting master, so the cluster would end. Add another master first. To end the cluster, save its keys with \`tepui keys export FILE\`, and run \`tepui leave --force\``,
    );
  const code = await removeAgent(context, operator, flags);
  if (code !== EXIT.done || member === undefined) return code;
  const { voters: remaining } = await operator.changeMembers({ kind: 'remove', value: member });
  if (remaining.length < 3)
    context.note(
      `warning: the cluster now stops if ${remaining.join(' or ')} fails; add masters until there are three`,
    );
  return EXIT.done;
}

async function removeAgent(context: HostContext, operator: Operator, flags: LeaveFlags): Promise<number> {
  const config = context.processes.find((one) => one.role === 'agent')?.config;
  if (config === undefined) return EXIT.done;
  const findOwn = async (): Promise<AgentSummary | undefined> => {
    const { items } = await operator.agents();
    const ownId = storedAgentId(config.dataDir);
    return items.find(({ id }) => id === ownId);
  };
  const own = await findOwn();
  const code = own === undefined ? EXIT.done : await evacuate(context, operator, own, flags);
  if (code !== EXIT.done) return code;
  // The certificate goes first, or the agent could register again under a new id.
  if (await holdsName(config, operator))
    await operator.invoke(keysService.methods.revokeAgent, { name: config.id });
  const remaining = await findOwn();
  if (remaining !== undefined) await operator.removeAgent(remaining.id);
  return EXIT.done;
}
