// Tags: slow
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { parseResources, toMesos } from '../../../lib/base/resources/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { filesContaining } from '../../support/file-search.js';
import { OperatedCluster, TIMEOUT_MS } from '../../support/operated-cluster.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { tepui, type Ending } from '../../support/tepui-process.js';

const AGENT = { resources: { cpus: 4, mem: 1024 } };
const VALUE = randomBytes(18).toString('base64url');
/** Tasks show that they have a value by its checksum, so that their sandboxes do not contain it. */
const SUM = createHash('sha256').update(VALUE).digest('hex');
const HASH = `${process.execPath} -p "crypto.createHash('sha256').update(fs.readFileSync(0)).digest('hex')"`;
const HAS_VARIABLE = `test "$(printf %s "$PASSWORD" | ${HASH})" = ${SUM}`;
const HAS_FILE = `test "$(${HASH} < conf/password)" = ${SUM}`;

const isPlentiful = (one: mesos.Resource): boolean => one.name === 'cpus' && one.scalar!.value > 2;
const SIZE = toMesos(parseResources('cpus:0.1;mem:32')).map((one) => ({
  ...one,
  allocation_info: { role: 'db' },
}));

function using(
  value: string,
  reference: mesos.SecretReference = { name: 'team/db' },
): Pick<mesos.TaskInfo, 'command' | 'container'> {
  const secret = { type: 'REFERENCE', reference } as const;
  return {
    command: { value, environment: { variables: [{ name: 'PASSWORD', type: 'SECRET', secret }] } },
    container: {
      type: 'MESOS',
      volumes: [{ container_path: 'conf/password', mode: 'RO', source: { type: 'SECRET', secret } }],
    },
  };
}

