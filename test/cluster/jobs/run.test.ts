// Tags: slow, ci
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const LIMIT_MS = 30_000;

function command(cluster: DevCluster, ...argv: string[]): TepuiProcess {
  return new TepuiProcess(argv, { env: cluster.env });
}

const running = ({ lines }: TepuiProcess): number =>
  lines.filter((line) => line.includes('"TASK_RUNNING"')).length;
const last = ({ lines }: TepuiProcess): unknown => JSON.parse(lines.at(-1) ?? 'null');

describe('tepui run on a real cluster', function () {
  this.timeout(120_000);
  let cluster: DevCluster;
  let directory: string;
  let operator: Operator;

  before(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'tepui-run-'));
    cluster = await DevCluster.start({ agents: 2, respawn: true });
    operator = new Operator({ addresses: cluster.grpcAddresses });
  });

  after(async () => {
    operator.close();
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  it('runs every instance once and exits 0, while the leader is killed', async () => {
    const script = `echo run >> ${directory}/$TEPUI_TASK_ID; sleep 3`;
    const run = command(
      cluster,
      'run',
      '--name',
      'once',
      '--instances',
      '20',
      '--json',
      '--',
      'sh',
      '-c',
      script,
    );
    await eventually(() => running(run) >= 5, LIMIT_MS);
    const { leader } = await operator.status();
    cluster.signal(leader ?? '', 'SIGKILL');
    assert.equal(await run.exited, 0);
    assert.deepEqual(last(run), { finished: 20, failed: 0, lost: 0 });
    const files = readdirSync(directory);
    assert.equal(files.length, 20);
    for (const file of files) assert.equal(readFileSync(path.join(directory, file), 'utf8'), 'run\n', file);
  });

  it('exits 1 when a task fails, and launches it again with --retries', async () => {
    const run = command(
      cluster,
      'run',
      '--name',
      'bad',
      '--retries',
      '1',
      '--json',
      '--',
      'sh',
      '-c',
      'exit 3',
    );
    assert.equal(await run.exited, 1);
    assert.match(run.stdout, /"task":"bad-0","state":"TASK_FAILED"/);
    assert.match(run.stdout, /"task":"bad-0\.1","state":"TASK_FAILED"/);
    assert.deepEqual(last(run), { finished: 0, failed: 1, lost: 0 });
  });

  it('kills its tasks and removes its framework at Ctrl-C, and exits 130', async () => {
    const run = command(
      cluster,
      'run',
      '--name',
      'long',
      '--instances',
      '3',
      '--json',
      '--',
      'sleep',
      '1000',
    );
    await eventually(() => running(run) === 3, LIMIT_MS);
    run.child.kill('SIGINT');
    assert.equal(await run.exited, 130);
    await eventually(async () => {
      const { items } = await operator.tasks();
      return items.length === 0;
    }, LIMIT_MS);
    const { items } = await operator.frameworks();
    assert.equal(items.find(({ name }) => name === 'long')?.state, 'removed');
  });
});
