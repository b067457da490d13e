// `node .ci/code-hash.mjs PART`: a hash of the files that can change the result of a part of .ci/nightly, as they are on disk.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';

/** .ci/run checks the docs for every commit. */
const DOCS = /^docs\/|\.md$/;
/** No other file imports these, so they matter only to the parts that run them. */
const NODE_ONLY_TESTS = /^test\/(?:unit|sim|cluster)\/.*\.test\.ts$/;

const PARTS_THAT_CHECK_EVERYTHING = /^(?:build|ci|install|static|skips)$/;
const PARTS_WITH_NODE_ONLY_TESTS = /^(?:test|node|slow|operator-api|my-framework|sim-services)(?:-|$)/;

/**
 * @param {string} part
 * @param {string} file
 */
function affects(part, file) {
  if (PARTS_THAT_CHECK_EVERYTHING.test(part)) return true;
  return !DOCS.test(file) && (PARTS_WITH_NODE_ONLY_TESTS.test(part) || !NODE_ONLY_TESTS.test(file));
}

const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
  encoding: 'utf8',
  maxBuffer: Infinity,
});
const hash = createHash('sha256');
for (const file of listed.split('\0').filter(Boolean).sort()) {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (stats === undefined || stats.isDirectory() || !affects(process.argv[2] ?? '', file)) continue;
  const content = stats.isSymbolicLink() ? readlinkSync(file) : readFileSync(file);
  hash.update(`${file}\0${stats.mode & 0o100}\0${content.length}\0`).update(content);
}
console.log(hash.digest('hex').slice(0, 10));
