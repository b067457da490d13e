import assert from 'node:assert/strict';
import { SuppressedRoles } from '../../../../lib/client/framework/suppressed-roles.js';

describe('roles in which a framework wants no offers', () => {
  it('are as before when a SUPPRESS and the REVIVE behind it are both not done', () => {
    const roles = new SuppressedRoles(['*']);
    for (const end of [roles.change(true, []), roles.change(false, [])]) end(false);
    assert.deepEqual(roles.list, []);
  });

  it('follow the order of the calls, in whichever they end', () => {
    const roles = new SuppressedRoles(['a', 'b']);
    const ends = [roles.change(true, []), roles.change(false, ['a'])];
    assert.deepEqual(roles.list, ['b']);
    for (const end of ends.toReversed()) end(true);
    assert.deepEqual(roles.list, ['b']);
  });
});
