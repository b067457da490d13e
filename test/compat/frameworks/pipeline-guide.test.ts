// Tags: ci
import assert from 'node:assert/strict';
import { appendFileSync, cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { DevCluster } from '../../support/dev-cluster.js';
import { blocksOf, commandsOf } from '../../support/document.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { ROOT } from '../../unit/docs/pages.js';

const BLOCKS = blocksOf(path.join(ROOT, 'docs/guides/run-a-pipeline.md'));
const SEARCH = commandsOf(BLOCKS.find(({ language }) => language === 'console')!)[0]!;

describe('the guide "Run a pipeline", with a token of the policy framework', function () {
  this.timeout(180_000);
  const work = tempDirectory();
  const example = (name: string): string => path.join(work.path, 'examples/search', name);
  let cluster: DevCluster;
  let token: string;
  let program: Program | undefined;

  before(async () => {
    // Only this user may enter the copy, so tasks that run as the team's user cannot read it.
    mkdirSync(path.join(work.path, 'examples'), { mode: 0o700 });
    cpSync(path.join(ROOT, 'examples/search'), example(''), { recursive: true });
    mkdirSync(path.join(work.path, 'node_modules'));
    symlinkSync(ROOT, path.join(work.path, 'node_modules/tepui'));
    cluster = await DevCluster.start({ masters: 1, agents: 2, secure: true });
    token = (await cluster.runCli(['tokens', 'create', 'ml', '--policy', 'framework'])).stdout.trim();
  });

  after(async () => {
    await program?.kill();
    await cluster?.stop();
    work.remove();
  });

  /** Runs the guide's command, and returns how many tasks it has launched. */
  async function search(): Promise<number> {
    const before = (await cluster.tasks()).length;
    program = new Program('bash', ['-ec', SEARCH.line], {
      cwd: work.path,
      env: { ...cluster.env, TEPUI_TOKEN: token },
    });
    assert.equal(await program.exited, 0, program.tail);
    assert.deepEqual(program.lines, SEARCH.output);
    return (await cluster.tasks()).length - before;
  }

  it('shows the program as it is in its file', () => {
    assert.equal(BLOCKS[0]!.text, readFileSync(example('search.mjs'), 'utf8'));
  });

  it('finds the best model, and downloads it', async () => {
    assert.equal(await search(), 19);
    const weights = JSON.parse(readFileSync(path.join(work.path, '.tepui/model.json'), 'utf8')) as number[];
    assert.equal(weights.length, 10);
  });

  it('repeats after each edit what its table says', async () => {
    assert.equal(await search(), 0);
    appendFileSync(example('prepare.py'), '# A comment\n');
    assert.equal(await search(), 1);
    appendFileSync(example('train.py'), '# A comment\n');
    assert.equal(await search(), 18);
    writeFileSync(example('search.mjs'), BLOCKS[0]!.text.replace('[1, 2,', '[0, 1, 2,'));
    assert.equal(await search(), 3);
  });
});
