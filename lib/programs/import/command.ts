import type { Command } from 'commander';
import { MEGABYTE, TepuiError } from '../../base/primitives/index.js';
import { EXIT, ProgressBar, count, type CliIo, type AddCommands } from '../../interfaces/cli/index.js';
import { aligned, print, runner, discardPartial, type JsonFlag, type Runner } from '../offline/index.js';
import { addDefinitionImports } from './definitions/command.js';
import { hex } from './files.js';
import { importZooKeeper, type ImportedJson } from './import-zookeeper.js';

interface ImportFlags extends JsonFlag {
  readonly out: string;
  readonly logDir?: string;
  readonly allowMissingLogs?: boolean;
}

export const addImportCommand: AddCommands = (program, _run, { io, finish }) =>
  addImport(program, io, runner(io, finish));

function addImport(program: Command, io: CliIo, run: Runner): void {
  const parent = program
    .command('import')
    .description('Convert the definitions or the data of another system');
  addDefinitionImports(parent, io, run);
  parent
    .command('zookeeper')
    .description(
      'Convert the snapshots and transaction logs of a stopped ZooKeeper server, 3.4 to 3.9, for `tepui snapshot restore`',
    )
    .argument('<datadir>', 'the dataDir of zoo.cfg; it is only read')
    .requiredOption('--out <file>', 'the snapshot file to write')
    .option('--log-dir <dir>', 'the dataLogDir of zoo.cfg (default: the dataDir)')
    .option('--allow-missing-logs', 'import even if transaction logs are missing, without their writes')
    .option('--json', 'print JSON')
    .action((dataDir: string, flags: ImportFlags) =>
      run(flags, async () => {
        const imported = await withProgress(dataDir, flags, io);
        print(flags, io, imported, () => importedText(imported));
        return EXIT.done;
      }),
    );
}

async function withProgress(dataDir: string, flags: ImportFlags, io: CliIo): Promise<ImportedJson> {
  const bar = new ProgressBar({ io, flags });
  const say = (text: string): void => {
    bar.clear();
    if (flags.json !== true) io.err(`${text}\n`);
  };
  const unwatch = io.onInterrupt(() => {
    discardPartial(flags.out);
    say('tepui: interrupted: nothing was written');
    process.exit(EXIT.interrupted);
  });
  try {
    return await importZooKeeper({
      dataDir,
      logDir: flags.logDir ?? dataDir,
      out: flags.out,
      allowMissingLogs: flags.allowMissingLogs === true,
      warn: (text) => say(`tepui: warning: ${text}`),
      step: (what, total) => {
        say(what);
        let done = 0;
        return (bytes) =>
          bar.update(
            Math.ceil((done += bytes) / MEGABYTE),
            total === null ? null : Math.ceil(total / MEGABYTE),
            'MB',
          );
      },
    });
  } catch (cause) {
    // The runner's advice, write access to the directory, does not hold here.
    if (cause instanceof Error && 'syscall' in cause)
      throw new TepuiError('STORAGE', cause.message, { cause });
    throw cause;
  } finally {
    bar.clear();
    unwatch();
  }
}

function importedText(imported: ImportedJson): string {
  const { file, snapshot, transactions, lastZxid, znodes, containers, ttlNodes, quotas } = imported;
  return aligned([
    [
      'read',
      `${snapshot ?? 'no snapshot'} and ${count(transactions)} transactions, up to zxid ${hex(lastZxid)}`,
    ],
    [
      'znodes',
      `${count(znodes)}; containers ${count(containers)}, TTL nodes ${count(ttlNodes)}, quotas ${count(quotas)}`,
    ],
    [
      'sessions',
      `${count(imported.sessionsEnded)} ended: their clients are told that they expired, and open new ones`,
    ],
    ['ephemerals', `${count(imported.ephemeralsDeleted)} deleted with their sessions`],
    ['memory', `the masters need a memoryBudgetMb above ${imported.memoryBudgetMb}`],
    ['written', `${file}; continue with \`tepui snapshot restore\``],
  ]);
}
