import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { DEFAULT_UIDS } from '../../../../lib/protocol/auth/index.js';
import { IMAGE_ONLY_LAUNCH } from '../../../../lib/protocol/wire/index.js';
import { AgentRig } from '../../../support/agent/agent-process.js';
import { WAIT_MS, resources } from '../../../support/agent/limited-tasks.js';
import { whileSwapping } from '../../../support/agent/link-swapper.js';
import {
  addDirectory,
  launchWork,
  resultOf,
  runWork,
  type WorkOptions,
  type WorkResult,
} from '../../../support/agent/work.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';

const UID = DEFAULT_UIDS.first;
const TEAM = { user: 'nobody', uidOwner: 'team:shop', uid: UID, grant: { root: false, privileged: false } };
const PRIVATE = "root's own";

describe("a scheduler's task on an agent that is root", () => {
  const scratch = tempDirectory();
  const registry = new Registry(path.join(scratch.path, 'registry'));
  const hidden = path.join(scratch.path, 'hidden');
  let rig: AgentRig;
  let count = 0;

  before(async () => {
    await registry.start();
    const env = {
      CONTAINERS: JSON.stringify({ registries: [{ host: REGISTRY, insecure: true, ...ACCOUNT }] }),
    };
    rig = new AgentRig({ env });
    fs.chmodSync(path.dirname(rig.directory), 0o755);
    await rig.start();
    fs.mkdirSync(hidden, { mode: 0o700 });
    fs.writeFileSync(path.join(hidden, 'file'), PRIVATE, { mode: 0o600 });
  });
  after(async () => {
    await rig.stop();
    registry.stop();
    scratch.remove();
  });

  /** Runs a task that changes its inputs. Returns its uid, and the owners of the inputs. */
  async function ownersOfInputs(options: WorkOptions): Promise<string[]> {
    const inputs = { 'a/file': rig.master.files.add('1'), src: await addDirectory(rig, { 'lib/x': '2' }) };
    const line = `set -e; echo 3 >> a/file; echo 4 >> src/lib/x; cat a/file src/lib/x > out; test $PWD = $MESOS_SANDBOX
      cd /; (id -u; cd $MESOS_SANDBOX; stat -c %u a a/file src src/lib src/lib/x) | uniq > $TEPUI_RESULT`;
    const result = await runWork(rig, `t${++count}`, line, { ...options, inputs, outputs: ['out', 'src'] });
    assert.equal(result.state, 'FINISHED', `${result.message} ${String(result.stderr)}`);
    assert.equal(rig.master.files.textOf(result.outputs['out']), '13\n24\n');
    assert.deepEqual(result.outputs['src'], await addDirectory(rig, { 'lib/x': '24\n' }));
    return String(result.value).trim().split('\n');
  }

  function inImage(...config: string[]): WorkOptions['task'] & object {
    const image = registry.push(`work${++count}`, '--config.workingdir=/tmp', ...config);
    return { container: { type: 'DOCKER', docker: { image } }, resources: resources('cpus:1;mem:64') };
  }

  /** Runs `change` on the sandbox of a team's task, which then exits with `code`. */
  async function afterChange(
    outputs: string[],
    change: (sandbox: string, finish: () => Promise<WorkResult>) => Promise<WorkResult>,
    code = 0,
  ): Promise<WorkResult> {
    const line = `mkdir d; echo own > d/file; echo own > file; until [ -e go ]; do sleep 0.02; done; exit ${code}`;
    const task = launchWork(rig, `t${++count}`, line, { outputs, authorized: TEAM });
    await eventually(() => fs.existsSync(rig.sandbox(task.taskId, 'file')), WAIT_MS);
    const result = await change(rig.sandbox(task.taskId), () => {
      fs.writeFileSync(rig.sandbox(task.taskId, 'go'), '');
      return resultOf(rig, task);
    });
    const sent = [result.value, result.stderr, ...rig.master.files.writes.map(({ data }) => data)];
    assert.ok(!sent.some((bytes) => Buffer.from(bytes ?? '').includes(PRIVATE)));
    return result;
  }

  it("owns its inputs under its team's uid, and cannot read the cache", async () => {
    assert.deepEqual(await ownersOfInputs({ authorized: TEAM }), [String(UID)]);
    const cache = path.join(rig.directory, 'meta/fetcher-cache');
    const [cached] = fs.readdirSync(cache);
    assert.equal(spawnSync('cat', [path.join(cache, cached!)], { uid: UID, gid: UID }).status, 1);
  });

  it("owns its inputs as its image's user, and starts in the sandbox whatever the WORKDIR", async () => {
    assert.deepEqual(await ownersOfInputs({ task: inImage('--config.user=1234') }), ['1234']);
    assert.deepEqual(await ownersOfInputs({ task: inImage() }), ['0']);
  });

  it('owns its inputs under rootInImages', async () => {
    const authorized = IMAGE_ONLY_LAUNCH;
    assert.deepEqual(await ownersOfInputs({ authorized, task: inImage('--config.user=1234') }), ['1234']);
    assert.deepEqual(await ownersOfInputs({ authorized, task: inImage() }), ['0']);
  });

  it('reports its standard error from an image', async () => {
    const { state, stderr } = await runWork(rig, `t${++count}`, 'echo broken >&2; exit 1', {
      task: inImage(),
    });
    assert.deepEqual([state, String(stderr)], ['FAILED', 'broken\n']);
  });

  // Where fs.protected_hardlinks is 0, a task can make these links itself.
  for (const [name, outputs, code] of [
    ['out', ['out'], 0],
    ['d/inner', ['d'], 0],
    ['.tepui-result', [], 0],
    ['stderr', [], 1],
  ] as const)
    it(`gets no file of root's through a hard link at ${name}`, async () => {
      const { state, message } = await afterChange(
        [...outputs],
        (sandbox, finish) => {
          fs.rmSync(path.join(sandbox, name), { force: true });
          fs.linkSync(path.join(hidden, 'file'), path.join(sandbox, name));
          return finish();
        },
        code,
      );
      assert.equal(state, 'FAILED');
      if (code === 0) assert.match(message, /belongs to another user/);
    });

  it('fails if an output is a device', async () => {
    const { message } = await afterChange(['out'], (sandbox, finish) => {
      assert.equal(spawnSync('mknod', [path.join(sandbox, 'out'), 'c', '1', '5']).status, 0);
      return finish();
    });
    assert.match(message, /its output "out" is a pipe, socket or device/);
  });

  it("gets no file of root's while its outputs keep turning into links", async () => {
    fs.chmodSync(path.join(hidden, 'file'), 0o644);
    for (let round = 0; round < 15; round++)
      await afterChange([['d', 'd/file', 'file'][round % 3]!], async (sandbox, finish) => {
        let result: WorkResult | undefined;
        const pairs = [
          [path.join(sandbox, 'd'), hidden],
          [path.join(sandbox, 'file'), path.join(hidden, 'file')],
        ] as const;
        await whileSwapping(pairs, async () => void (result = await finish()));
        return result!;
      });
  });
});
