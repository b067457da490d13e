import type { Command } from 'commander';
import {
  ACTIONS,
  ACTION_NAMES,
  RULE_KEYS,
  importMesosAcls,
  mixesImagesAndHost,
  targetKindsOf,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { authService } from '../../../protocol/wire/index.js';
import { usingOperator, withOperator } from '../commands/with-operator.js';
import { addClientFlags, type ClientFlags, type Context, type CommandRunner } from '../context.js';
import { addList } from '../nouns.js';
import { printable, table } from '../table.js';
import { asAction } from '../verb.js';

const { listPolicies, putPolicies, deletePolicy } = authService.methods;

interface ApplyFlags extends ClientFlags {
  readonly file: string;
}

export function addPolicies(program: Command, run: CommandRunner): void {
  const command = program.command('policies').description('List the policies, which say who may do what');
  addList(command, run, usingOperator(list));
  const show = command
    .command('show')
    .description('Print a policy in the form that `apply` reads')
    .argument('<name>', 'the policy');
  addClientFlags(show).action(asAction(run, showPolicy));
  const apply = command
    .command('apply')
    .description('Create or replace the policies of a YAML file, all or none')
    .requiredOption('-f, --file <file>', 'one policy in each YAML document');
  addClientFlags(apply).action(asAction(run, applyFile));
  const remove = command.command('remove').description('Delete a policy').argument('<name>', 'the policy');
  addClientFlags(remove).action(asAction(run, removePolicy));
  const actions = command
    .command('actions')
    .description('List the actions that a rule can allow')
    .option('--json', 'print JSON');
  actions.action(asAction(run, listActions));
  const translate = command
    .command('import-mesos')
    .description('Print the policies for a Mesos ACL file, to review and apply; it changes nothing')
    .argument('<file>', "the JSON file of Mesos's --acls")
    .option('--json', 'print JSON');
  translate.action(asAction(run, importAcls));
}

async function list(context: Context, operator: Operator): Promise<void> {
  const { index, built_in: builtIn, items } = await operator.invoke(listPolicies, {});
  const rows = [...builtIn, ...items].map((policy) => [
    policy.name,
    builtIn.includes(policy) ? 'built-in' : 'custom',
    [...policy.principals, ...policy.groups.map((group) => `group ${group}`)].join(', '),
    policy.description,
  ]);
  const columns = [
    { title: 'NAME' },
    { title: 'KIND' },
    { title: 'BOUND TO', optional: true },
    { title: 'DESCRIPTION' },
  ];
  context.print({ index, builtIn, items }, () => table(columns, rows));
}

async function showPolicy(context: Context, name: string): Promise<void> {
  const { built_in, items } = await withOperator(context, (operator) => operator.invoke(listPolicies, {}));
  const policy = [...built_in, ...items].find((one) => one.name === name);
  if (policy === undefined)
    throw new TepuiError('INVALID_ARGUMENT', `there is no policy "${name}"; \`tepui policies\` lists them`);
  const { policiesYaml } = await import('./files.js');
  context.print(policy, () => policiesYaml([policy]));
}

async function applyFile(context: Context<ApplyFlags>): Promise<void> {
  const policies = (await import('./files.js')).readPolicies(context.flags.file);
  const { index } = await withOperator(context, (operator) => operator.invoke(putPolicies, { policies }));
  for (const { name } of policies.filter(({ rules }) => mixesImagesAndHost(rules)))
    context.io.err(
      `warning: policy ${name} allows both rootInImages and commands on the host, which together can reach root's files. For a team that you do not trust, write \`users: ['-*']\` beside rootInImages\n`,
    );
  const names = policies.map(({ name }) => name);
  context.print({ index, names }, () => names.map((name) => `applied policy ${name}\n`).join(''));
}

async function removePolicy(context: Context, name: string): Promise<void> {
  const { index } = await withOperator(context, (operator) => operator.invoke(deletePolicy, { name }));
  context.print({ index, name }, () => `deleted policy ${printable(name)}\n`);
}

async function listActions(context: Context): Promise<void> {
  const items = ACTION_NAMES.map((action) => ({
    action,
    grant: ACTIONS[action].grant,
    restrictions: targetKindsOf(action).map((kind) => RULE_KEYS[kind]),
    description: ACTIONS[action].does,
  }));
  const columns = [
    { title: 'ACTION' },
    { title: 'GRANTED TO' },
    { title: 'RESTRICTIONS' },
    { title: 'DESCRIPTION' },
  ];
  const rows = items.map(({ action, grant, restrictions, description }) => [
    action,
    grant,
    restrictions.join(','),
    description,
  ]);
  context.print({ items }, () => table(columns, rows));
}

async function importAcls(context: Context, file: string): Promise<void> {
  const { policiesYaml, readMesosAcls } = await import('./files.js');
  const { policies, notes } = importMesosAcls(readMesosAcls(file));
  context.print(
    { items: policies, notes },
    () => notes.map((note) => `# ${note}\n`).join('') + policiesYaml(policies),
  );
}
