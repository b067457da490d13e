import { Level } from 'level';
import { EXIT_DAMAGED, isCorruption } from './level-errors.js';

/**
 * A standalone program that reads and compacts the whole database named by its first argument. Some damage fails an
 * assertion in LevelDB and aborts the process. So a master that suspects a database runs this program on it first (see
 * `level-marks.ts`).
 */
const [, , directory = ''] = process.argv;
const database = new Level<Uint8Array, Uint8Array>(directory, {
  keyEncoding: 'view',
  valueEncoding: 'view',
  createIfMissing: false,
});
const SLICE = 1000;

async function readAll(): Promise<void> {
  const iterator = database.iterator();
  try {
    while ((await iterator.nextv(SLICE)).length > 0);
  } finally {
    await iterator.close();
  }
}

try {
  await database.open();
  await readAll();
  const whole = database as typeof database & {
    compactRange(from: Uint8Array, to: Uint8Array): Promise<void>;
  };
  await whole.compactRange(new Uint8Array(0), Uint8Array.of(0xff));
} catch (error) {
  process.exitCode = isCorruption(error) ? EXIT_DAMAGED : 1;
} finally {
  // Closing waits for LevelDB's background compaction, which may also hit the damage.
  await database.close();
}
