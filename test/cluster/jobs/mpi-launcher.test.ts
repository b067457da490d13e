// Tags: slow
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import type { RankLink } from '../../../lib/agent/gangs/launcher/channel.js';
import { launch } from '../../../lib/agent/gangs/launcher/client.js';
import { Operator } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { filesContaining } from '../../support/file-search.js';

const WAIT_MS = 120_000;

/** What rank 0 of one attempt has. */
interface RankZero {
  readonly env: Record<string, string>;
  readonly credential: string;
  readonly links: readonly RankLink[];
}

describe('the MPI launcher on a secure cluster', function () {
  this.timeout(2 * WAIT_MS);
  let dev: DevCluster;
  let operator: Operator;
  let [first, other] = [] as unknown as [RankZero, RankZero];
  const at = (name: string): string => path.join(dev.dir, name);

  /** Rank 0 exits with the code that is written to the file `NAME.ATTEMPT.exit`. */
  function command(name: string): string {
    const file = `${at(name)}.$TEPUI_JOB_ATTEMPT`;
    return `env > ${file}.new; mv ${file}.new ${file}; until [ -s ${file}.exit ]; do sleep 0.2; done; exit $(cat ${file}.exit)`;
  }

  async function rankZero(name: string, attempt: number): Promise<RankZero> {
    const lines = await eventually(() => fs.readFileSync(at(`${name}.${attempt}`), 'utf8'), WAIT_MS);
    const env = Object.fromEntries(
      lines.split('\n').map((line) => line.split(/=(.*)/, 2)),
    ) as RankZero['env'];
    const [credential] = /[^' ]*credential\.json/.exec(fs.readFileSync(env['TEPUI_MPI_LAUNCHER']!, 'utf8'))!;
    const { launches } = JSON.parse(fs.readFileSync(credential, 'utf8')) as { launches: RankLink[] };
    return { env, credential, links: launches };
  }

  function run({ env }: RankZero, args: string[], input = ''): [number | null, string, string] {
    const options = { env, cwd: env['MESOS_SANDBOX']!, input, encoding: 'utf8', maxBuffer: 1 << 24 } as const;
    const { status, stdout, stderr } = spawnSync(env['TEPUI_MPI_LAUNCHER']!, args, options);
    return [status, stdout, stderr];
  }

  async function assertRefused(target: RankLink, secret: string): Promise<void> {
    await assert.rejects(
      launch([{ ...target, secret }], [target.name, `touch ${at('intruder')}`]),
      /refused the credential/,
    );
    assert.equal(fs.existsSync(at('intruder')), false);
  }

  before(async () => {
    dev = await DevCluster.start({ masters: 1, agents: 2, secure: true });
    operator = new Operator({ ...dev.connection, timeoutMs: WAIT_MS });
    const job = { kind: 'job', cpus: 0.1, retries: 1, retryDelay: 0, network: 'host' } as const;
    await operator.services.apply([
      { ...job, name: 'first', count: 3, gang: { mpi: true }, command: command('first') },
      {
        ...job,
        name: 'other',
        count: 2,
        gang: { mpi: true, rankZeroCommand: command('other') },
        command: ['sh', '-c', 'echo own > marker; exec sleep 600'],
      },
    ]);
    [first, other] = [await rankZero('first', 1), await rankZero('other', 1)];
  });
  after(async () => {
    operator.close();
    await dev.stop();
  });

  it('runs a command in each rank of the host file, with its streams and exit code', () => {
    const hosts = fs.readFileSync(first.env['TEPUI_MPI_HOSTFILE']!, 'utf8');
    assert.equal(hosts, 'localhost slots=1\nrank1 slots=1\nrank2 slots=1\n');
    const line = 'test . -ef $MESOS_SANDBOX && echo $TEPUI_JOB $RANK; echo oops >&2; exit 3';
    assert.deepEqual(run(first, ['rank1', line]), [3, 'first 1\n', 'oops\n']);
    assert.deepEqual(run(first, ['-x', 'rank2', line]), [3, 'first 2\n', 'oops\n']);
    const large = 'x'.repeat(3_000_000);
    assert.ok(run(first, ['rank1', 'cat'], large)[1] === large);
    assert.match(run(first, ['rank3', 'true'])[2], /rank3 is no other rank of this gang/);
  });

  it('also serves a rank that has a command of its own', () => {
    assert.deepEqual(run(other, ['rank1', 'until [ -s marker ]; do sleep 0.1; done; cat marker']), [
      0,
      'own\n',
      '',
    ]);
  });

  it('refuses the credential of another job or rank, and a caller without one', async () => {
    const [one, two] = first.links as [RankLink, RankLink];
    await assertRefused(one, other.links[0]!.secret);
    await assertRefused(one, two.secret);
    const request = Buffer.from(
      JSON.stringify({ command: `touch ${at('intruder')}`, directory: '/', sandbox: '/', launcher: '' }),
    );
    const plain = net.connect(one.port, one.address).on('error', () => {});
    plain
      .end(Buffer.concat([Buffer.from([0, 0, 0, request.length >> 8, request.length & 255]), request]))
      .resume();
    await once(plain, 'close').catch(() => {});
    assert.match(
      run(first, ['rank1', '$TEPUI_MPI_LAUNCHER rank2 true'])[2],
      /only rank 0 can start commands/,
    );
    assert.equal(fs.existsSync(at('intruder')), false);
  });

  it('has its secrets in no data directory, sandbox or environment', () => {
    for (const { secret } of first.links) assert.deepEqual(filesContaining(dev.dir, secret), []);
  });

  it('works while neither a master nor an agent answers', () => {
    const ids = ['m1', ...dev.announcement.agents.map(({ id }) => id)];
    for (const id of ids) dev.signal(id, 'SIGSTOP');
    try {
      assert.deepEqual(run(first, ['rank2', 'echo $RANK']), [0, '2\n', '']);
    } finally {
      for (const id of ids) dev.signal(id, 'SIGCONT');
    }
  });

  it('refuses the credential of an earlier attempt, and stops the other ranks when rank 0 succeeds', async () => {
    fs.writeFileSync(at('first.1.exit'), '1');
    const second = await rankZero('first', 2);
    assert.deepEqual(run(second, ['rank1', 'echo $TEPUI_JOB_ATTEMPT']), [0, '2\n', '']);
    await assertRefused(second.links[0]!, first.links[0]!.secret);
    assert.equal(fs.existsSync(first.credential), false);
    fs.writeFileSync(at('first.2.exit'), '0');
    const { state, gang } = await operator.jobs.wait('first', 0);
    assert.deepEqual(
      [state, ...gang!.ranks.map((rank) => rank.state)],
      ['succeeded', 'succeeded', 'stopped', 'stopped'],
    );
    assert.equal(await text(operator.jobs.taskFiles(gang!.ranks[1]!).logs()), '');
  });
});
