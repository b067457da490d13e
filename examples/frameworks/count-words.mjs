// Counts the words of many files with a graph of tasks: one task for each file, and then a tree of merges.
// The files travel through the masters, so the agents need no shared disk. A later run counts only what has changed.
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Scheduler, connectionFromEnv } from 'tepui';

const USAGE = 'Usage: count-words.mjs [--pause SECONDS] OUTPUT FILE...';
const FILES_PER_MERGE = 10;
const COUNT = '{ for (i = 1; i <= NF; i++) n[$i]++ }';
const MERGE = '{ n[$2] += $1 }';
const TASK = `sleep "$PAUSE" &&
awk "$PROGRAM"' END { for (word in n) print n[word], word }' in/* > unsorted &&
sort -k1,1nr -k2 unsorted > counts`;

async function countWords(output, files, pause) {
  const scheduler = await Scheduler.start({
    ...connectionFromEnv(),
    name: 'count-words',
    lostAfterMs: 10_000,
  });

  /** Runs an awk program once its input files exist, and resolves with the reference of its counts. */
  async function run(program, references, seconds = '0') {
    const inputs = Object.fromEntries((await Promise.all(references)).map((one, i) => [`in/${i}`, one]));
    const env = { PROGRAM: program, PAUSE: seconds, LC_ALL: 'C' };
    const task = { command: TASK, env, inputs, outputs: ['counts'], cpus: 1, memMb: 128, retries: 3 };
    return (await scheduler.run(task)).outputs.counts;
  }

  let parts = files.map((file) => run(COUNT, [scheduler.upload(file)], pause));
  while (parts.length > 1) parts = groupsOf(parts).map((group) => run(MERGE, group));
  await scheduler.download(await parts[0], `${output}/total`);
  await scheduler.finish();
  console.log(`The most frequent words of ${files.length} files are:`);
  console.log(readFileSync(`${output}/total`, 'utf8').split('\n', 3).join('\n'));
}

function groupsOf(items) {
  const length = Math.ceil(items.length / FILES_PER_MERGE);
  return Array.from({ length }, (_, i) => items.slice(i * FILES_PER_MERGE, (i + 1) * FILES_PER_MERGE));
}

try {
  const options = { pause: { type: 'string', default: '0' } };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const [output, ...files] = positionals;
  if (files.length === 0 || !/^\d+(\.\d+)?$/.test(values.pause)) throw new Error(USAGE);
  await countWords(output, files, values.pause);
} catch (error) {
  console.error(error.code === undefined ? error.message : `${error.code}: ${error.message}`);
  // The other tasks go on, and the masters keep their results.
  process.exit(1);
}
