import assert from 'node:assert/strict';
import { teamSchedulerPathOf } from '../../../../lib/protocol/auth/index.js';
import type { CommitDraft } from '../../../../lib/platform/schedulers/engine/draft.js';
import { QueueQuota } from '../../../../lib/platform/schedulers/engine/quota.js';
import { QueueRig, submit } from './queue-rig.js';

describe('the quota of schedulers', () => {
  it("refuses a team's task at half of the state's budget, while another team's is taken", async () => {
    const rig = new QueueRig();
    await rig.steps([submit('a', { shell: 'x'.repeat(100_000) })]);
    const state = rig.stateMachine;
    const usage = state.usage();
    state.usage = () => ({ ...usage, budgetBytes: 2 * 100_000 });
    const quota = new QueueQuota();
    const check = (team: string) => (): void => {
      const head = { ...rig.head, id: 'another', path: teamSchedulerPathOf(team, 'another') };
      quota.checkSpace({ state, head, added: { tasks: 0, bytes: 0 } } as CommitDraft);
    };
    quota.update(state, rig.head.id, { ...rig.head, path: teamSchedulerPathOf('team:shop', 's') });
    assert.throws(check('team:shop'), { code: 'QUOTA_EXCEEDED', message: /team shop has filled/ });
    assert.doesNotThrow(check('team:bank'));
    quota.update(state, rig.head.id, null);
    assert.doesNotThrow(check('team:shop'));
  });
});
