import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { Scheduler, type RunSpec, type SchedulerNotice } from '../../../../lib/client/index.js';
import { eventually } from '../../../support/eventually.js';
import { LoneMaster } from '../../../support/lone-master.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { TepuiProcess } from '../../../support/tepui-process.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';

const AGENTS = ['a1', 'a2'];

describe("a scheduler's tasks on two agents, whose image's tag moves", () => {
  const scratch = tempDirectory();
  const registry = new Registry(path.join(scratch.path, 'registry'));
  const agents: TepuiProcess[] = [];
  const notices: SchedulerNotice[] = [];
  let master: LoneMaster;

  const push = (build: string): string => registry.push('app', `--config.env=BUILD=${build}`);
  const start = (name: string): Promise<Scheduler> =>
    Scheduler.start({ addresses: [master.address], name, onNotice: (notice) => notices.push(notice) });
  const on = (agent: string, image: string): RunSpec => ({
    image,
    command: `echo $BUILD on ${agent} > $TEPUI_RESULT`,
    constraints: [{ field: 'rack', operator: 'IS', value: agent }],
    cpus: 0.1,
    memMb: 32,
  });
  const valueOf = async (scheduler: Scheduler, spec: RunSpec): Promise<string> =>
    (await scheduler.run(spec)).value!.text().trim();

  before(async () => {
    await registry.start();
    master = await LoneMaster.in(scratch.path);
    await master.start();
    const containers = { registries: [{ host: REGISTRY, insecure: true, ...ACCOUNT }] };
    for (const id of AGENTS) {
      const [config, dataDir] = [path.join(scratch.path, `${id}.yaml`), path.join(scratch.path, id)];
      const attributes = { rack: id };
      fs.writeFileSync(config, stringify({ id, dataDir, masters: [master.address], attributes, containers }));
      agents.push(new TepuiProcess(['agent', '--config', config]));
    }
  });

  after(async () => {
    for (const { child } of agents) child.kill('SIGKILL');
    await master.end();
    registry.stop();
    scratch.remove();
  });

  it("run one build in a run, and the new build in the next, whatever the agents' caches have", async () => {
    const image = push('one');
    const first = await start('builds');
    assert.equal(await valueOf(first, on('a1', image)), 'one on a1');
    push('two');
    assert.equal(await valueOf(first, on('a2', image)), 'one on a2');
    await first.finish();
    const second = await start('builds');
    const values = await Promise.all(AGENTS.map((agent) => valueOf(second, on(agent, image))));
    assert.deepEqual(values, ['two on a1', 'two on a2']);
    await second.finish();
  });

  it('fail for an unknown tag, and wait while the registry is down', async () => {
    const image = push('three');
    const scheduler = await start('outage');
    await assert.rejects(scheduler.run(on('a1', `${image}-typo`)), /manifest unknown/);
    registry.stop();
    const value = valueOf(scheduler, on('a1', image));
    await eventually(
      () => notices.some(({ message }) => /which build .* names: .*refused/.test(message)),
      60_000,
      'the notice',
    );
    await registry.start();
    assert.equal(await value, 'three on a1');
    await scheduler.finish();
  });
});
