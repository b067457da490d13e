// Tags: slow
import assert from 'node:assert/strict';
import { tempDirectory } from '../../../support/temp-directory.js';
import { goConformanceProgram } from './go-tools.js';
import { Items } from './items.js';
import { pythonProgram, toolsPython } from './python-tools.js';
import { ConformanceRig, TYPESCRIPT_PROGRAM, replicaEnv, type ProgramCommand } from './rig.js';

describe('replicas of one Scheduler in TypeScript, Python and Go', function () {
  this.timeout(600_000);
  const rig = new ConformanceRig();
  let directory: ReturnType<typeof tempDirectory>;
  let commands: ProgramCommand[];

  before(async () => {
    directory = tempDirectory();
    commands = [TYPESCRIPT_PROGRAM, pythonProgram(toolsPython()), goConformanceProgram(directory.path)];
    await rig.start(TYPESCRIPT_PROGRAM);
  });
  afterEach(() => rig.endCase());
  after(async () => {
    await rig.stop();
    directory.remove();
  });

  it('take over from each other after kills and a freeze, and run 100 items exactly once', async () => {
    const items = new Items((replica) => replicaEnv(rig.cluster, replica), 'mixed', 100);
    rig.defer(() => items.stop());
    let [active, standby] = ['r1', 'r2'];
    await items.start(active, commands.at(-1)!).line(/^active$/);
    for (const command of commands) {
      const next = items.start(standby, command);
      await items.release(10);
      await Promise.all([items.replicas.get(active)!.kill(), items.release(10), next.line(/^active$/)]);
      [active, standby] = [standby, active];
    }
    items.start(standby, TYPESCRIPT_PROGRAM);
    await rig.cluster.pauseFramework(active, items.replicas.get(active)!, () => items.release(10));
    await items.release();
    await Promise.all([items.assertFinishes(active), items.assertFinishes(standby)]);
    assert.deepEqual(items.starts, items.ids);
  });

  it("derive the same ids, and so replay each other's calls without ids", async () => {
    const gates = rig.gates();
    gates.open('task');
    const spec = { command: `${gates.command('task')}; touch out`, outputs: ['out'] };
    for (const [i, command] of commands.entries()) {
      rig.command = command;
      const replica = await rig.scheduler('r1', 'start', 'derived');
      for (let call = 0; call <= i; call++) await replica.ask('run', { spec });
      assert.equal(gates.starts.length, i + 1);
      await replica.program.kill();
    }
  });
});
