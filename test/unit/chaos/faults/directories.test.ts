import assert from 'node:assert/strict';
import { instanceRuleViolation } from '../../../../chaos/faults/directories.js';

describe('the instance of a member after damage to its data directory', () => {
  it('must be another one when votes were lost', () => {
    assert.equal(instanceRuleViolation('another', 'a1', 'b2'), null);
    assert.equal(
      instanceRuleViolation('another', 'a1', 'a1'),
      'kept the instance id a1, although it has lost the record of its votes',
    );
  });

  it('must be the same when none was', () => {
    assert.equal(instanceRuleViolation('same', 'a1', 'a1'), null);
    assert.equal(
      instanceRuleViolation('same', 'a1', 'b2'),
      'gave up the instance id a1, although it still knew its votes',
    );
  });

  it('may be either when it depends on what was hit', () => {
    assert.equal(instanceRuleViolation('either', 'a1', 'a1'), null);
    assert.equal(instanceRuleViolation('either', 'a1', 'b2'), null);
  });

  it('is there', () => {
    assert.equal(instanceRuleViolation('either', 'a1', null), 'has no identity.json');
  });
});
