import path from 'node:path';
import type { Command } from 'commander';
import { TepuiError, type MemberId } from '../../base/primitives/index.js';
import { addClientFlags, EXIT, count, type CliIo } from '../../interfaces/cli/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { MAX_RESTORED_COUNTER } from '../../consensus/state/index.js';
import { aligned, generationText } from './describe.js';
import { restore, type RestoreTarget, type OfflineRestoreJson } from './restore.js';
import { restoreRunning, type OnlineRestoreFlags } from './online-restore-command.js';
import { revocationsText } from './revocations.js';
import { print, type Runner } from './runner.js';

interface RestoreFlags extends OnlineRestoreFlags {
  readonly online?: boolean;
  readonly dir?: string;
  readonly id?: string;
  readonly members?: string;
  readonly newCluster?: boolean;
  readonly replace?: boolean;
  readonly aboveRevision?: string;
}

export function addRestore(snapshot: Command, io: CliIo, run: Runner): void {
  const command = snapshot
    .command('restore')
    .description('Restore a snapshot file into new data directories, or with --online into a running cluster')
    .argument('<file>', 'the snapshot file')
    .option('--dir <dir>', 'with --id, the data directory; with --members, the directory to create <id>/ in')
    .option('--id <id>', "restore this one master; the snapshot's other masters rejoin as learners")
    .option('--members <id,…>', 'restore these masters, each into a data directory to copy to its host')
    .option('--new-cluster', "give the copy a new cluster id, so that the original's agents do not join it")
    .option('--replace', 'move existing data in the directory aside instead of refusing')
    .option(
      '--above-revision <n>',
      'continue above this revision (zxid); needed only if a clock was wrong at this or an earlier restore',
    )
    .option(
      '--force-cluster',
      'accept a snapshot of another cluster; with --replace, also replace unreadable data',
    )
    .option(
      '--restore-policies',
      'also undo the changes to policies and to the ACLs of znodes since the snapshot, which may grant more again',
    )
    .option('--restore-secrets', 'also undo the changes to secrets since the snapshot')
    .option(
      '--online',
      'replace the state of a running cluster; tasks launched after the snapshot are killed',
    )
    .option('--yes', 'with --online: do not ask for confirmation');
  addClientFlags(command).action((file: string, flags: RestoreFlags) =>
    run(flags, async () => {
      if (flags.online === true) return restoreRunning(file, onlineOnly(flags), io);
      const restored = await restore(file, {
        targets: targetsOf(flags),
        newCluster: flags.newCluster === true,
        replace: flags.replace === true,
        force: flags.forceCluster === true,
        aboveRevision: revisionIn(flags.aboveRevision ?? '0'),
        restorePolicies: flags.restorePolicies,
        restoreSecrets: flags.restoreSecrets,
        wallMs: SYSTEM.clock.wallMs(),
        random: SYSTEM.random,
      });
      print(flags, io, restored, () => restoredText(restored));
      return EXIT.done;
    }),
  );
}

/** The flags that create data directories and those for a running cluster exclude each other. */
function onlineOnly(flags: RestoreFlags): OnlineRestoreFlags {
  const { dir, id, members, newCluster, replace, aboveRevision } = flags;
  const directories = [dir, id, members, newCluster, replace, aboveRevision].some(
    (flag) => flag !== undefined,
  );
  if (directories)
    throw new TepuiError(
      'USAGE',
      '--online changes no data directory: of the restore flags, it takes only --force-cluster, --restore-policies, --restore-secrets and --yes',
    );
  return flags;
}

/** ZooKeeper's clients print zxids in hexadecimal. */
function revisionIn(text: string): number {
  const revision = /^(?:\d+|0x[\da-f]+)$/i.test(text) ? Number(text) : NaN;
  if (revision < MAX_RESTORED_COUNTER) return revision;
  throw new TepuiError(
    'USAGE',
    `--above-revision must be a number below 2^52, such as 4711 or 0x1267, not "${text}"`,
  );
}

const ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

function targetsOf({ dir, id, members }: RestoreFlags): RestoreTarget[] {
  if (dir === undefined) throw new TepuiError('USAGE', 'give --dir, or --online for a running cluster');
  if ((id === undefined) === (members === undefined)) {
    throw new TepuiError('USAGE', 'give either --id or --members');
  }
  const ids = id !== undefined ? [id] : members!.split(',').map((one) => one.trim());
  const wrong = ids.find((one) => !ID.test(one));
  if (wrong !== undefined)
    throw new TepuiError(
      'USAGE',
      `"${wrong}" is not a valid master id: use letters, digits, ".", "_" or "-"`,
    );
  if (new Set(ids).size < ids.length)
    throw new TepuiError('USAGE', `--members lists a master twice: ${members}`);
  return ids.map((one) => {
    return { memberId: one as MemberId, directory: id === undefined ? path.join(dir, one) : dir };
  });
}

function restoredText(restored: OfflineRestoreJson): string {
  const { clusterId, generation, index, revision, members, learners, setAside } = restored;
  const lines: [string, string][] = [
    ['cluster', `${clusterId}, ${generationText(generation)}`],
    ['state at', `entry ${count(index)}, revision ${count(revision)}`],
    ...members.map(({ node, folder: directory }): [string, string] => ['voter', `${node} in ${directory}`]),
    ...learners.map((node): [string, string] => ['learner', `${node}, rejoins when it starts`]),
    ...setAside.map((directory): [string, string] => ['set aside', directory]),
  ];
  return aligned(lines) + revocationsText(restored.revocations);
}
