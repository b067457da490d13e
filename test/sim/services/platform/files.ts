// Stands in for `node:fs`: the files of all hosts, in memory. Every write is durable at once.
import path from 'node:path';

export type Tree = string | Directory;

interface Directory {
  [name: string]: Tree;
}

/** No real file can lie below it, so code that escapes the simulation fails. */
export const ROOT = '/dev/null';

let top: Directory = {};
let wallMs: () => number;
const createdMs = new WeakMap<Directory, number>();

export function eraseAll(clock: () => number): void {
  [top, wallMs] = [{}, clock];
}

export function find(file: string): Tree | undefined {
  let tree: Tree | undefined = top;
  for (const name of file.split('/')) tree = typeof tree === 'object' ? tree[name] : undefined;
  return tree;
}

export function get(file: string): Tree {
  const tree = find(file);
  if (tree === undefined) throw new Error(`ENOENT: no such file or directory, ${file}`);
  return tree;
}

export function mkdir(directory: string): Directory {
  const made = directory.split('/').reduce((parent, name) => (parent[name] ??= {}) as Directory, top);
  if (!createdMs.has(made)) createdMs.set(made, wallMs());
  return made;
}

export function put(file: string, tree: Tree): void {
  (get(path.dirname(file)) as Directory)[path.basename(file)] = tree;
}

export function rm(file: string): void {
  delete (find(path.dirname(file)) as Directory | undefined)?.[path.basename(file)];
}

export function copy(from: string, to: string): void {
  put(to, cloned(get(from)));
}

function cloned(tree: Tree): Tree {
  if (typeof tree === 'string') return tree;
  return Object.fromEntries(Object.entries(tree).map(([name, one]) => [name, cloned(one)]));
}

function rename(from: string, to: string): void {
  put(to, get(from));
  rm(from);
}

function describe(name: string, tree: Tree | undefined): object | undefined {
  if (tree === undefined) return undefined;
  const isFile = typeof tree === 'string';
  const mtimeMs = isFile ? 0 : (createdMs.get(tree) ?? 0);
  return { name, mtimeMs, uid: 0, mode: 0o755, isFile: () => isFile, isDirectory: () => !isFile };
}

const fs: object = {
  existsSync: (file: string) => find(file) !== undefined,
  lstatSync: (file: string) => describe(file, find(file)),
  statSync: (file: string) => describe(file, get(file)),
  statfsSync: () => ({ bavail: 2 ** 30, bsize: 4096 }),
  readdirSync: (directory: string, options?: { withFileTypes: true }) =>
    Object.entries(get(directory)).map(([name, tree]) => (options ? describe(name, tree) : name)),
  readFileSync: get,
  writeFileSync: put,
  mkdirSync: mkdir,
  renameSync: rename,
  rmSync: rm,
  promises: {
    rm: async (file: string) => rm(file),
    writeFile: async (file: string, text: string) => put(file, text),
    rename: async (from: string, to: string) => rename(from, to),
  },
};

export default fs;
