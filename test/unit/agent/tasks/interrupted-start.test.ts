import assert from 'node:assert/strict';
import {
  Processes,
  type Ending,
  type ProcessesOptions,
} from '../../../../lib/agent/tasks/processes/processes.js';
import type { TaskRef } from '../../../../lib/agent/common/types.js';

describe('a start that the task supervisor had not recorded when it died', () => {
  function endingOf(hasRun: boolean): Ending[] {
    const processName = { frameworkId: 'F1', taskId: 't' } as TaskRef;
    const endings: Ending[] = [];
    const processes = new Processes({
      maxStarts: 1,
      checkpoint: { model: { agentId: null } },
    } as ProcessesOptions);
    processes.recover(
      {
        processName,
        hasRun: () => hasRun,
        order: () => assert.fail(),
        onStarted: () => assert.fail(),
        onEnded: (ending) => void endings.push(ending),
      },
      false,
    );
    processes.ended(processName, { kind: 'lost', reason: 'start-unknown' });
    return endings;
  }

  it('is in doubt only if the agent has not seen the task run', () => {
    assert.deepEqual(endingOf(false), [{ kind: 'lost', reason: 'start-unknown' }]);
    assert.deepEqual(endingOf(true), [{ kind: 'lost', reason: 'holder-died' }]);
  });
});
