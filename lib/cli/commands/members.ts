import type { Command } from 'commander';
import type { MemberId } from '../../base/index.js';
import type { ChangeMembersReply, ChangeMembersRequest } from '../../client/index.js';
import { addClientFlags, addListingFlags, type ClientFlags, type Context, type Run } from '../context.js';
import { EXIT } from '../exit.js';
import { memberJson } from '../shapes.js';
import { unreachableError } from '../trouble.js';
import { addPolicy } from './members-policy.js';
import { membersTable } from './status.js';
import { withOperator } from './with-operator.js';

interface AddFlags extends ClientFlags {
  readonly replaces?: string;
}

export function addMembers(program: Command, run: Run): void {
  const command = program
    .command('members')
    .description('List the masters, or change which masters belong to the cluster');
  addListingFlags(command).action((flags: ClientFlags) => run(flags, listMembers));
  addVerbs(command, run);
  addPolicy(command, run);
  const verb = command
    .command('transfer')
    .description('Transfer leadership to another master')
    .argument('[member]', 'the new leader (default: the most up-to-date voter)');
  addClientFlags(verb).action((to: string | undefined) =>
    run(verb.optsWithGlobals(), (context) => transfer(context, to)),
  );
}

function addVerbs(command: Command, run: Run): void {
  const add = command
    .command('add')
    .description('Print a token that lets one new master join within an hour')
    .argument('[member]', 'the id of the new master (default: any id)')
    .option('--replaces <member>', 'the voter that the new master replaces once it has caught up');
  addClientFlags(add).action((id: string | undefined) =>
    run(add.optsWithGlobals<AddFlags>(), (context) => invite(context, id, context.flags.replaces)),
  );
  const replace = command
    .command('replace')
    .description('Replace a voter with a learner, or print a join token for its replacement')
    .argument('<member>', 'the voter to replace')
    .argument('[by]', 'the learner that replaces it (default: print a join token)');
  addClientFlags(replace).action((member: string, by: string | undefined) =>
    run(replace.optsWithGlobals(), (context) =>
      by === undefined
        ? invite(context, undefined, member)
        : change(context, { kind: 'replace', member: member as MemberId, by: by as MemberId }),
    ),
  );
  for (const [name, what] of SIMPLE) {
    const verb = command.command(name).description(what).argument('<member>', 'the id of the master');
    addClientFlags(verb).action((member: string) =>
      run(verb.optsWithGlobals(), (context) => change(context, { kind: name, value: member as MemberId })),
    );
  }
}

const SIMPLE = [
  ['remove', 'Remove a master from the cluster; a leader transfers leadership first'],
  ['promote', 'Make a voter of a learner that has caught up'],
  ['demote', 'Make a learner of a voter'],
] as const;

function listMembers(context: Context): Promise<number> {
  return withOperator(context, async (operator) => {
    const status = await operator.status(context.timeoutMs);
    if (status.members.length === 0) throw unreachableError(status);
    const list = { index: status.revision, items: status.members.map(memberJson) };
    context.print(list, () => membersTable(status));
    return EXIT.done;
  });
}

function transfer(context: Context, to: string | undefined): Promise<number> {
  return withOperator(context, async (operator) => {
    const { leader, term } = await operator.transferLeadership(to);
    context.print({ leader, term }, () => `${leader ?? 'nobody'} leads in term ${term}\n`);
    return EXIT.done;
  });
}

function change(context: Context, request: ChangeMembersRequest): Promise<number> {
  return withOperator(context, async (operator) => {
    const reply = await operator.changeMembers(request);
    const { index, voters, learners } = reply;
    context.print({ index, voters, learners }, () => `${whoIsIn(reply)}\n`);
    return EXIT.done;
  });
}

function invite(context: Context, id: string | undefined, replaces: string | undefined): Promise<number> {
  return withOperator(context, async (operator) => {
    const request = { id: (id ?? null) as MemberId | null, replaces: (replaces ?? null) as MemberId | null };
    const { index, token, tokenExpiresMs } = await operator.changeMembers({ kind: 'add', ...request });
    const { members } = await operator.status(context.timeoutMs);
    const contacts = members.flatMap(({ peer, role }) =>
      peer === null || role === 'unreachable' ? [] : [peer],
    );
    context.print({ index, token, expiresAtMs: tokenExpiresMs, members: contacts }, () => {
      const where = contacts[0] ?? 'HOST:5070';
      return (
        'This token lets one new master join within an hour:\n\n' +
        `  tepui master --join ${token} --id ${id ?? 'ID'} --data-dir DIR --masters ${where}\n\n` +
        'Add the --listen-… and --advertise-… flags that its host needs.\n' +
        (context.tls === null
          ? ''
          : 'It needs a certificate too. In a cluster of `tepui init`, use `tepui join-tokens create master` instead.\n')
      );
    });
    return EXIT.done;
  });
}

function whoIsIn({ voters, learners }: ChangeMembersReply): string {
  const voting = `${voters.join(', ')} ${voters.length === 1 ? 'votes' : 'vote'}`;
  if (learners.length === 0) return voting;
  return `${voting}; ${learners.join(', ')} ${learners.length === 1 ? 'learns' : 'learn'}`;
}
