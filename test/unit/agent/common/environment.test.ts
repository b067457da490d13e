import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { hostEnvironment } from '../../../../lib/agent/common/environment.js';

describe("the host's part of a task's environment", () => {
  const { homedir } = os;
  afterEach(() => {
    os.homedir = homedir;
    syncBuiltinESMExports();
  });

  it('has the root directory as home where the account has no entry and HOME is not set', () => {
    os.homedir = () => {
      throw new Error('uv_os_homedir returned ENOENT');
    };
    syncBuiltinESMExports();
    assert.equal(hostEnvironment().home, '/');
  });
});
