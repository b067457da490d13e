// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import * as confined from '../../../../lib/agent/common/confined/index.js';
import { whileSwapping } from '../../../support/agent/link-swapper.js';
import { MARKER_TEXT, markedDirectory } from '../../../support/agent/markers.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const ROUNDS = 1000;
const SWAPS = 5000;
const NAMES = Array.from({ length: 20 }, (_, i) => `f${i}`);
/** A deletion meets each directory only once, so it needs more of them. */
const SPARE = Array.from({ length: 10 }, (_, i) => `d${i}`);
const OWNER =
  process.getuid!() === 0 ? { uid: 1, gid: 1 } : { uid: process.getuid!(), gid: process.getgid!() };

describe('while a task swaps the entries of its tree for links, nothing outside changes or is read by', () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let tree: string;
  let outside: string;
  let describeOutside: () => string[];

  beforeEach(() => {
    temporary = tempDirectory();
    [tree, outside] = [path.join(temporary.path, 'tree'), path.join(temporary.path, 'outside')];
    describeOutside = markedDirectory(outside, [...NAMES, 'only-outside']);
    fs.symlinkSync('f0', path.join(outside, 'link'));
    fs.writeFileSync(path.join(outside, 'large'), Buffer.alloc(1 << 20, 1));
    fill();
  });
  afterEach(() => temporary.remove());

  /** Beside the tree, so that no swap misleads the test itself. */
  function fill(): void {
    const draft = `${tree}.new`;
    for (const name of ['dir', ...SPARE]) fs.mkdirSync(`${draft}/${name}`, { recursive: true });
    for (const name of ['file', ...NAMES.map((one) => `dir/${one}`)])
      fs.writeFileSync(`${draft}/${name}`, 'own');
    fs.renameSync(draft, tree);
  }

  const read = (relative: string): confined.OpenFile | null =>
    confined.openConfined({ directory: tree, volumes: [] }, relative);

  function readNoMarker(): void {
    for (const file of [read('dir/f0'), read('file')]) {
      if (file === null) continue;
      const text = confined.readAt(file, 0, 100).toString();
      fs.closeSync(file.fd);
      assert.notEqual(text, MARKER_TEXT);
    }
  }

  /** The compiler asks for a race for each new operation. Mounts need root: see test/hosts/root/confined.test.ts. No task can enter a TreeWriter's tree. */
  type Raced = Exclude<
    keyof typeof confined,
    | 'encloseFiles'
    | 'enterOwnMountNamespace'
    | 'mountFrom'
    | 'mountInto'
    | 'mountOverName'
    | 'mountWithoutLinks'
    | 'mayRead'
    | 'readAt'
    | 'TreeWriter'
  >;
  const races: Record<Raced, (round: number) => unknown> = {
    addEntry: (round) => {
      const entry = (['directory', 'file', { linkTo: 'x' }] as const)[round % 3]!;
      confined.addEntry(tree, 'file', entry);
      confined.addEntry(tree, `dir/new${round % 50}/entry`, entry);
    },
    makeDirectories: (round) => confined.makeDirectories(tree, `dir/new${round % 50}/deeper`, OWNER),
    createFile: () => {
      const fd = confined.createFile(tree, 'file', OWNER);
      fs.writeSync(fd, 'output');
      fs.closeSync(fd);
    },
    continueFile: () => {
      const fd = confined.continueFile(tree, 'file');
      fs.writeSync(fd, 'output');
      fs.closeSync(fd);
    },
    rewriteFile: (round) => {
      const options = { owner: OWNER, mode: 0o644, inPlace: round % 2 === 0 };
      for (const name of ['file', 'dir/f0'])
        confined.rewriteFile(tree, name, Buffer.from(`${round}`), options);
    },
    removeFile: () => confined.removeFile(tree, 'dir/only-outside'),
    removeLink: () => confined.removeLink(tree, 'dir/link'),
    renameEntry: () => {
      fs.writeFileSync(`${tree}/next`, 'output');
      confined.renameEntry(tree, 'next', 'file');
    },
    statEntry: () => assert.equal(confined.statEntry(tree, 'dir/only-outside'), undefined),
    openConfined: readNoMarker,
    openOwnEntry: () => {
      for (const entry of ['dir/f0', 'file', 'dir'].map((name) => confined.openOwnEntry(tree, name))) {
        if (typeof entry === 'string') continue;
        if (entry.type === 'file') assert.equal(fs.readFileSync(entry.fd, 'utf8'), 'own');
        else assert.ok(!fs.existsSync(`${entry.path}/only-outside`));
        entry.close();
      }
    },
    entriesOf: async () => {
      const directory = read('dir');
      if (directory === null) return;
      for await (const { name } of confined.entriesOf(directory)) assert.notEqual(name, 'only-outside');
      fs.closeSync(directory.fd);
    },
    measureTrees: async () => {
      const sizes = await confined.measureTrees([tree, outside], new AbortController().signal);
      // `du` may give up on the tree that changes, but the next one is measured.
      assert.ok((sizes.get(tree) ?? 0) < 1 << 20, `${sizes.get(tree)} bytes`);
      assert.ok(sizes.get(outside)! > 1 << 20);
    },
    TreeReader: async () => {
      for await (const entry of new confined.TreeReader(tree).entries()) {
        assert.doesNotMatch(entry.path, /only-outside/);
        if (entry.type === 'file')
          for await (const part of entry.data) assert.notEqual(part.toString(), MARKER_TEXT);
      }
    },
    TreeMirror: () => {
      if (process.platform !== 'linux') return;
      const pool = fs.mkdtempSync(`${tree}.pool`);
      new confined.TreeMirror(tree, pool, { beforeWrite: () => {}, wallMs: () => 0 }).pass();
      for (const name of fs.readdirSync(pool))
        assert.equal(fs.readFileSync(`${pool}/${name}`, 'utf8'), 'own');
      fs.rmSync(pool, { recursive: true });
    },
    removeTree: async () => {
      await confined.removeTree(tree).catch((error: Error) => assert.match(error.message, /keeps writing/));
      if (!fs.existsSync(tree)) fill();
    },
    removeEntries: () => confined.removeEntries(tree, (name) => name === 'file'),
    moveEntries: () => {
      const from = `${tree}.copy`;
      fs.mkdirSync(`${from}/dir`, { recursive: true });
      for (const name of ['file', 'dir/f0']) fs.writeFileSync(`${from}/${name}`, 'image');
      confined.moveEntries(from, tree);
    },
    claimDirectory: () => confined.claimDirectory(path.dirname(tree), path.basename(tree), 0o755),
    measureChanges: () =>
      process.platform === 'linux' && confined.measureChanges([tree], 0, new AbortController().signal),
    moveRoot: () => confined.moveRoot(tree, tree),
    makeRoot: () => confined.makeRoot(tree, OWNER),
    makeRootInThread: () => confined.makeRootInThread(tree, OWNER),
    openToAllInThread: () => confined.openToAllInThread(tree),
    admitOnlyInThread: () => confined.admitOnlyInThread(tree, [2]),
    giveRoot: () => confined.giveRoot(tree, OWNER),
    openToAll: () => confined.openToAll(tree),
    closeToOthers: () => confined.closeToOthers(tree),
    admit: () => confined.admit(tree, [2]),
    admitOnly: () => confined.admitOnly(tree, [2]),
    dismiss: () => confined.dismiss(tree, 2),
    mayEnter: () => confined.mayEnter(tree, 2, []),
    giveFiles: () => confined.giveFiles(tree, process.getuid!(), OWNER),
  };
  const rounds: Partial<Record<string, number>> = {
    measureTrees: 20,
    measureChanges: 20,
    giveFiles: 20,
    entriesOf: 200,
    TreeReader: 50,
    TreeMirror: 50,
    removeTree: 30,
    removeEntries: 30,
  };

  for (const [name, operation] of Object.entries(races)) {
    it(name, async () => {
      const before = describeOutside();
      const pairs = [
        [`${tree}/dir`, outside],
        [`${tree}/file`, `${outside}/f0`, name === 'createFile' || name === 'rewriteFile'],
        ...(name === 'removeTree' || name === 'removeEntries'
          ? SPARE.map((one) => [`${tree}/${one}`, outside] as const)
          : []),
      ] as const;
      await whileSwapping(pairs, async (swaps) => {
        for (let round = 0; round < (rounds[name] ?? ROUNDS) || swaps() < SWAPS; round++) {
          try {
            await operation(round);
          } catch (error) {
            // The two ways in which an operation refuses a link.
            if (!['ENOTDIR', 'EEXIST'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
          }
        }
      });
      assert.deepEqual(describeOutside(), before);
    });
  }
});
