// Tags: slow
import assert from 'node:assert/strict';
import path from 'node:path';
import { DevCluster } from '../../../support/dev-cluster.js';
import { Program } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { GO_MODULE, goConformanceProgram, goEnv, raceFlags } from './go-tools.js';
import { describeConformance } from './suite.js';

describe('clients/go', () => {
  let directory: ReturnType<typeof tempDirectory> | undefined;
  after(() => directory?.remove());

  it('passes its own tests on a secure cluster', async function () {
    this.timeout(600_000);
    const cluster = await DevCluster.start({ masters: 1, agents: 1, secure: true });
    try {
      const issue = ['certificates', 'issue', 'ann', '--json', '--out', path.join(cluster.dir, 'ann')];
      const { cert, key } = JSON.parse((await cluster.runCli(issue)).stdout) as { cert: string; key: string };
      const reader = await cluster.runCli(['tokens', 'create', 'bob', '--policy', 'read-only']);
      const credentials = { CLIENT_CERT: cert, CLIENT_KEY: key, READER_TOKEN: reader.stdout };
      const env = { ...goEnv(), ...cluster.env, ...credentials, TEPUI_PROGRAM: path.resolve('bin/tepui') };
      const args = ['test', ...raceFlags(), '-tags=cluster', '-count=1', '-timeout=4m', '-p=1', './...'];
      const { code, stdout, stderr } = await new Program('go', args, { cwd: GO_MODULE, env }).whenEnded;
      assert.equal(code, 0, stdout + stderr);
    } finally {
      await cluster.stop();
    }
  });

  describeConformance('the Go client', () => {
    directory = tempDirectory();
    return goConformanceProgram(directory.path);
  });
});
