// Tags: slow, ci
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { authService } from '../../../lib/protocol/wire/index.js';
import { sharedDirectory } from '../../support/temp-directory.js';
import { GuardedCluster } from '../protection/cluster.js';

const EXAMPLE = 'examples/services/job-service';
/** As in the example. */
const MAX_RUNNING = 4;

describe('the example of a job service', function () {
  this.timeout(200_000);
  const directory = sharedDirectory();
  const at = (name: string): string => path.join(directory.path, name);
  const starts = (): string[] => fs.readFileSync(at('starts'), 'utf8').split('\n').filter(Boolean);
  let cluster: GuardedCluster;
  let token: string;

  /** Follows the steps at the top of the example's spec. */
  async function deploy(): Promise<void> {
    const bundle = ['server.mjs', '--platform', 'node', '--dir', 'dist'];
    execFileSync(path.resolve('node_modules/.bin/rolldown'), bundle, { cwd: directory.path, stdio: 'pipe' });
    const { code, stdout, stderr } = await cluster.cli(
      token,
      'apply',
      '-f',
      at('service.yaml'),
      '--var',
      'principal=ann',
    );
    assert.equal(code, 0, stdout + stderr);
  }

  const instances = async () => (await cluster.operator.services.get('job-service')).instances;

  let turn = 0;
  /** Repeats the request at the next replica until one answers, as a client of the service would. */
  function call(id: string, init: RequestInit = {}): Promise<{ status: number; text: string }> {
    return cluster.waitFor(`an answer about ${id}`, async () => {
      const all = await instances();
      const { ip, ports } = all[turn++ % all.length]!;
      const response = await fetch(`http://${ip}:${ports[0]!.port}/jobs/${id}`, init).catch(() => undefined);
      if (response === undefined || response.status === 503) return false;
      return { status: response.status, text: await response.text() };
    });
  }

  before(async () => {
    cluster = await GuardedCluster.start({ masters: 1, agents: 1 });
    const policy = {
      name: 'deploy',
      rules: [{ actions: ['service.*'], names: ['job-service'] }],
    };
    const { putPolicies, createToken } = authService.methods;
    await cluster.operator.invoke(putPolicies, { policies: [policy] });
    ({ token } = await cluster.operator.invoke(createToken, {
      principal: 'ann',
      policies: ['deploy', 'framework'],
    }));
    fs.chmodSync(directory.path, 0o755);
    fs.copyFileSync(`${EXAMPLE}/server.mjs`, at('server.mjs'));
    fs.mkdirSync(at('node_modules'));
    fs.symlinkSync(path.resolve(), at('node_modules/tepui'));
    fs.writeFileSync(at('starts'), '');
    fs.chmodSync(at('starts'), 0o666);
    // Each job records its start, and then waits for the test.
    const spec = parse(fs.readFileSync(`${EXAMPLE}/service.yaml`, 'utf8')) as { env: Record<string, string> };
    const gate = `echo "$INPUT" >> ${at('starts')}; until [ -e ${at('go')} ]; do sleep 0.2; done`;
    const env = {
      JOB_COMMAND: `${gate}; ${spec.env['JOB_COMMAND']}`,
      PATH: `${path.dirname(process.execPath)}:/usr/bin:/bin`,
    };
    fs.writeFileSync(
      at('service.yaml'),
      stringify({ ...spec, env, update: { stableFor: 0.2 }, drainDelay: 0 }),
    );
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  it('loses and repeats no job when it is upgraded while jobs run, wait and arrive', async () => {
    await deploy();
    const inputs = new Map<string, string>();
    const submit = async (): Promise<void> => {
      const id = `job-${inputs.size}`;
      inputs.set(id, id + ' word'.repeat(inputs.size));
      const { status, text } = await call(id, { method: 'PUT', body: inputs.get(id)! });
      assert.equal(status, 202, text);
    };
    while (inputs.size < 2 * MAX_RUNNING) await submit();
    await cluster.waitFor('running jobs', async () => starts().length === MAX_RUNNING);
    const old = (await instances()).map(({ id }) => id);
    assert.equal(old.length, 2);

    fs.appendFileSync(at('server.mjs'), "process.title = 'version 2';\n");
    const upgrade = deploy();
    // One more job arrives whenever the set of replicas changes.
    let seen = '';
    await Promise.all([
      upgrade,
      cluster.waitFor('the end of the old replicas', async () => {
        const now = await instances();
        const state = now.map(({ id, state }) => id + state).join();
        if (state !== seen) await submit();
        seen = state;
        return now.every(({ id }) => !old.includes(id));
      }),
    ]);

    // The tokens that submitted the first jobs have ended, and half of those jobs have yet to start.
    assert.equal(starts().length, MAX_RUNNING);
    fs.writeFileSync(at('go'), '');
    for (const [id, input] of inputs) {
      assert.equal((await call(id, { method: 'PUT', body: input })).status, 202);
      assert.deepEqual(await call(id), { status: 200, text: `${input.split(' ').length}\n` });
    }
    assert.deepEqual(starts().sort(), [...inputs.values()].sort());
    assert.equal((await call('absent')).status, 404);
  });
});
