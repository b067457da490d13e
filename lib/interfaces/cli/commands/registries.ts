import type { Command } from 'commander';
import {
  TepuiError,
  formatDuration,
  imageReferenceOf,
  registryAddressOf,
} from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { registriesService, type api } from '../../../protocol/wire/index.js';
import { checkLogin } from '../build/login-check.js';
import { checkRegistryName } from '../build/registry-name.js';
import { addClientFlags, read, type ClientFlags, type Context, type CommandRunner } from '../context.js';
import { EXIT } from '../exit.js';
import { addList, addShow } from '../nouns.js';
import { printable, table } from '../table.js';
import { withOperator } from './with-operator.js';

const { methods } = registriesService;

interface LoginFlags extends ClientFlags {
  readonly username?: string;
  readonly password?: string;
  readonly role?: readonly string[];
  readonly allRoles?: boolean;
  readonly registryCa?: string;
  readonly verify?: boolean;
}

export function addRegistries(program: Command, run: CommandRunner): void {
  const command = program
    .command('registries')
    .description(
      'List the image registries that agents log in to; `tepui install registry` starts one in the cluster',
    );
  addList(command, run, list);
  addShow(command, run, { thing: 'registry', list, by: [['<address>', 'its address', ['address']]] });
  const verb = (name: string, description: string, help: string, action: typeof add): Command => {
    const one = addClientFlags(command.command(name).description(description).argument('<address>', help));
    return one.action((address: string) =>
      run(one.optsWithGlobals<LoginFlags>(), (context) => action(context, address)),
    );
  };
  verb(
    'add',
    'Store a login with which all agents pull from a registry, or replace its password and roles',
    'such as docker.io, ghcr.io or registry.example.com:5000',
    add,
  )
    .requiredOption('--username <name>', 'the user at the registry')
    .requiredOption('--password <@file>', 'the file with the password or access token')
    .option(
      '--role <role,…>',
      'only for these roles and those below them; default: those that the login has, or all',
      (text: string, before: string[] | undefined) => [...(before ?? []), ...text.split(',')],
    )
    .option('--all-roles', 'open a limited login to all roles')
    .option('--registry-ca <file>', "the certificate of the registry's CA, if that is not a public one")
    .option('--no-verify', 'store the login without trying it from this host');
  verb(
    'use',
    'Name in your context the registry that `tepui apply --build` pushes to',
    'one of the list, or any other, such as ghcr.io/acme',
    use,
  );
  verb(
    'assign',
    "Give a repository of the cluster's registry, with all its images, to a role",
    'the registry with the repository, such as 10.0.0.7:31000/shop/web',
    assign,
  ).requiredOption('--role <role>', 'the role that may run and replace its images', (text: string) => [text]);
  verb(
    'remove',
    "End the agents' trust in a registry, and forget its passwords",
    'its address',
    remove,
  ).option('--username <name>', "remove only this user's login");
}

function describeRoles(roles: readonly string[]): string {
  return roles.length === 0 ? 'all roles' : `the role${roles.length > 1 ? 's' : ''} ${roles.join(', ')}`;
}

function describeExpiry(expiresMs: number): string {
  const leftMs = expiresMs - Date.now();
  return leftMs > 0 ? `in ${formatDuration(leftMs)}` : `${formatDuration(-leftMs)} ago`;
}

function expiryWarning(expiresMs: number): string {
  const verb = expiresMs > Date.now() ? 'expires' : 'expired';
  return `this password is a token that ${verb} ${describeExpiry(expiresMs)}. Repeat this command with a new token in time, or store a password that lasts, or give root on each agent's host a credential helper, which agents use once the token has expired`;
}

function list(context: Context): Promise<number> {
  return withOperator(context, async (operator) => {
    const { registries, pull_logins: logins } = await operator.invoke(methods.listRegistries, {});
    // The last login of an address is its newest.
    const latest = new Map([...logins, ...registries].map((one) => [one.address, one]));
    const items = [...new Set([...registries, ...latest.values()])].map((one) => ({
      address: one.address,
      manager: 'manager' in one ? one.manager : '',
      updatedMs: one.updated_ms,
      updatedBy: one.updated_by,
      caStored:
        'manager' in one ? null : logins.some(({ address, ca }) => address === one.address && ca !== ''),
      logins: logins
        .filter(({ address }) => address === one.address)
        .map(({ username, roles, expires_ms }) => ({
          username,
          roles,
          ...(expires_ms > 0 && { expiresMs: expires_ms }),
        })),
    }));
    const rows = [
      ...registries.map((one) => [one.address, one.manager, one.updated_by, '', '(all)', '']),
      ...logins.map((one) => [
        one.address,
        '',
        one.updated_by,
        one.username,
        one.roles.join() || '(all)',
        one.expires_ms > 0 ? describeExpiry(one.expires_ms) : '',
      ]),
    ];
    context.print({ items }, () =>
      items.length === 0
        ? 'the cluster has no registry; `tepui install registry` provides one, and `tepui registries add` logs in to another\n'
        : table(
            ['ADDRESS', 'MANAGER', 'TRUSTED BY', 'USER', 'ROLES', 'EXPIRES'].map((title) => ({ title })),
            rows,
          ),
    );
    return EXIT.done;
  });
}

