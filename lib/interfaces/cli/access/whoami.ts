import type { Command } from 'commander';
import { ACTIONS, isAction } from '../../../protocol/auth/index.js';
import { authService, type api } from '../../../protocol/wire/index.js';
import { withOperator } from '../commands/with-operator.js';
import { addClientFlags, type Context, type CommandRunner } from '../context.js';
import { printable } from '../table.js';
import { asAction } from '../verb.js';

const MODES: Readonly<Record<string, string>> = {
  off: 'This master has no `auth`, so every caller may do everything.\n',
  log: 'This master has `auth.mode: log`, so it serves what it would refuse.\n',
};

export function addWhoAmI(program: Command, run: CommandRunner): void {
  const command = program
    .command('whoami')
    .description('Show who the cluster takes you for, and what you may do');
  addClientFlags(command).action(asAction(run, whoAmI));
}

async function whoAmI(context: Context): Promise<void> {
  const reply = await withOperator(context, (operator) => operator.invoke(authService.methods.whoAmI, {}));
  const { token_id, expires_ms, answers: _, roles: _roles, readable_paths: _paths, ...rest } = reply;
  context.print({ ...rest, tokenId: token_id || null, expiresMs: expires_ms || null }, () => describe(reply));
}

function describe({
  mode,
  principal,
  kind,
  token_id,
  groups,
  expires_ms,
  policies,
  actions,
}: api.WhoAmIReply): string {
  const rows = [
    ['principal', principal || '(anonymous)'],
    ['credential', kind === 'anonymous' ? '' : `${kind} ${token_id}`.trim()],
    ['expires', expires_ms === 0 ? '' : new Date(expires_ms).toISOString()],
    ['groups', groups.join(', ')],
    ['policies', mode === 'off' ? '' : policies.join(', ') || '(none)'],
    ...(mode === 'enforce' ? verbsBySubject(actions) : []).map((line, i) => [i === 0 ? 'actions' : '', line]),
  ];
  const lines = rows
    .filter(([, value]) => value !== '')
    .map(([name, value]) => `${name!.padEnd(12)}${printable(value!)}\n`);
  return lines.join('') + (MODES[mode] ?? '');
}

/** Leaves out what every caller with a policy may do. */
function verbsBySubject(actions: readonly string[]): string[] {
  const own = actions.filter(
    (action) => !isAction(action) || ['read-only', 'operator', 'admin'].includes(ACTIONS[action].grant),
  );
  const parts = own.map((action) => action.split('.'));
  const subjects = [...new Set(parts.map(([subject]) => subject))];
  return subjects.map(
    (subject) => `${subject}: ${parts.flatMap(([one, verb]) => (one === subject ? verb : [])).join(', ')}`,
  );
}
