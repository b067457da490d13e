// Tags: slow, ci
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { DevCluster, TEPUI } from '../../support/dev-cluster.js';
import { blocksOf, commandsOf } from '../../support/document.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';

const BLOCKS = blocksOf('docs/guides/write-a-framework.md');
const EXAMPLE = readFileSync('examples/frameworks/scheduler.mjs', 'utf8');
const PROGRAMS = BLOCKS.filter(({ language }) => language === 'js').map(({ text }) => text);
const HELLO = commandsOf(BLOCKS.find(({ language }) => language === 'console')!)[0]!;

const script = (where: string): string => BLOCKS.find((block) => block.where === where)!.text;

describe('the guide "Write a framework", on a secure cluster', function () {
  this.timeout(180_000);
  let cluster: DevCluster;
  let work: ReturnType<typeof tempDirectory>;
  const programs: Program[] = [];

  before(async () => {
    work = tempDirectory();
    for (const name of ['examples', 'docs']) symlinkSync(path.resolve(name), path.join(work.path, name));
    cluster = await DevCluster.start({ agents: 2, secure: true });
  });

  after(async () => {
    await Promise.all(programs.map((program) => program.kill()));
    await cluster?.stop();
    work.remove();
  });

  function start(commands: string): Program {
    const env = { ...cluster.env, PATH: `${path.dirname(TEPUI)}:${process.env['PATH']}` };
    programs.push(new Program('bash', ['-ec', commands], { cwd: work.path, env }));
    return programs.at(-1)!;
  }

  async function linesOf(program: Program): Promise<string[]> {
    assert.equal(await program.exited, 0, program.tail);
    return program.lines;
  }

  it('shows the first example as it is in its file', () => {
    assert.equal(PROGRAMS[0], EXAMPLE);
  });

  it("shows the README's scheduler as it is in its file", () => {
    const inReadme = blocksOf('README.md').find(({ language }) => language === 'js')!.text;
    assert.equal(inReadme, readFileSync('examples/frameworks/primes.mjs', 'utf8'));
  });

  it('runs three tasks although the active replica is killed, and launches nothing in a later run', async () => {
    const launched = async (): Promise<string[]> => (await cluster.tasks()).map(({ id }) => id).sort();
    const active = start(HELLO.line);
    await active.until(async () => (await launched()).length > 0, 'a task');
    const standby = start(HELLO.line);
    await active.kill();
    const lines = await linesOf(standby);
    assert.deepEqual(lines.toSorted(), HELLO.output.toSorted());
    assert.deepEqual(await linesOf(start(HELLO.line)), lines);
    assert.deepEqual(await launched(), ['last.1', 'left.1', 'right.1']);
  });

  it('runs the first example with a token of the policy framework', async () => {
    assert.deepEqual((await linesOf(start(script('secure')))).toSorted(), HELLO.output.toSorted());
  });

  for (const [i, text] of PROGRAMS.slice(1).entries())
    it(`prints what the comments of program ${i + 2} say, with such a token`, async () => {
      const { stdout } = await cluster.runCli(['tokens', 'create', `reader${i}`, '--policy', 'framework']);
      const env = { ...cluster.env, TEPUI_TOKEN: stdout.trim() };
      programs.push(new Program(process.execPath, ['--input-type=module', '-e', text], { env }));
      const comments = Array.from(text.matchAll(/console\.log.* \/\/ (.*)/g), ([, comment]) => comment);
      assert.deepEqual(await linesOf(programs.at(-1)!), comments);
    });

  it('counts words in two replicas, and the check finds a wrong total', async () => {
    const [first, second] = await Promise.all([0, 1].map(() => linesOf(start(script('words')))));
    assert.match(first!.join('\n'), /^The most frequent words of \d+ files.*(\n\d+ \S+){3}$/);
    assert.deepEqual(second, first);
    const check = () => start('examples/frameworks/check-words.sh .tepui/words docs/*/*.md');
    await linesOf(check());
    appendFileSync(path.join(work.path, '.tepui/words/total'), '1 stray\n');
    assert.match((await check().whenEnded).stdout, /^> 1 stray$/m);
  });

  it('counts a file with any name, and names a missing file', async () => {
    writeFileSync(path.join(work.path, "a=b $x's.txt"), 'é b\né');
    const count = (rest: string) => start(`node examples/frameworks/count-words.mjs ${rest}`);
    assert.deepEqual((await linesOf(count('odd *.txt'))).slice(1), ['2 é', '1 b', '']);
    const { code, stderr } = await count('none missing.txt').whenEnded;
    assert.match(stderr, /missing\.txt/);
    assert.deepEqual([code, existsSync(path.join(work.path, 'none'))], [1, false]);
  });
});
