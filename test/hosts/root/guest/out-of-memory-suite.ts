// Exhausts the memory of the whole host, so it runs only in the guest.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { AgentRig } from '../../../support/agent/agent-process.js';
import { WAIT_MS, ending, run, written } from '../../../support/agent/limited-tasks.js';
import { eventually } from '../../../support/eventually.js';

/** A command that holds this much memory, and prints a line once it does. */
function holds(megabytes: number): string {
  return `dd if=/dev/zero bs=${megabytes}M count=1 | { head -c 1 > /dev/null; echo holding; sleep 6000; }`;
}

describe('a host that runs out of memory', () => {
  const rig = new AgentRig({ isolation: { enforce: true, cpuQuota: false } });
  before(() => rig.start());
  after(() => rig.stop());

  it('kills the borrower, although each of its processes is smaller than a task within its request', async () => {
    const owner = run(rig, 'owner', 'cpus:1;mem:256', holds(200));
    await written(rig, 'owner');
    const script = `mkfifo held; while :; do ${holds(40)} > held & read _ < held; done`;
    const borrower = run(rig, 'borrower', 'cpus:1;mem:32', script, { limits: { mem: { value: Infinity } } });
    const { reason, message } = await ending(rig, borrower);
    assert.deepEqual(
      [reason, message],
      ['CONTAINER_LIMITATION_MEMORY', 'Killed because the host ran out of memory'],
    );
    assert.equal(rig.master.hasEnded(owner.task), false);
  });

  it('lets no borrower lower its own score', async () => {
    const script = 'mkfifo go; echo $$ > pid; read _ < go; echo 0 > /proc/self/oom_score_adj; echo $?';
    const command = { value: script, user: 'nobody' };
    run(rig, 'modest', 'cpus:1;mem:32', '', { command, limits: { mem: { value: Infinity } } });
    const file = `/proc/${await written(rig, 'modest', 'pid')}/oom_score_adj`;
    await eventually(() => Number(fs.readFileSync(file, 'utf8')) > 900, WAIT_MS);
    await fs.promises.writeFile(rig.sandbox('modest', 'go'), '\n');
    assert.notEqual(await written(rig, 'modest'), '0');
  });
});
