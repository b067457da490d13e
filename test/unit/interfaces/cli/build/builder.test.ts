import assert from 'node:assert/strict';
import { runTool } from '../../../../../lib/interfaces/cli/build/builder.js';
import type { CliIo } from '../../../../../lib/interfaces/cli/io.js';

describe("a builder's failure", () => {
  it('has the error, and not the help that Docker prints after it', async () => {
    for (const help of [
      '',
      "See 'docker --help'.\n\nUsage:  docker [OPTIONS] COMMAND\n\nTo get more help with docker, check out our guides\n",
      "\nUsage:  docker [OPTIONS] COMMAND [ARG...]\n\nRun 'docker --help' for more information\n",
    ]) {
      const args = ['-c', 'printf %s "$0" >&2; exit 125', `a warning\nunknown flag: --raw\n${help}`];
      const { fault } = await runTool({ env: {} } as CliIo, '/bin/sh', args);
      assert.equal(fault, 'unknown flag: --raw');
    }
  });
});
