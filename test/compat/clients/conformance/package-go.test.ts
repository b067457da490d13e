// Tags: slow, ci
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { DevCluster } from '../../../support/dev-cluster.js';
import { blocksOf } from '../../../support/document.js';
import { Program } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { GO_MODULE, goEnv } from './go-tools.js';

const BLOCKS = blocksOf(`${GO_MODULE}/README.md`);
const PROGRAMS = BLOCKS.filter(({ text }) => text.startsWith('package main'));

describe('the Go module, installed outside the checkout from a local git URL', function () {
  this.timeout(600_000);
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: DevCluster | undefined;

  async function shell(
    subdirectory: string,
    script: string,
    env: NodeJS.ProcessEnv = goEnv(),
  ): Promise<string> {
    const cwd = path.join(directory.path, subdirectory);
    const { code, stdout, stderr } = await new Program('sh', ['-ec', script], { cwd, env }).whenEnded;
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  }

  before(async () => {
    directory = tempDirectory();
    // A repository of its own has the files as they are now, also if they are not committed yet.
    const origin = path.join(directory.path, 'origin');
    cpSync(GO_MODULE, path.join(origin, GO_MODULE), { recursive: true });
    const author = '-c user.name=test -c user.email=test@tepui.invalid -c commit.gpgsign=false';
    await shell('origin', `git init -q; git add .; git ${author} commit -qm test`);
    for (const [i, name] of ['words', 'offers'].entries()) {
      mkdirSync(path.join(directory.path, 'hello', name), { recursive: true });
      writeFileSync(path.join(directory.path, 'hello', name, 'main.go'), PROGRAMS[i]!.text);
    }
    const install = BLOCKS.find(({ language }) => language === 'sh')!.text.replace(
      'URL-OF-THIS-REPOSITORY',
      pathToFileURL(origin).href,
    );
    await shell('hello', `go mod init hello\n${install}\ngo build -o bin/ ./...`);
    cluster = await DevCluster.start({ masters: 1, agents: 1, secure: true });
    const token = (await cluster.runCli(['tokens', 'create', 'ann', '--policy', 'framework'])).stdout;
    writeFileSync(path.join(directory.path, 'hello/token'), token);
  });

  after(async () => {
    await cluster?.stop();
    directory.remove();
  });

  const run = (script: string): Promise<string> =>
    shell('hello', script, { ...cluster!.env, TEPUI_TOKEN: '@token' });
  const countTasks = async (): Promise<number> => (await cluster!.tasks()).length;

  it("runs its README's scheduler on a secure cluster, and repeats only what has changed", async () => {
    const earlier = await countTasks();
    for (const [text, output, tasks] of [
      ['a b', '4', 2],
      ['a b', '4', 2],
      ['c d', '4', 3],
      ['a b c', '6', 5],
    ] as const)
      assert.deepEqual(
        [await run(`echo ${text} > text.txt; bin/words`), (await countTasks()) - earlier],
        [output, tasks],
      );
  });

  it("runs its README's framework, and repeats nothing in a second run", async () => {
    const earlier = await countTasks();
    assert.equal(await run('bin/offers'), 'ran: TASK_FINISHED');
    assert.equal(await run('bin/offers'), 'stored: TASK_FINISHED');
    assert.equal(await countTasks(), earlier + 1);
  });
});
