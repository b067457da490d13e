import assert from 'node:assert/strict';
import { sharedViewFindings } from '../../../../lib/platform/observe/doctor/users.js';
import type { api } from '../../../../lib/protocol/wire/index.js';

describe("the doctor's finding about teams' views", () => {
  const said = (shared?: Partial<api.SharedView>): string[] =>
    sharedViewFindings(
      { kind: 'agent', id: 'A1', name: 'a1' },
      shared && { obstacle: '', shares_files: false, tasks: [], ...shared },
    ).flatMap(({ summary, evidence }) => [summary, ...evidence]);

  it('says what teams share and why, and names the tasks of an earlier release', () => {
    assert.deepEqual(said(), []);
    assert.deepEqual(said({ obstacle: 'old kernel' }), [
      'Tasks of teams on agent a1 see all processes',
      'old kernel',
    ]);
    assert.match(said({ obstacle: 'no right', shares_files: true })[0]!, /share \/tmp/);
    assert.match(said({ tasks: ['web.1', 'db.0'] })[1]!, /without their team's view: web.1, db.0$/);
  });
});
