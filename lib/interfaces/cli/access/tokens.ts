import type { Command } from 'commander';
import { newToken, tokenIdOf } from '../../../protocol/auth/index.js';
import { TepuiError, UNITS, parseQuantity, formatAge } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { authService, type api } from '../../../protocol/wire/index.js';
import { usingOperator, withOperator } from '../commands/with-operator.js';
import { addClientFlags, type ClientFlags, type Context, type CommandRunner } from '../context.js';
import { EXIT } from '../exit.js';
import { addList, addShow } from '../nouns.js';
import { printable, table, type Column } from '../table.js';
import { asAction } from '../verb.js';

const { createToken, listTokens, revokeToken } = authService.methods;

interface CreateFlags extends ClientFlags {
  readonly policy?: readonly string[];
  readonly ttl: string;
  readonly description?: string;
}

interface RevokeFlags extends ClientFlags {
  readonly principal?: string;
}

export function addTokens(program: Command, run: CommandRunner): void {
  const command = program.command('tokens').description('List the tokens of people and programs');
  addList(command, run, usingOperator(list));
  addShow(command, run, {
    thing: 'token',
    list: usingOperator(list),
    by: [['<id>', 'the id of the token', ['id']]],
  });
  const create = command
    .command('create')
    .description('Create a token and print it; it cannot be shown again')
    .argument('<principal>', 'who it is for; a framework subscribes with this name')
    .option(
      '--policy <name>',
      'a policy of the token; may be repeated',
      (text: string, names: string[] | undefined) => [...(names ?? []), ...text.split(',')],
    )
    .option('--ttl <duration|never>', 'when it expires, such as 8h', '90d')
    .option('--description <text>', 'what it is used for');
  addClientFlags(create).action(asAction(run, createOne));
  const revoke = command
    .command('remove')
    .description('Revoke a token on all masters, and end its open streams')
    .argument('[id]', 'the id of the token, or the token itself')
    .option(
      '--principal <name>',
      'revoke all tokens of this principal and of its tasks, and list what it leaves behind',
    );
  addClientFlags(revoke).action(asAction(run, revokeSome));
  const bootstrap = command
    .command('bootstrap')
    .description('Make an admin token and its line for the configuration; it needs no cluster')
    .option('--json', 'print JSON');
  bootstrap.action(asAction(run, makeBootstrap));
}

const COLUMNS: readonly Column[] = [
  { title: 'ID' },
  { title: 'PRINCIPAL' },
  { title: 'POLICIES' },
  { title: 'STATE' },
  { title: 'EXPIRES' },
  { title: 'DESCRIPTION', optional: true },
];

const LEFTOVER_COLUMNS: readonly Column[] = [
  { title: 'KIND' },
  { title: 'NAME' },
  { title: 'TOKEN' },
  { title: 'TO REMOVE IT' },
];

async function list(context: Context, operator: Operator): Promise<void> {
  const { index, items } = await operator.invoke(listTokens, {});
  const nowMs = nowOf(context);
  const shown = items.map((info) => tokenJson(info, nowMs));
  const rows = shown.map(({ id, principal, policies, state, expiresMs, description }) => {
    const expires =
      state !== 'valid' ? '-' : expiresMs === null ? 'never' : `in ${formatAge(expiresMs - nowMs)}`;
    return [id, principal, policies.join(',') || '-', state, expires, description];
  });
  context.print({ index, items: shown }, () => table(COLUMNS, rows));
}

async function createOne(context: Context<CreateFlags>, principal: string): Promise<number> {
  const { policy: policies = [], description, ttl } = context.flags;
  const request = { principal, policies, description, ttl_ms: ttlMsOf(ttl) };
  const { index, token, info } = await withOperator(context, (operator) =>
    operator.invoke(createToken, request),
  );
  const shown = tokenJson(info!, nowOf(context));
  context.print({ index, token, ...shown }, () => `${token}\n`);
  if (context.json) return EXIT.done;
  const expires =
    shown.expiresMs === null ? 'never expires' : `expires at ${new Date(shown.expiresMs).toISOString()}`;
  context.io.err(
    `tepui: token ${shown.id} of ${printable(principal)} ${expires}. It cannot be shown again.\n`,
  );
  if (policies.length === 0)
    context.io.err('tepui: without --policy, it has only the policies that name its principal.\n');
  return EXIT.done;
}

async function revokeSome(context: Context<RevokeFlags>, given: string | undefined): Promise<void> {
  const { principal } = context.flags;
  if ((given === undefined) === (principal === undefined))
    throw new TepuiError('USAGE', 'give either the id of a token or --principal');
  const request = { id: given && (tokenIdOf(given) ?? given), principal };
  const { index, items, leftovers } = await withOperator(context, (operator) =>
    operator.invoke(revokeToken, request),
  );
  const lines = items.map((info) => `revoked token ${info.id} of ${printable(info.principal)}\n`);
  const left = leftovers.map(({ has_valid_token: hasValidToken = null, ...rest }) => ({
    ...rest,
    hasValidToken,
  }));
  context.print(
    { index, items: items.map((info) => tokenJson(info, nowOf(context))), leftovers: left },
    () => lines.join('') + describeLeftovers(principal ?? items[0]!.principal, leftovers),
  );
}

function describeLeftovers(principal: string, leftovers: api.RevokeTokenReply['leftovers']): string {
  if (leftovers.length === 0) return '';
  const rows = leftovers.map(({ kind, name, remedy, has_valid_token: isValid }) => [
    kind,
    name,
    isValid === undefined ? '-' : isValid ? 'valid' : 'revoked',
    remedy,
  ]);
  const has = (isValid: boolean): boolean => leftovers.some((one) => one.has_valid_token === isValid);
  return [
    `\n${printable(principal)} still has:\n`,
    table(LEFTOVER_COLUMNS, rows),
    has(false) ? 'To give a service or job a valid token, apply it again.\n' : '',
    has(true)
      ? 'To revoke a valid token too, run `tepui tokens remove --principal` for its principal.\n'
      : '',
  ].join('');
}

async function makeBootstrap(context: Context): Promise<void> {
  const { token, digest } = newToken();
  context.print(
    { token, bootstrapToken: digest },
    () =>
      `# Keep this admin token; it cannot be shown again:\n#   ${token}\n# Add its hash to the configuration of each master:\nauth:\n  bootstrapToken: ${digest}\n`,
  );
}

function tokenJson(info: api.TokenInfo, nowMs: number) {
  const { id, principal, policies, description, created_ms, created_by, expires_ms, revoked_ms } = info;
  const state = revoked_ms !== 0 ? 'revoked' : expires_ms !== 0 && expires_ms <= nowMs ? 'expired' : 'valid';
  const times = { createdMs: created_ms, expiresMs: expires_ms || null, revokedMs: revoked_ms || null };
  return { id, principal, policies, state, description, createdBy: created_by, ...times };
}

/** 0: never. A bare number is refused, because nobody could guess its unit. */
function ttlMsOf(text: string): number {
  if (text === 'never') return 0;
  const ms = /[a-z]$/i.test(text) ? parseQuantity(text, UNITS.milliseconds) : undefined;
  if (ms !== undefined && ms >= 1) return Math.min(Math.round(ms), Number.MAX_SAFE_INTEGER);
  throw new TepuiError('USAGE', `--ttl must be a duration such as 30m, 8h or 90d, or never; not "${text}"`);
}

function nowOf(context: Context): number {
  return context.io.ports(context.connection).world.clock.wallMs();
}
