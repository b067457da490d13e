// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { Tree } from '../../../lib/client/index.js';
import { DevCluster, TEPUI } from '../../support/dev-cluster.js';
import { blocksOf, commandsOf, maskVaryingOutput, type Command } from '../../support/document.js';
import { Program } from '../../support/program.js';

const BLOCKS = blocksOf('docs/guides/coordinate-your-services.md');
const EXAMPLES = 'examples/coordination';
const COMMANDS = BLOCKS.filter(({ language }) => language === 'console').flatMap(commandsOf);

function shown(part: string): Command {
  const command = COMMANDS.find(({ line }) => line.includes(part));
  assert.ok(command !== undefined, `the guide has no command with "${part}"`);
  return command;
}

describe('the guide "Coordinate your services"', function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  let tree: Tree;
  const programs: Program[] = [];

  before(async () => {
    cluster = await DevCluster.start();
    tree = new Tree(cluster.connection);
  });

  after(async () => {
    await Promise.all(programs.map((program) => program.kill()));
    await tree?.close();
    await cluster?.stop();
  });

  function start({ line }: Command): Program {
    const PATH = `${path.dirname(TEPUI)}:${process.env['PATH']}`;
    const env = { ...cluster.env, PATH, TEPUI_ZK_SERVERS: cluster.zooKeeper };
    programs.push(new Program('bash', ['-c', `exec ${line}`], { env }));
    return programs.at(-1)!;
  }

  async function assertEndsAsShown(program: Program, { output }: Command): Promise<void> {
    const { code, stdout, stderr } = await program.whenEnded;
    assert.equal(code, 0, stderr);
    assert.equal(maskVaryingOutput(stdout), maskVaryingOutput(output.join('\n').replaceAll('^C', '')));
  }

  async function run(command: Command): Promise<void> {
    await assertEndsAsShown(start(command), command);
  }

  it('shows each example as it is in its file', () => {
    const files = readdirSync(EXAMPLES).map((name) => readFileSync(path.join(EXAMPLES, name), 'utf8'));
    const blocks = BLOCKS.filter(({ language }) => language === 'js').map(({ text }) => text);
    assert.deepEqual(blocks.toSorted(), files.toSorted());
  });

  it('elects the next process when the leader is interrupted', async () => {
    const command = shown('election.mjs a');
    const a = start(command);
    await a.line(/^a leads$/);
    const b = start({ ...command, line: command.line.replace(/a$/, 'b') });
    await b.until(async () => (await tree.children('/shop/leader')).children.length === 2, 'two contenders');
    assert.deepEqual([(await tree.leader('/shop/leader'))?.text(), b.lines], ['a', []]);
    await a.end('SIGINT');
    await assertEndsAsShown(a, command);
    await b.line(/^b leads$/);
    assert.equal((await b.end('SIGINT')).code, 0);
  });

  it('gives each invoice its own number', async () => {
    const command = shown('fenced-lock.mjs');
    await Promise.all([run(command), run(command), run(command), run(command)]);
    assert.equal((await tree.get('/shop/last-invoice')).json(), 4);
  });

  it('follows the configuration', async () => {
    await run(shown('zk create /shop/config'));
    const command = shown('watch-config.mjs');
    const watcher = start(command);
    await watcher.line(/default/);
    await run(shown('zk create /shop/config/theme'));
    await watcher.line(/dark/);
    await watcher.end('SIGINT');
    await assertEndsAsShown(watcher, command);
  });

  it('runs a command under a lock', () => run(shown('tepui lock')));
});
