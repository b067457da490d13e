import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { findClosedParent } from '../../../lib/agent/tasks/processes/reachable.js';
import { tempDirectory } from '../../support/temp-directory.js';

describe("the directories above an agent's own", () => {
  it('keep other users out until they may be entered', () => {
    const directory = tempDirectory();
    try {
      const root = path.join(directory.path, 'agent');
      assert.equal(findClosedParent({ root }), directory.path);
      fs.chmodSync(directory.path, 0o711);
      assert.notEqual(findClosedParent({ root }), directory.path);
    } finally {
      directory.remove();
    }
  });
});
