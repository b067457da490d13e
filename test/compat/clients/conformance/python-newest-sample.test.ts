// Tags: slow, ci
import assert from 'node:assert/strict';
import { runPythonTests, testsWithoutCluster } from './python-tests.js';
import { newestPython } from './python-tools.js';

describe('the Python client on Python 3.14', function () {
  this.timeout(600_000);

  it('passes those of its own tests that need no cluster', async () => {
    const files = testsWithoutCluster();
    assert.ok(files.includes('test_call_state.py'));
    await runPythonTests(newestPython(), files);
  });
});
