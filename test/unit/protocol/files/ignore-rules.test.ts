// Tags: slow, ci
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { listDirectory, type GitIgnored } from '../../../../lib/protocol/files/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

/** The cases of all three clients. */
const CASES = JSON.parse(fs.readFileSync('clients/conformance/ignore-cases.json', 'utf8')) as {
  patterns: { files: string[]; texts: string[] };
  uploads: {
    title: string;
    script: string;
    root?: string;
    gitIgnored?: GitIgnored;
    withoutGit?: boolean;
    sent?: string[];
    refused?: string[];
  }[];
};

describe('the ignore rules of an upload', function () {
  this.timeout(60_000);
  const { env } = process;
  let directory: ReturnType<typeof tempDirectory>;
  let top: string;

  beforeEach(() => {
    directory = tempDirectory();
    top = path.join(directory.path, 'top');
    fs.mkdirSync(top);
    process.env = { ...env, HOME: directory.path, XDG_CONFIG_HOME: '' };
  });

  afterEach(() => {
    process.env = env;
    directory.remove();
  });

  function filesOf(root: string, gitIgnored: GitIgnored | undefined): string[] {
    const { entries } = listDirectory(root, { ignoring: true, gitIgnored });
    return entries.flatMap(({ type, name }) => (type === 'Directory' ? [] : [name])).sort();
  }

  it('give every pattern the meaning that it has to Git', () => {
    execFileSync('git', ['init', '-q', top]);
    for (const name of CASES.patterns.files) {
      fs.mkdirSync(path.dirname(path.join(top, name)), { recursive: true });
      fs.writeFileSync(path.join(top, name), '');
    }
    for (const text of CASES.patterns.texts) {
      fs.writeFileSync(path.join(top, '.git/info/exclude'), text);
      const listed = execFileSync('git', ['-C', top, 'ls-files', '-z', '--others', '--exclude-standard']);
      const wanted = listed.toString().split('\0').slice(0, -1).sort();
      assert.deepEqual({ text, files: filesOf(top, 'skip') }, { text, files: wanted });
    }
  });

  for (const { title, script, root = '', gitIgnored, withoutGit, sent, refused } of CASES.uploads)
    it(title, () => {
      execFileSync('sh', ['-ec', script], { cwd: top });
      if (withoutGit === true) process.env['PATH'] = directory.path;
      const list = (): string[] => filesOf(path.join(top, root), gitIgnored);
      if (refused === undefined) assert.deepEqual(list(), sent);
      else assert.throws(list, ({ message }: Error) => message.includes(refused.join(', ')));
    });
});