describe('secrets', function () {
  this.timeout(300_000);
  const scratch = tempDirectory();
  let cluster: OperatedCluster;

  function cli(command: string, ...args: string[]): Promise<Ending> {
    const env = { TEPUI_MASTERS: cluster.grpcAddresses.join(), TEPUI_TIMEOUT: '60' };
    return tepui([...command.split(' '), ...args], { env, before: `exec < ${scratch.path}/input` });
  }

  async function set(name: string, input: string | Buffer, ...flags: string[]): Promise<Ending> {
    fs.writeFileSync(path.join(scratch.path, 'input'), input);
    return cli('secrets set', name, ...flags);
  }

  const run = (id: string, task: Partial<mesos.TaskInfo>, state: mesos.TaskState = 'TASK_FINISHED') =>
    cluster.run(id, isPlentiful, () => ({ resources: SIZE, ...task }), state);

  before(async () => {
    cluster = await OperatedCluster.start();
    await cluster.restartAgent(AGENT);
    assert.equal((await set('team/db', `\uFEFF${VALUE}\r\n`)).code, 0);
    assert.equal((await set('team/json', JSON.stringify({ user: 'a', password: VALUE }))).code, 0);
  });

  after(async () => {
    await cluster.stop();
    scratch.remove();
  });

  it('reach a task as a variable and as a file, whole or by key, also after a failover', async () => {
    await cluster.startFailover();
    const whole = await run('whole', using(`${HAS_VARIABLE} && ${HAS_FILE}`));
    assert.equal(whole.state, 'TASK_FINISHED', whole.message);
    const keyed = await run('keyed', using(HAS_VARIABLE, { name: '/team/json', key: 'password' }));
    assert.equal(keyed.state, 'TASK_FINISHED', keyed.message);
  });

  it('reach the tasks of a pod, and a custom executor', async () => {
    const task = {
      name: 'member',
      task_id: { value: 'member' },
      resources: SIZE,
      ...using(`${HAS_VARIABLE} && ${HAS_FILE}`),
    };
    await cluster.accept(isPlentiful, ({ agent_id }) => ({
      type: 'LAUNCH_GROUP',
      launch_group: {
        executor: { type: 'DEFAULT', executor_id: { value: 'pod' }, resources: SIZE },
        task_group: { tasks: [{ ...task, agent_id }] },
      },
    }));
    assert.equal((await cluster.update('member', 'TASK_FINISHED')).state, 'TASK_FINISHED');
    const proof = path.join(scratch.path, 'executor-had-it');
    const executor = {
      executor_id: { value: 'own' },
      ...using(`${HAS_VARIABLE} && ${HAS_FILE} && touch ${proof}`),
    };
    await run('of-executor', { executor });
    assert.ok(fs.existsSync(proof));
  });

  it('reach a job through its spec', async () => {
    const file = path.join(scratch.path, 'job.json');
    const proof = path.join(scratch.path, 'job-had-it');
    const command = `${HAS_VARIABLE} && ${HAS_FILE} && touch ${proof}`;
    const secrets = { secrets: { PASSWORD: 'team/db' }, secretFiles: { 'conf/password': 'team/db' } };
    fs.writeFileSync(
      file,
      JSON.stringify({ kind: 'job', name: 'uses', command, cpus: 0.1, mem: 32, ...secrets }),
    );
    const { code, stderr } = await cli('apply', '-f', file, '--detach');
    assert.equal(code, 0, stderr);
    // The test's own framework must let go of its offers.
    await cluster.offer(() => fs.existsSync(proof));
  });

  it('fail the launch with the cause if one is missing, lacks the key, or is no text', async () => {
    await set('binary', Buffer.of(1, 0, 255), '--file', '-');
    const causes = [
      [{ name: 'absent' }, /there is no secret absent/],
      [{ name: 'team/json', key: 'constructor' }, /secret team\/json has no key constructor/],
      [{ name: 'team/db', key: 'x' }, /secret team\/db is not a JSON object/],
      [{ name: 'binary' }, /variable PASSWORD is not text; use a volume/],
      [{ name: '../x' }, /reference.name is "..\/x"; use up to 200 letters/],
    ] as const;
    for (const [i, [reference, cause]] of causes.entries()) {
      const { state, message = '' } = await run(`bad-${i}`, using('true', reference));
      assert.match(state, /TASK_FAILED|TASK_ERROR/);
      assert.match(message, cause);
    }
  });

  describe('of a task that runs', () => {
    before(async () => {
      // Mocha runs this after the tests below, which change the value.
      await set('team/db', VALUE);
      const { state, message } = await run('server', using('sleep 600'), 'TASK_RUNNING');
      assert.equal(state, 'TASK_RUNNING', message);
    });

    it('are in no data directory, snapshot, log line, listing or sandbox', async () => {
      const snapshot = await cli('snapshot save', path.join(cluster.dir, 'backup'));
      assert.equal(snapshot.code, 0, snapshot.stderr);
      const listings = [
        (await cli('secrets', '--json')).stdout,
        (await cli('tasks', '--all', '--json')).stdout,
        (await cluster.request('/state')).text,
        (await cluster.request('/api/v1', { type: 'GET_STATE' })).text,
        JSON.stringify(cluster.updates),
      ];
      assert.match(listings[0]!, /"name":"team\/db"/);
      fs.writeFileSync(path.join(cluster.dir, 'listings'), listings.join('\n'));
      // The search sees what is stored in the clear.
      const named = filesContaining(cluster.dir, 'team/json').map((file) => path.relative(cluster.dir, file));
      for (const place of ['m1/raft', 'm2/raft', 'm3/raft', 'backup', 'listings'])
        assert.ok(
          named.some((file) => file.startsWith(place)),
          `${place} is not among ${named.join()}`,
        );
      assert.deepEqual(filesContaining(cluster.dir, VALUE), []);
      const read = await cli('files show', 'server', 'conf/password');
      assert.match(read.stderr, /agents do not serve it/);
    });

    it('keep their value for exec after a change and a restart of the agent, and go with the task', async () => {
      await set('team/db', 'changed');
      await cluster.restartAgent(AGENT);
      await eventually(
        async () => (await cli('exec', 'server', '--', 'sh', '-c', HAS_VARIABLE)).code === 0,
        TIMEOUT_MS,
      );
      const links = path.join(cluster.agentDir, 'meta/secrets');
      const [directory] = fs.readdirSync(links).map((name) => fs.readlinkSync(path.join(links, name)));
      assert.notDeepEqual(filesContaining(directory!, VALUE), []);
      assert.equal((await cli('tasks kill', 'db', 'server')).code, 0);
      await cluster.update('server', 'TASK_KILLED');
      assert.equal(fs.existsSync(directory!), false);
    });
  });

  it('keep the final line break of a piped key or binary value', async () => {
    const values = [
      Buffer.from('-----BEGIN\nabc\n-----END\n'),
      Buffer.from([0xef, 0xbb, 0xbf, 0xff, 0x0d, 0x0a]),
    ];
    for (const [i, value] of values.entries()) {
      assert.equal((await set('team/db', value)).code, 0);
      const sum = createHash('sha256').update(value).digest('hex');
      const command = { value: `test "$(${HASH} < conf/password)" = ${sum}` };
      const same = await run(`exact-${i}`, { ...using(''), command });
      assert.equal(same.state, 'TASK_FINISHED');
    }
  });

  it('are deleted once, and refused when empty or too large', async () => {
    assert.equal((await cli('secrets delete', 'team/json')).stdout, 'deleted secret team/json\n');
    assert.match((await cli('secrets delete', 'team/json')).stderr, /there is no secret team\/json/);
    assert.match((await set('empty', '\n')).stderr, /the value is empty/);
    assert.match((await set('large', 'x'.repeat(600_000))).stderr, /600000 bytes; the limit is 524288/);
  });
});
