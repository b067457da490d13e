// `tepui chaos run host-loss` continues here, in its namespaces.
import { processIo } from '../../lib/cli/index.js';
import type { ChaosFlags } from '../../lib/main/chaos-commands.js';
import { runner } from '../../lib/offline/runner.js';
import { runAndReport } from '../run-scenario.js';
import { runCases, type Selection } from './run.js';

const { cases, software, flags } = JSON.parse(process.argv[2]!) as Selection & { flags: ChaosFlags };
const io = processIo();
const repeat = `tepui chaos run host-loss${flags.only === undefined ? '' : ` --only ${cases.join()}`}`;
// Tasks must be able to read the image's files and enter their sandboxes.
process.umask(0o022);
process.stdin.once('end', () => process.kill(process.pid, 'SIGTERM'));
process.stdin.resume().unref();
await runner(io, (code) => (process.exitCode = code))(flags, () =>
  runAndReport(
    (surroundings) => runCases({ cases, software }, surroundings),
    { name: 'host-loss', repeat },
    flags,
    io,
  ),
);
