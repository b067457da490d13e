import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Scheduler } from '../../../../lib/client/index.js';
import { runTool } from '../../../compat/frameworks/install.js';
import { blocksOf, commandsOf } from '../../../support/document.js';
import { Program } from '../../../support/program.js';
import { ROOT } from '../../../unit/docs/pages.js';
import { SecuredCluster } from '../../../unit/protocol/auth/support/secured-cluster.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';

const BLOCKS = blocksOf(path.join(ROOT, 'docs/guides/run-a-pipeline.md'));
const SEARCH = commandsOf(BLOCKS.find(({ language }) => language === 'console')!)[0]!;
const PYTHON = '/usr/bin/python3';

/** Writes a layer with Debian's Python and the libraries that it loads. */
function writePythonLayer(tar: string): void {
  const modules = runTool(PYTHON, ['-c', 'import os; print(os.path.dirname(os.__file__))']).trim();
  const libraries = runTool('ldd', [PYTHON]).match(/\/\S+/g)!;
  runTool('tar', ['-chf', tar, '--hard-dereference', '--exclude=config-3*', PYTHON, modules, ...libraries]);
}

describe('the search of the guide "Run a pipeline", with a token of the policy framework', () => {
  let cluster: SecuredCluster;
  let registry: Registry;

  before(async () => {
    cluster = await SecuredCluster.create(1);
    registry = new Registry(path.join(cluster.dir, 'registry'));
    await registry.start();
    writePythonLayer(path.join(cluster.dir, 'python.tar'));
    registry.extendBase(path.join(cluster.dir, 'python.tar'));
    await cluster.startMasters();
    await cluster.startAgent(
      {},
      { containers: { registries: [{ host: REGISTRY, insecure: true, ...ACCOUNT }] } },
    );
  });
  after(async () => {
    registry.stop();
    await cluster.stop();
  });

  it("finds the same model in an image that names no user, like Python's own", async () => {
    const image = registry.push(
      'python',
      '--config.env=PATH=/usr/bin:/bin',
      '--config.env=IN_IMAGE=yes',
      '--config.cmd=python3',
    );
    const work = path.join(cluster.dir, 'work');
    const example = path.join(work, 'examples/search');
    fs.mkdirSync(path.join(work, 'node_modules'), { recursive: true, mode: 0o700 });
    fs.symlinkSync(ROOT, path.join(work, 'node_modules/tepui'));
    fs.cpSync(path.join(ROOT, 'examples/search'), example, { recursive: true });
    const source = BLOCKS[0]!.text.replace('const task = {', `$& image: '${image}',`);
    fs.writeFileSync(path.join(example, 'search.mjs'), source);
    for (const script of ['prepare.py', 'train.py'])
      fs.appendFileSync(path.join(example, script), 'import os\nassert os.environ["IN_IMAGE"]\n');
    const program = new Program('bash', ['-ec', SEARCH.line], {
      cwd: work,
      env: {
        TEPUI_MASTERS: cluster.grpc.join(),
        TEPUI_TLS_CA: cluster.write('ca.pem', cluster.ca.cert),
        TEPUI_TOKEN: await cluster.token('ml', ['framework']),
      },
    });
    assert.equal(await program.exited, 0, program.tail);
    assert.deepEqual(program.lines, SEARCH.output);
    const weights = JSON.parse(fs.readFileSync(path.join(work, '.tepui/model.json'), 'utf8')) as number[];
    assert.equal(weights.length, 10);
  });

  it("runs as nobody there, and as the image's user only for a submitter who may be root in images", async () => {
    const image = registry.push('app', '--config.user=1234');
    await cluster.put({
      name: 'images',
      rules: [
        { actions: ['framework'], owners: ['$self'] },
        { actions: ['task.launch'], users: ['-*'], rootInImages: true },
      ],
    });
    async function uidWith(token: string): Promise<unknown> {
      const scheduler = await Scheduler.start({ ...cluster.connection(token), name: 'uid' });
      const { value } = await scheduler.run({
        cpus: 0.5,
        memMb: 64,
        image,
        command: 'id -u > $TEPUI_RESULT',
      });
      await scheduler.close();
      return value!.json();
    }
    assert.equal(await uidWith(await cluster.token('fay', ['framework'])), 65_534);
    assert.equal(await uidWith(await cluster.token('ida', ['framework', 'images'])), 1234);
    assert.equal(await uidWith(cluster.bootstrap.token), 1234);
  });
});
