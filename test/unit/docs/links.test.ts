import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ROOT, filesBelow, pages, read, withoutCodeBlocks } from './pages.js';

const MANIFEST = JSON.parse(read('package.json')) as { files: string[]; scripts: Record<string, string> };

function exists(file: string): boolean {
  return existsSync(path.join(ROOT, file));
}

function matches(file: string, pattern: RegExp): string[] {
  return Array.from(read(file).matchAll(pattern), ([, found = '']) => found);
}

/** The page's links within the repository, with paths from its root. */
function links(page: string): { file: string; anchor: string | undefined }[] {
  return matches(page, /\]\(([^)\s]+)\)/g)
    .filter((target) => !/^[a-z]+:/.test(target))
    .map((target) => {
      const [file = '', anchor] = target.split('#');
      return { file: file === '' ? page : path.join(path.dirname(page), file), anchor };
    });
}

/** As GitHub derives them from the headings. */
function anchors(page: string): string[] {
  return Array.from(withoutCodeBlocks(read(page)).matchAll(/^#+ (.*)$/gm), ([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

/** Fails with everything that `problems` finds in any of the files. */
function assertNone(files: readonly string[], problems: (file: string) => string[]): void {
  assert.deepEqual(
    files.flatMap((file) => problems(file).map((problem) => `${file}: ${problem}`)),
    [],
  );
}

describe('every page', () => {
  it('links only to files and headings that exist', () => {
    assertNone(pages(), (page) =>
      links(page)
        .filter(
          ({ file, anchor }) => !exists(file) || (anchor !== undefined && !anchors(file).includes(anchor)),
        )
        .map(({ file, anchor = '' }) => `${file}#${anchor}`),
    );
  });

  it('names only source paths that exist', () => {
    const source = /`((?:lib|test|chaos|bench|protos|drivers|docs)\/[\w./-]*)`/g;
    assertNone(pages(), (page) => matches(page, source).filter((file) => !exists(file)));
  });

  it('names only npm scripts that exist', () => {
    assertNone(pages(), (page) =>
      matches(page, /npm run ([\w:-]+)/g).filter((name) => MANIFEST.scripts[name] === undefined),
    );
  });

  it('is reached from the README', () => {
    const reached = new Set(['README.md']);
    for (const page of reached) {
      for (const { file } of links(page)) if (file.endsWith('.md') && exists(file)) reached.add(file);
    }
    assertNone(pages(), (page) => (reached.has(page) ? [] : ['no link leads here']));
  });
});

describe('a page that lib/ names in an error or a comment', () => {
  // Mesos's own pages are cited by their paths in its repository.
  const named = (file: string): string[] => matches(file, /(?<!Mesos[^\n]{0,4}|[\w/])(docs\/[\w/-]+\.md)/g);
  const sources = filesBelow('lib', '.ts');

  it('exists', () => {
    assert.ok(sources.flatMap(named).includes('docs/reference/configuration.md'));
    assertNone(sources, (file) => named(file).filter((page) => !exists(page)));
  });

  it('is in the npm package', () => {
    const packed = (page: string): boolean =>
      MANIFEST.files.some((entry) => `${page}/`.startsWith(`${entry}/`));
    assertNone(sources, (file) => named(file).filter((page) => !packed(page)));
  });
});

describe('docs/reference/reliability.md', () => {
  it('names a test for every guarantee', () => {
    const sections = read('docs/reference/reliability.md').split(/^## /m);
    const section = sections.find((text) => text.startsWith('Guarantees\n')) ?? '';
    const guarantees = section.split(/^### /m).slice(1);
    assert.ok(guarantees.length > 0);
    assert.deepEqual(
      guarantees.filter((text) => !/`test\/\S+\.test\.ts`/.test(text)),
      [],
    );
  });
});
