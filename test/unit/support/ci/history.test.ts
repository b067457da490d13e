import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { DAY_SECONDS, RECENT_COMMITS, readHistory } from '../../../support/ci/history.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const HEAD_DAY = 15_000;

describe('the recent commits', () => {
  let directory: ReturnType<typeof tempDirectory>;
  const git = (args: string[], input = ''): unknown =>
    execFileSync('git', args, { cwd: directory.path, input });

  /** Makes commits that lie `gapSeconds` apart. Commit N adds the file `lib/N`. */
  function makeCommits(count: number, gapSeconds: number): void {
    const commits = Array.from({ length: count }, (_, i) => {
      const seconds = HEAD_DAY * DAY_SECONDS - (count - 1 - i) * gapSeconds;
      return `commit refs/heads/main\ncommitter a <a@a.test> ${seconds} +0000\ndata 0\nM 644 inline lib/${i}\ndata 0\n\n`;
    });
    git(['init', '--quiet', '--initial-branch=main']);
    git(['fast-import', '--quiet'], commits.join(''));
  }

  function shallowClone(depth: number): string {
    git(['clone', '--quiet', `--depth=${depth}`, pathToFileURL(directory.path).href, 'clone']);
    return path.join(directory.path, 'clone');
  }

  beforeEach(() => {
    directory = tempDirectory();
  });
  afterEach(() => directory.remove());

  it('have their files, and their ages in relation to HEAD', () => {
    makeCommits(2, 60);
    assert.deepEqual(readHistory(directory.path), {
      day: HEAD_DAY,
      commits: [
        { ageSeconds: 0, files: ['lib/1'] },
        { ageSeconds: 60, files: ['lib/0'] },
      ],
      isPartial: false,
    });
  });

  it('cover a whole day, however many it has', () => {
    makeCommits(200, 600);
    assert.equal(readHistory(directory.path).commits.at(-1)!.ageSeconds, DAY_SECONDS);
  });

  it('reach further back than a day if the day has few', () => {
    makeCommits(200, DAY_SECONDS);
    assert.equal(readHistory(directory.path).commits.length, RECENT_COMMITS);
  });

  it('include every file in a shallow clone that lacks some of them', () => {
    makeCommits(4, 60);
    const { day, commits, isPartial } = readHistory(shallowClone(2));
    assert.deepEqual(
      [day, isPartial, commits.map(({ files }) => files)],
      [HEAD_DAY, true, [['lib/3'], ['lib/0', 'lib/1', 'lib/2']]],
    );
  });

  it('are the same in a shallow clone that has them all', () => {
    makeCommits(200, DAY_SECONDS);
    assert.deepEqual(readHistory(shallowClone(150)), readHistory(directory.path));
  });
});
