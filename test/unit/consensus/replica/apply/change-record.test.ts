import assert from 'node:assert/strict';
import { ChangeRecord } from '../../../../../lib/cluster/master/operator/index.js';
import { Group } from '../group.js';

describe('the record of changes of a master that restarts', () => {
  it('refuses an index before its stored state, also to a stream that opened while the state was loading', async () => {
    const group = await Group.serving();
    const { id } = group.followers[0]!;
    for (const path of ['/first', '/second']) await group.create(id, path);
    await group.pass(5000);
    const { revision } = group.at(id).member.stateMachine;

    const { member } = await group.restart(id);
    assert.equal(member.stateMachine.revision, 0, 'the state is not loaded yet');
    const record = new ChangeRecord(member);
    record.start();
    const ends: [number, string][] = [];
    for (const afterIndex of [0, revision - 1, revision])
      record.listen({ afterIndex, changed: () => {}, ended: ({ code }) => ends.push([afterIndex, code]) });
    await group.untilServing();

    assert.throws(() => record.positionAfter(revision - 1), { code: 'OUT_OF_RANGE' });
    assert.equal(record.positionAfter(revision), 0);
    assert.deepEqual(ends, [[revision - 1, 'OUT_OF_RANGE']]);
  });
});
