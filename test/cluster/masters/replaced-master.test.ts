// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { TEPUI } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { InitCluster, TIMEOUT_MS } from '../../support/init-cluster.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const PATIENT = ['--set', 'timing.electionMs=1000'];

describe('a master of `tepui init` whose host is replaced', function () {
  this.timeout(4 * TIMEOUT_MS);
  const offset = suiteOffset(1);
  const cluster = new InitCluster();
  let replacement: TepuiProcess | undefined;

  async function finding(code: string): Promise<{ command: string; evidence: string[] }> {
    return eventually(
      async () => {
        const { findings } = JSON.parse((await cluster.cli('doctor', '--json')).stdout) as {
          findings: { code: string; command: string; evidence: string[] }[];
        };
        const found = findings.filter((one) => one.code === code);
        return found.length === 1 && found[0]!.evidence.join().includes('m3') && found[0];
      },
      TIMEOUT_MS,
      code,
    );
  }

  before(async () => {
    await cluster.init('--set', 'tls.lifetimeMs=900000', ...PATIENT);
    cluster.start('master', 'm1');
    for (const id of ['m2', 'm3']) {
      await cluster.join('master', id, ...PATIENT);
      cluster.start('master', id);
    }
    await cluster.voters(3);
    await cluster.end('m3', 'SIGKILL');
  });

  after(async () => {
    await replacement?.end();
    await cluster.stop();
  });

  it('has no finding about a fresh certificate that lasts a quarter of an hour', async () => {
    const { stdout } = await cluster.cli('doctor');
    assert.match(stdout, /thin-quorum/);
    assert.doesNotMatch(stdout, /certificate-expiry/);
  });

  it('takes the command that the doctor names, and on the new host the one which that prints', async () => {
    const { command } = await finding('thin-quorum');
    assert.equal(command, 'tepui members replace m3');
    const { stdout } = await cluster.cli(...command.split(' ').slice(1));
    const printed = /^ {2}tepui (join master .*)$/m.exec(stdout)![1]!.split(' ');
    const place = ['--dir', path.join(cluster.dir, 'new-host'), '--advertise', '127.0.0.1'];
    replacement = new TepuiProcess([...printed, ...place, ...PATIENT, '--port-offset', String(offset())], {
      env: cluster.env,
    });
    await cluster.voters(3);
    const { members } = await cluster.asAdmin((operator) => operator.status(5000));
    assert.deepEqual(
      members.map(({ id }) => id),
      ['m1', 'm2', 'm3'],
    );
  });

  it('exits at every start when the old host returns, with a code that the shipped unit does not restart', async () => {
    const unit = readFileSync(path.join(TEPUI, '../../deploy/systemd/tepui-master.service'), 'utf8');
    const final = /^RestartPreventExitStatus=(.*)$/m.exec(unit)![1]!.split(' ').map(Number);
    for (const when of ['at first', 'again', 'while the replacement is down']) {
      if (when.startsWith('while')) await replacement!.end();
      const { code, stderr } = await cluster.start('master', 'm3').whenEnded;
      assert.match(stderr, /m3 now runs as instance m3@\w+ \[RETIRED\]/, when);
      assert.ok(final.includes(code!), `${when}: exit code ${code}`);
    }
    const config = path.join(cluster.dir, 'new-host', 'master.yaml');
    replacement = new TepuiProcess(['master', '--config', config], { env: cluster.env });
    await cluster.voters(3);
  });

  it('is named by status and doctor if it is made to run beside its replacement', async () => {
    rmSync(path.join(cluster.dir, 'm3', 'master', 'retired'));
    const { pid } = cluster.start('master', 'm3');
    const named = new RegExp(
      `a second master with the id m3 runs as pid ${pid} at ${cluster.address('m3', 5070)}`,
    );
    assert.match((await finding('duplicate-master')).evidence[0]!, named);
    assert.match((await cluster.cli('status')).stdout, named);
    const { members } = await cluster.asAdmin((operator) => operator.status(5000));
    assert.equal(members.find(({ id }) => id === 'm3')!.pid, replacement!.pid);
  });

  it('is waited for by status as long as --timeout says', async () => {
    await cluster.end('m3');
    const { child } = replacement!;
    child.kill('SIGSTOP');
    // Longer than the 2 s that `status` takes without the flag.
    const resumed = setTimeout(() => child.kill('SIGCONT'), 6000);
    try {
      const { stdout } = await cluster.cli('status', '--timeout', '60');
      assert.match(stdout, /^m3 +(follower|leader|candidate)/m);
    } finally {
      clearTimeout(resumed);
      child.kill('SIGCONT');
    }
  });
});
