// `npm test -- [DIRECTORY|FILE…] [--tag TAG] [--without TAG] [--share K/N] [MOCHA FLAGS]`, or `npm test -- --list`.
import { spawnSync } from 'node:child_process';
import { PROGRAMS, testCommands } from './commands.js';
import { ownUserRecords } from './user-records.js';
import { SelectionError, readTestFiles } from './select.js';

function main(args: readonly string[]): number {
  const files = readTestFiles('test');
  if (args[0] === '--list') {
    for (const { name, tags } of files) console.log([name, ...tags].join('  '));
    console.log(`Programs: ${Object.keys(PROGRAMS).join(', ')}`);
    return 0;
  }
  let isInterrupted = false;
  let exitCode = 0;
  // Ignore Ctrl-C here. It reaches the running command too, which may still have to clean up.
  process.on('SIGINT', () => {});
  const wrapper = ownUserRecords();
  for (const command of testCommands(files, args)) {
    const [program, ...words] = [...wrapper, ...command];
    if (isInterrupted) break;
    const { status, signal, error } = spawnSync(program!, words, { stdio: 'inherit' });
    if (error !== undefined) console.error(`Cannot run ${program}: ${error.message}`);
    if (status !== 0) exitCode = status ?? 1;
    isInterrupted = signal === 'SIGINT' || status === 130;
  }
  return exitCode;
}

try {
  process.exitCode = main(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof SelectionError)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}
