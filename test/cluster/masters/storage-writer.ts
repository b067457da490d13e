/**
 * A process that appends entries of 2,000 bytes, one by one, to the log in the directory named on its command line. It
 * prints the index of each entry that was reported durable, and exits with code 6 at the first storage error.
 */
import {
  SeededRandom,
  TepuiError,
  type ClusterId,
  type Logger,
  type MemberId,
} from '../../../lib/base/primitives/index.js';
import { DirectorySource, openDataDirectory } from '../../../lib/consensus/storage/index.js';

const nothing = (): void => undefined;
const quiet: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing, child: () => quiet };

try {
  const directory = await openDataDirectory({
    source: new DirectorySource(process.argv[2]!),
    memberId: 'm1' as MemberId,
    random: new SeededRandom(1),
    logger: quiet,
    onFailure: nothing,
  });
  const voters = [directory.identity.nodeId];
  const configuration = {
    voters,
    outgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    leaseMs: 0,
  };
  const log = directory.log ?? (await directory.form('c1' as ClusterId, configuration));
  for (;;) {
    const index = log.lastIndex() + 1;
    const data = new Uint8Array(2000).fill(index);
    await log.append(
      {
        truncateFrom: null,
        snapshot: null,
        entries: [{ term: 1, index, kind: 'normal', data }],
        hardState: index === 1 ? { term: 1, vote: null } : null,
        configuration: null,
      },
      new Map(),
      null,
    );
    process.stdout.write(`${index}\n`);
  }
} catch (error) {
  process.stderr.write(`${error instanceof TepuiError ? error.code : ''} ${String(error)}\n`);
  process.exitCode = error instanceof TepuiError && error.code === 'STORAGE' ? 6 : 1;
}
