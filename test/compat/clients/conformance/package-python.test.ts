// Tags: slow, ci
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Scheduler } from '../../../../lib/client/index.js';
import { DevCluster } from '../../../support/dev-cluster.js';
import { blocksOf } from '../../../support/document.js';
import { Program } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { python } from '../../frameworks/install.js';
import { clusterVariables, runPythonTests } from './python-tests.js';
import { PYTHON_CLIENT, oldestPython, toolsPython } from './python-tools.js';

const EXAMPLES = blocksOf('clients/python/README.md').filter(({ language }) => language === 'python');
const [SCHEDULER = '', FILES = '', EXECUTOR = '', FIXTURE = '', LOCK = '', FRAMEWORK = ''] = EXAMPLES.map(
  ({ text }) => text,
);

describe('the Python package, installed outside the checkout', function () {
  this.timeout(600_000);
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: DevCluster;
  /** The variables of a client with the policy `framework`. */
  let userEnv: NodeJS.ProcessEnv;
  const at = (name: string): string => path.join(directory.path, name);

  async function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const options = { cwd: directory.path, env: { PYTHONDONTWRITEBYTECODE: '1', ...env } };
    const { code, stdout, stderr } = await new Program(command, args, options).whenEnded;
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  }

  const pip = (...args: string[]): Promise<string> => run(at('venv/bin/pip'), ['--quiet', ...args]);
  const runScript = (script: string, env: NodeJS.ProcessEnv = userEnv): Promise<string> =>
    run(at('venv/bin/python'), ['-c', script], env);

  before(async () => {
    directory = tempDirectory();
    await run(python(), ['-m', 'venv', 'venv']);
    await pip('wheel', '--no-deps', '--wheel-dir', 'wheels', PYTHON_CLIENT);
    await pip('install', '--no-compile', at(`wheels/${readdirSync(at('wheels'))[0]}`));
    cluster = await DevCluster.start({ masters: 1, agents: 2, secure: true });
    const { stdout } = await cluster.runCli(['tokens', 'create', 'ann', '--policy', 'framework']);
    userEnv = { ...cluster.env, TEPUI_TOKEN: stdout.trim() };
  });

  after(async () => {
    await cluster?.stop();
    directory.remove();
  });

  it("has the project's version", () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
    assert.deepEqual(readdirSync(at('wheels')), [`tepui_client-${version}-py3-none-any.whl`]);
  });

  it("runs its README's scheduler on a secure cluster, and repeats nothing in a second run", async () => {
    for (let i = 0; i < 2; i++)
      assert.equal(await runScript(SCHEDULER), 'a TASK_FINISHED\nb TASK_FINISHED\nc TASK_FINISHED');
    assert.equal((await cluster.tasks()).length, 3);
  });

  it("runs its README's lock and framework", async () => {
    assert.equal(await runScript(LOCK, cluster.env), 'green\nblue');
    assert.equal(await runScript(FRAMEWORK), 'TASK_FINISHED');
  });

  it("runs its README's task with files", async () => {
    writeFileSync(at('words.txt'), 'b\na\n');
    assert.equal(await runScript(FILES), '2');
    assert.equal(readFileSync(at('sorted.txt'), 'utf8'), 'a\nb\n');
  });

  it("names the extra that Executor needs, and with it runs its README's functions", async () => {
    await assert.rejects(runScript(EXECUTOR), /Executor needs cloudpickle.*extra `executor`/);
    await pip('install', '--no-compile', `${at(`wheels/${readdirSync(at('wheels'))[0]}`)}[executor]`);
    assert.equal(await runScript(EXECUTOR, cluster.env), '[4, 25, 168]');
  });

  it('gives pytest a cluster with faults, whatever the variables name', async () => {
    await pip('install', '--no-compile', 'pytest==9.2.0');
    writeFileSync(at('test_readme.py'), FIXTURE);
    cpSync(path.join(PYTHON_CLIENT, 'tests/pytest_fixture.py'), at('test_fixture.py'));
    const env = { ...userEnv, TEPUI_PROGRAM: path.resolve('bin/tepui') };
    assert.match(await run(at('venv/bin/pytest'), ['test_readme.py', 'test_fixture.py'], env), /3 passed/);
  });

  it("gives the README's examples types that pass mypy --strict", async () => {
    EXAMPLES.forEach(({ text }, i) => writeFileSync(at(`example${i}.py`), text));
    const flags = ['--strict', '--python-executable', at('venv/bin/python')];
    await pip('install', 'types-protobuf==7.37.0.20261227');
    await run(toolsPython(), ['-m', 'mypy', ...flags, ...EXAMPLES.map((_, i) => `example${i}.py`)]);
  });

  it("works beside a program's own mesos.v1 and tepui.v1, in both implementations of protobuf", async () => {
    const schemas = ['mesos/v1/mesos.proto', 'tepui/v1/common.proto'];
    cpSync('protos', at('own'), { recursive: true });
    // Apache's file differs from ours, and a pool accepts a second file only if it is the same.
    writeFileSync(at(`own/${schemas[0]}`), 'message OnlyTheirs {}\n', { flag: 'a' });
    await run(toolsPython(), ['-m', 'grpc_tools.protoc', '-Iown', '--python_out=own', ...schemas]);
    const imports = [
      'from mesos.v1 import mesos_pb2; from tepui.v1 import common_pb2',
      'from tepui_client.proto import mesos',
    ];
    const use = `theirs = mesos_pb2.TaskID(value="a")
print(mesos.TaskID.FromString(theirs.SerializeToString()).value, mesos.Offer.Operation(type="LAUNCH").type)`;
    for (const implementation of ['upb', 'python'])
      for (const order of [imports, imports.toReversed()]) {
        const env = {
          PYTHONPATH: `own:${PYTHON_CLIENT}`,
          PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION: implementation,
        };
        assert.equal(await run(toolsPython(), ['-c', [...order, use].join('\n')], env), 'a 1');
      }
  });

  it('joins the tasks of the TypeScript Scheduler, and gets the same results', async () => {
    const ids = ['plain-1', 'a b/c', '-dash', 'é😀', 'line\n', 'x'.repeat(201), 'é'.repeat(500)];
    const stored = async (name: string): Promise<string> => {
      const scheduler = await Scheduler.start({ ...cluster.connection, name });
      const spec = { command: ['true'], cpus: 0.1, memMb: 32, env: { A: 'b' }, ports: [0] } as const;
      const runs = ids.map((id) =>
        scheduler.run({ id, ...spec, retries: 2, timeoutMs: 60_500, priority: -3 }),
      );
      const results = await Promise.all(runs);
      await scheduler.finish();
      return JSON.stringify(results.map((one) => [one.taskId, one.exitCode, one.reason, one.message]));
    };
    const script = (name: string): string => `import asyncio, json, tepui_client
async def main():
    async with tepui_client.Scheduler("${name}") as scheduler:
        spec = dict(command=["true"], cpus=0.1, mem_mb=32, env={"A": "b"}, ports=[0], retries=2, timeout=60.5, priority=-3)
        results = await asyncio.gather(*(scheduler.run(id, **spec) for id in ${JSON.stringify(ids)}))
        print(json.dumps([[r.task_id, r.exit_code, r.reason, r.message] for r in results], separators=(",", ":")))
        await scheduler.finish()
asyncio.run(main())`;
    const expected = await stored('from-typescript');
    assert.equal(await runScript(script('from-typescript'), cluster.env), expected);
    assert.equal(await runScript(script('from-python'), cluster.env), await stored('from-python'));
  });

  it('runs from one file that bundles a program with the client and its libraries', async () => {
    await pip('install', '--no-compile', '--target', 'bundle', at(`wheels/${readdirSync(at('wheels'))[0]}`));
    writeFileSync(at('bundle/__main__.py'), LOCK);
    await run(at('venv/bin/python'), ['-m', 'zipapp', 'bundle']);
    rmSync(at('bundle'), { recursive: true });
    assert.equal(await run(at('venv/bin/python'), ['-I', '-S', 'bundle.pyz'], cluster.env), 'green\nblue');
  });

  it('installs from a git URL', async () => {
    mkdirSync(at('repository'));
    cpSync(PYTHON_CLIENT, at('repository/clients/python'), { recursive: true });
    const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid'];
    for (const args of [['init'], ['add', '.'], [...identity, 'commit', '-m', 'test']])
      await run('git', ['-C', 'repository', ...args]);
    await pip('uninstall', '--yes', 'tepui-client');
    await pip('install', `git+file://${at('repository')}#subdirectory=clients/python`);
    assert.equal(await runScript(FRAMEWORK), 'TASK_FINISHED');
  });

  it('passes its own tests on Python 3.10, with its oldest libraries', async () => {
    await runPythonTests(oldestPython(), ['discover'], await clusterVariables(cluster, directory.path));
  });
});
