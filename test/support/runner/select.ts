// Chooses test files by directory, name and tag. A file lists its tags in its first line, as in `// Tags: slow, ci`.
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';

/**
 * `slow`: too slow for a plain `npm test`. `ci`: a suite of .ci/run has the file. `serial`: .ci/run runs no other test
 * beside the file. `release`: the release check runs tests of the file.
 */
const TAGS = ['slow', 'ci', 'serial', 'release'];

/** The directories whose tests need nothing but Node. */
export const NODE_ONLY: readonly string[] = ['unit', 'sim', 'cluster'];

export interface TestFile {
  /** The path below test/, without `.test.ts`. */
  readonly name: string;
  readonly tags: readonly string[];
}

export interface Selection {
  /** The directories or files to run. The end of a path is enough. */
  readonly names: readonly string[];
  readonly tag?: string | undefined;
  readonly without?: string | undefined;
  /** With `K/N`, only every Nth file is run, from the Kth on. */
  readonly share?: string | undefined;
}

/** A fault of the command line or of a file's tags. */
export class SelectionError extends Error {}

function knownTag(tag: string, where: string): string {
  if (TAGS.includes(tag)) return tag;
  throw new SelectionError(`${where}: there is no tag '${tag}'. The tags are ${TAGS.join(', ')}.`);
}

export function readTestFiles(directory: string): TestFile[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .sort()
    .map((file) => {
      const listed = /^\/\/ Tags: (.*)/.exec(readFileSync(path.join(directory, file), 'utf8'))?.[1];
      const tags = listed?.split(',').map((tag) => knownTag(tag.trim(), file)) ?? [];
      return { name: file.slice(0, -'.test.ts'.length), tags };
    });
}

export function isAtOrBelow(name: string, directory: string): boolean {
  return `${name}/`.startsWith(`${directory}/`);
}

/**
 * Returns the directory or file whose path ends in `given`. Of several, the one nearest to test/ wins, and then a
 * directory.
 */
function resolveName(files: readonly TestFile[], given: string): string {
  const wanted = given.replace(/^(?:dist\/)?test\//, '').replace(/(?:\.test\.[jt]s|\/)$/, '');
  const ranks = new Map<string, number>();
  for (const { name } of files) {
    const end = `/${name}/`.indexOf(`/${wanted}/`);
    if (end < 0) continue;
    const found = name.slice(0, end + wanted.length);
    ranks.set(found, 2 * found.split('/').length + Number(found === name));
  }
  const best = Math.min(...ranks.values());
  const [first, ...others] = [...ranks].filter(([, rank]) => rank === best).map(([found]) => found);
  if (first === undefined)
    throw new SelectionError(
      `No folder or test file is named '${given}'. \`npm test -- --list\` lists them.`,
    );
  if (others.length > 0)
    throw new SelectionError(`'${given}' can mean ${[first, ...others].join(' or ')}. Name one of them.`);
  return first;
}

function shareOf<T>(all: readonly T[], share: string): T[] {
  const [, k = 0, n = 0] = /^(\d+)\/(\d+)$/.exec(share)?.map(Number) ?? [];
  if (k < 1 || k > n)
    throw new SelectionError(`--share is '${share}'; write it like 2/3, for the second of three shares`);
  return all.filter((_, i) => i % n === k - 1);
}

/**
 * Returns the selected files. Without names, it selects the tests that need only Node; without a tag too, only the
 * quick ones.
 */
export function selectFiles(files: readonly TestFile[], selection: Selection): TestFile[] {
  const { names, tag, share = '1/1' } = selection;
  const without = selection.without ?? (names.length === 0 && tag === undefined ? 'slow' : undefined);
  for (const one of [tag, without]) if (one !== undefined) knownTag(one, 'npm test');
  const roots = names.length === 0 ? NODE_ONLY : names.map((name) => resolveName(files, name));
  const chosen = files.filter(
    ({ name, tags }) =>
      roots.some((root) => isAtOrBelow(name, root)) &&
      (tag === undefined || tags.includes(tag)) &&
      (without === undefined || !tags.includes(without)),
  );
  if (chosen.length === 0) throw new SelectionError(`No test file of ${roots.join(', ')} has these tags.`);
  return shareOf(chosen, share);
}