function loginRequest(address: string, flags: LoginFlags): api.AddPullLoginRequest {
  const { username = '', password: file = '', role = [], registryCa } = flags;
  if (flags.allRoles === true && role.length > 0)
    throw new TepuiError('USAGE', 'give either --role or --all-roles');
  if (!file.startsWith('@'))
    throw new TepuiError(
      'USAGE',
      '--password: write @FILE, since other users of this host can see arguments',
    );
  const password = read('--password', file.slice(1)).replace(/[\r\n]+$/, '');
  if (password === '') throw new TepuiError('USAGE', '--password: the file is empty');
  const ca = registryCa === undefined ? '' : read('--registry-ca', registryCa);
  return { address, username, password, roles: [...role], ca };
}

/** Throws USAGE for a refusal. Resolves with a warning if this host cannot try it: the agents may still reach the registry. */
async function verifyLogin(request: api.AddPullLoginRequest): Promise<string | null> {
  const address = registryAddressOf(request.address);
  // The masters explain a bad address.
  if (address === null) return null;
  const check = await checkLogin({ ...request, address });
  if (check.result === 'refused')
    throw new TepuiError(
      'USAGE',
      `${address} refuses the login of ${request.username}, so nothing was changed; correct the user name or the password, or add --no-verify`,
    );
  return check.result === 'untested'
    ? `cannot test the login at ${address} from this host (${check.reason}); a wrong password will show at the first pull`
    : null;
}

async function add(context: Context<LoginFlags>, written: string): Promise<number> {
  const { flags } = context;
  const given = loginRequest(written, flags);
  return withOperator(context, async (operator) => {
    const { pull_logins: logins } = await operator.invoke(methods.listRegistries, {});
    const stored = logins.filter((one) => one.address === registryAddressOf(written));
    // A new password must not open the login to other roles.
    const keepsRoles = flags.role === undefined && flags.allRoles !== true;
    const kept = keepsRoles ? stored.find((one) => one.username === given.username) : undefined;
    const request = { ...given, roles: (kept ?? given).roles, ca: given.ca || (stored.at(-1)?.ca ?? '') };
    const warning = flags.verify === false ? null : await verifyLogin(request);
    const { login, replaced } = await operator.invoke(methods.addPullLogin, request);
    const { address, username, roles, expires_ms: expiresMs } = login!;
    if (warning !== null) context.io.err(`tepui: warning: ${printable(warning)}\n`);
    if (expiresMs > 0) context.io.err(`tepui: warning: ${expiryWarning(expiresMs)}\n`);
    for (const old of replaced.filter(
      (one) => one.username !== username || one.roles.join() !== roles.join(),
    ))
      context.io.err(
        `tepui: warning: until now, the login of ${old.username} was for ${describeRoles(old.roles)}\n`,
      );
    context.print(
      { address, username, roles },
      () => `agents pull from ${address} as ${username} for ${describeRoles(roles)}\n`,
    );
    return EXIT.done;
  });
}

async function use(context: Context, registry: string): Promise<number> {
  checkRegistryName(registry);
  const name = context.saveRegistry(registry);
  if (name === null)
    throw new TepuiError(
      'USAGE',
      'this cluster has no saved context; make one with `tepui context add`, or give `tepui apply` --registry',
    );
  context.print({ name, registry }, () => `context ${name} names the registry ${registry}\n`);
  return EXIT.done;
}

async function assign(context: Context<LoginFlags>, name: string): Promise<number> {
  const [role = ''] = context.flags.role ?? [];
  const { registry: address, path: repository } = imageReferenceOf(name) ?? {};
  if (address === undefined || name !== `${address}/${repository}`)
    throw new TepuiError(
      'USAGE',
      'name the registry and the repository without a tag, such as 10.0.0.7:31000/shop/web',
    );
  return withOperator(context, async (operator) => {
    await operator.invoke(methods.assignRepository, { address, repository: repository!, role });
    context.print({ address, repository, role }, () => `${repository} belongs to the role ${role}\n`);
    return EXIT.done;
  });
}

/** The names of the services and jobs that have an image of the registry, as far as the caller may read them. */
async function findUsers({ services, jobs }: Operator, address: string | null): Promise<string[]> {
  const { containersOf } = await import('../../../workloads/spec/index.js');
  const all = (await services.list({ details: true })).items;
  const specs = [
    ...all,
    ...(await Promise.all((await jobs.list()).items.map(({ name }) => jobs.get(name)))),
  ].flatMap(({ spec }) => spec ?? []);
  const isFromThere = (image: string | undefined): boolean =>
    image !== undefined && registryAddressOf(imageReferenceOf(image)?.registry ?? 'docker.io') === address;
  return specs
    .filter((spec) => containersOf(spec).some(({ image }) => isFromThere(image)))
    .map(({ name }) => name);
}

async function remove(context: Context<LoginFlags>, address: string): Promise<number> {
  const { username } = context.flags;
  if (username === '')
    throw new TepuiError('USAGE', '--username is empty; leave it out to remove all logins');
  return withOperator(context, async (operator) => {
    const { pull_logins: logins } = await operator.invoke(methods.listRegistries, {});
    if (username !== undefined || logins.some((one) => one.address === registryAddressOf(address))) {
      await operator.invoke(methods.removePullLogins, { address, username: username ?? '' });
      const users = await findUsers(operator, registryAddressOf(address)).catch(() => []);
      if (users.length > 0)
        context.io.err(
          `tepui: warning: without a login, private images cannot start again, even from an agent's cache. These use ${address}: ${users.join(', ')}\n`,
        );
      const user = username === undefined ? '' : ` as ${username}`;
      context.print(
        { address },
        () => `agents no longer log in to ${address}${user}; running tasks continue\n`,
      );
    } else {
      await operator.invoke(methods.removeRegistry, { address });
      context.print({ address }, () => `agents no longer trust the registry ${address}\n`);
    }
    return EXIT.done;
  });
}
