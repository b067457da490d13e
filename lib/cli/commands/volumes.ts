import type { Command } from 'commander';
import { UNITS } from '../../base/index.js';
import type { Operator, Volume } from '../../client/index.js';
import {
  type ClientFlags,
  addListingFlags,
  addClientFlags,
  positive,
  type Context,
  type Run,
} from '../context.js';
import { EXIT } from '../exit.js';
import { agentId, agentNames } from '../names.js';
import { addList, addShow } from '../nouns.js';
import { count, table, type Column } from '../table.js';
import { YES_HELP, confirmLoss, volumesWithData, type ConfirmFlags } from '../volumes/confirm.js';
import { addVolumeDataVerbs } from './volume-data.js';
import { withOperator } from './with-operator.js';

interface VolumeFlags extends ConfirmFlags {
  readonly role: string;
  readonly size: string;
  readonly path?: string;
  readonly shared?: boolean;
  readonly disk?: string;
}

/** Checks the flags, and returns the change. */
type Verb = (
  id: string,
  flags: VolumeFlags,
  context: Context<VolumeFlags>,
) => (operator: Operator, agent: string) => Promise<void>;

const WHICH_ROLE = 'its role, if several roles have a volume with this id';

export function addVolumes(program: Command, run: Run): void {
  const command = program.command('volumes').description('List the persistent volumes');
  addList(command, run, list);
  addShow(command, run, {
    thing: 'volume',
    list: list,
    by: [
      ['<agent>', 'its id or name', ['agentId', 'agentName']],
      ['<volume>', "the volume's id", ['id']],
    ],
    addFlags: (one) => addListingFlags(one).option('--role <role>', WHICH_ROLE),
  });
  const verb = (name: string, description: string): Command =>
    command
      .command(name)
      .description(description)
      .argument('<agent>', 'its id, name or host name')
      .argument('<volume>', "the volume's id");
  const act = (sub: Command, done: string, prepare: Verb): Command =>
    addClientFlags(sub).action((agent: string, id: string) =>
      run(sub.optsWithGlobals<VolumeFlags>(), (context) => {
        const change = prepare(id, context.flags, context);
        return withOperator(context, async (operator) => {
          const found = await agentId(operator, agent);
          await change(operator, found);
          context.print({ agentId: found, id }, () => `volume ${id} on agent ${agent} is ${done}\n`);
          return EXIT.done;
        });
      }),
    );
  const create = verb('create', 'Create a volume in disk space that is reserved for its role')
    .requiredOption('--role <role>', 'the role that is offered the volume')
    .requiredOption('--size <size>', 'its size, such as 10G; a number is megabytes')
    .option('--path <path>', "where it appears in a task's sandbox (default: its id)")
    .option('--shared', 'let several tasks use it at once')
    .option('--disk <root>', "the disk that it is made on (default: the agent's data directory)");
  act(create, 'created', (id, { role, size, path, shared, disk }) => {
    const spec = { id, role, sizeMb: positive('--size', size, UNITS.megabytes), path, shared, disk };
    return (operator, agent) => operator.volumes.create(agent, spec);
  });
  const resize = verb('resize', 'Grow or shrink a volume that no task uses')
    .requiredOption('--size <size>', 'its new size, such as 10G; a number is megabytes')
    .option('--role <role>', WHICH_ROLE);
  act(resize, 'resized', (id, { role, size }) => {
    const sizeMb = positive('--size', size, UNITS.megabytes);
    return (operator, agent) => operator.volumes.resize(agent, { id, role }, sizeMb);
  });
  const destroy = verb(
    'remove',
    'Delete a volume that no task uses, with its data; its disk space stays reserved',
  )
    .alias('destroy')
    .option('--role <role>', WHICH_ROLE)
    .option('--yes', YES_HELP);
  act(destroy, 'destroyed', (id, { role }, context) => async (operator, agent) => {
    const found = await volumesWithData(operator, { agentId: agent, id });
    // The masters refuse a volume that is in use, or is being moved.
    const volumes = found.filter(
      (one) => (role ?? one.role) === one.role && !one.inUse && !['source', 'target'].includes(one.move),
    );
    await confirmLoss(context, {
      action: 'This deletes',
      volumes,
      advice: '`tepui volumes export` saves it.',
    });
    await operator.volumes.destroy(agent, { id, role });
  });
  addVolumeDataVerbs(command, run);
}

const COLUMNS: readonly Column[] = [
  { title: 'VOLUME' },
  { title: 'AGENT' },
  { title: 'ROLE' },
  { title: 'SIZE', right: true },
  { title: 'PATH' },
  { title: 'STATE' },
  { title: 'DISK', optional: true },
];

function list(context: Context<ClientFlags & { readonly role?: string }>): Promise<number> {
  return withOperator(context, async (operator) => {
    // An older master has no such list, and no moves.
    const stored = operator.volumeData.list().catch(() => []);
    const [volumes, names] = await Promise.all([operator.volumes.list(), agentNames(operator)]);
    const known = new Map((await stored).map((one) => [`${one.agentId} ${one.role} ${one.id}`, one]));
    const items = volumes
      .filter(({ role }) => role === (context.flags.role ?? role))
      .map((one) => {
        const { move = '', inUse = false } = known.get(`${one.agentId} ${one.role} ${one.id}`) ?? {};
        return {
          ...one,
          // A task borrows a shared volume, and has none of its resources.
          inUse: one.inUse || inUse,
          agentName: names.get(one.agentId) ?? one.agentId,
          ...(move !== '' && { move }),
        };
      });
    context.print({ items }, () => table(COLUMNS, items.map(volumeRow)));
    return EXIT.done;
  });
}

const MOVE_STATES: Readonly<Record<string, string>> = {
  source: 'moving out',
  target: 'moving in',
  abandoned: 'left by a move',
  kept: 'left by a move',
};

function volumeRow(volume: Volume & { readonly agentName: string; readonly move?: string }): string[] {
  const { id, agentName, role, sizeMb, path, shared, inUse, disk, unreachable, move = '' } = volume;
  const use = unreachable ? 'unreachable' : (MOVE_STATES[move] ?? (inUse ? 'in use' : 'free'));
  const state = use + (shared ? ', shared' : '');
  return [id, agentName, role, `${count(sizeMb)} MB`, path, state, disk ?? ''];
}
