import { closeSync, openSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { MEGABYTE, TepuiError } from '../../base/primitives/index.js';
import {
  Context,
  EXIT,
  ProgressBar,
  addClientFlags,
  consistencyOf,
  count,
  printable,
  withOperator,
  type AddCommands,
  type CliIo,
  type ListFlags,
} from '../../interfaces/cli/index.js';
import { aligned, print, receiveSnapshot, runner } from '../offline/index.js';
import { writeDataDir, type ZkExportJson } from './export-zookeeper.js';
import { createDirectory } from './new-directory.js';

interface ExportFlags extends ListFlags {
  readonly out: string;
}

/** The schemes for which ZooKeeper needs no setting. */
const PLAIN_SCHEMES = ['world', 'digest', 'ip'];

export const addExportCommand: AddCommands = (program, _run, { io, finish }) => {
  const run = runner(io, finish);
  const verb = program
    .command('export')
    .description('Write the data of the cluster in the format of another system')
    .command('zookeeper')
    .description(
      'Write the znodes as a dataDir from which ZooKeeper starts; needs the right to save a snapshot',
    )
    .argument('[file]', 'a file of `tepui snapshot save` (default: the running cluster)')
    .requiredOption('--out <dir>', 'the directory to create; it appears only once it is complete')
    .option('--local', "export one master's own state: works without a leader, may be stale");
  addClientFlags(verb).action((file: string | undefined, flags: ExportFlags) =>
    run(flags, async () => {
      if (file !== undefined && flags.local === true)
        throw new TepuiError(
          'USAGE',
          '--local reads a running master: leave out either the flag or the file',
        );
      if (file !== undefined && statSync(file, { throwIfNoEntry: false })?.isDirectory() === true)
        throw new TepuiError(
          'USAGE',
          `${file} is a directory: give a file of \`tepui snapshot save\`, or none`,
        );
      const exported = await exportZooKeeper(file, flags, io);
      print(flags, io, exported, () => exportedText(exported));
      return EXIT.done;
    }),
  );
};

async function exportZooKeeper(
  file: string | undefined,
  flags: ExportFlags,
  io: CliIo,
): Promise<ZkExportJson> {
  const bar = new ProgressBar({ io, flags });
  const summary = await createDirectory(flags.out, async (draft) => {
    const unwatch = io.onInterrupt(() => {
      bar.clear();
      rmSync(draft, { recursive: true, force: true });
      io.err('tepui: interrupted: nothing was written\n');
      process.exit(EXIT.interrupted);
    });
    const download = path.join(draft, 'state.snapshot');
    let done = 0;
    try {
      if (file === undefined) await downloadSnapshot(download, flags, io, bar);
      return await writeDataDir(file ?? download, draft, (bytes) =>
        bar.update(Math.floor((done += bytes) / MEGABYTE), null, 'MB written'),
      );
    } finally {
      // The cluster's snapshot has more than znodes, such as the sessions' passwords.
      rmSync(download, { force: true });
      bar.clear();
      unwatch();
    }
  });
  return { directory: flags.out, ...summary };
}

async function downloadSnapshot(
  target: string,
  flags: ExportFlags,
  io: CliIo,
  bar: ProgressBar,
): Promise<void> {
  const file = openSync(target, 'wx', 0o600);
  try {
    await withOperator(new Context(io, flags), (operator) =>
      receiveSnapshot(operator, file, flags.out, consistencyOf(flags).consistency, (bytes) =>
        bar.update(Math.floor(bytes / MEGABYTE), null, 'MB received'),
      ),
    );
  } finally {
    closeSync(file);
  }
}

function exportedText(exported: ZkExportJson): string {
  const { directory, revision, zxid, znodes, containers, ttlNodes, quotas, leftOut, jvmFlags } = exported;
  const schemes = exported.aclSchemes.filter((scheme) => !PLAIN_SCHEMES.includes(scheme));
  const logins =
    schemes.length === 0 ? '' : `; set up logins for ${schemes.map((one) => printable(one)).join(', ')}`;
  const clients = jvmFlags.some((flag) => flag.includes('jute'))
    ? '; Java clients need jute.maxbuffer too'
    : '';
  return aligned([
    ['read', `the tree at zxid 0x${revision.toString(16)}; ZooKeeper starts at 0x${zxid.toString(16)}`],
    [
      'znodes',
      `${count(znodes)}; containers ${count(containers)}, TTL nodes ${count(ttlNodes)}, quotas ${count(quotas)}`,
    ],
    [
      'sessions',
      `${count(exported.sessionsEnded)} left out: their clients are told that they expired, and open new ones`,
    ],
    ['ephemerals', `${count(exported.ephemeralsDeleted)} left out with their sessions`],
    [
      'left out',
      ['the list of masters in /zookeeper/config', ...leftOut.map((one) => printable(one))].join(', '),
    ],
    ['access', `only ACLs protect the znodes, since ZooKeeper has no policies or tokens${logins}`],
    ['JVM flags', jvmFlags.length === 0 ? 'none needed' : `${jvmFlags.join(' ')} on every server${clients}`],
    [
      'written',
      `${directory}; copy its version-2 into an empty dataDir on every server, and empty the dataLogDir`,
    ],
  ]);
}
