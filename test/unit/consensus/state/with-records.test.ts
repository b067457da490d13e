import assert from 'node:assert/strict';
import type { TaskId } from '../../../../lib/base/primitives/index.js';
import type { WithRecords } from '../../../../lib/consensus/state/command.js';
import { HOSTED_CONNECTION, TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { accept, acceptTask } from './support/accepts.js';
import { F1, bytes, framework, running, taskOf, update } from './support/driver.js';

const LAUNCH = accept([acceptTask('new')], { rules: 'whole' });
const KILL = { kind: 'task-kill', frameworkId: F1, taskId: 't' as TaskId, graceMs: -1 } as const;

function joined(command: WithRecords['command'], expectedVersion = 0, term = 0): WithRecords {
  const writes = [{ namespace: 'q', key: 'k', expectedVersion, value: bytes('v') }];
  return { kind: 'with-records', records: { kind: 'records-write', term, writes }, command };
}

describe('The command with-records', () => {
  it('launches a task and writes its record at one revision', () => {
    const driver = running();
    driver.done(joined(LAUNCH));
    assert.equal(driver.stateMachine.store.get('q', 'k')?.version, taskOf(driver, 'new').launchedRevision);
  });

  it('launches nothing if the record has another version, or an earlier leader planned it', () => {
    const driver = running();
    driver.refused(joined(LAUNCH, 5));
    driver.refused(joined(LAUNCH, 0, 99));
    assert.deepEqual([driver.kinds(), driver.stateMachine.tasks.size], [[], 0]);
  });

  it('writes nothing if the launch is refused', () => {
    const driver = running();
    const tooLarge = accept([acceptTask('new', 'cpus:100')], { rules: 'whole' });
    assert.equal(driver.refused(joined(tooLarge)), 'INSUFFICIENT_RESOURCES');
    assert.equal(driver.stateMachine.store.get('q', 'k'), null);
  });

  it('records why a task is killed only while the task has not ended', () => {
    const [early, late] = [running('t'), running('t')];
    early.done(joined(KILL));
    late.done(update('t', 1, TASK_STATE.FINISHED));
    late.refused(joined(KILL));
    assert.deepEqual(
      [early, late].map(({ stateMachine }) => stateMachine.store.get('q', 'k') !== null),
      [true, false],
    );
  });
});

describe('A hosted framework', () => {
  it("refuses a client's subscription that was proposed before the leader took the framework over", () => {
    const driver = running();
    driver.done({ ...framework(), commandVersion: 2, connection: HOSTED_CONNECTION, streamId: '', term: 1 });
    assert.equal(driver.refused(framework(F1, 2)), 'INVALID_ARGUMENT');
  });
});
