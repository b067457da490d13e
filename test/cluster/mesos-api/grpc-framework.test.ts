// Tags: slow
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { GrpcChannel, channelCredentials } from '../../../lib/protocol/net/index.js';
import { coordinationService } from '../../../lib/protocol/wire/index.js';
import { ROOT } from '../../unit/docs/pages.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';

const EXAMPLE = 'examples/frameworks/grpc.mjs';
/** More than one agent runs at once, so that launches continue after the failover. */
const TASKS = 100;
const FINISHED = Array.from({ length: TASKS }, (_, n) => `grpc-${n} TASK_FINISHED`).sort();

describe(`${EXAMPLE}, beside only protos/ and the gRPC packages`, function () {
  this.timeout(240_000);
  let work: ReturnType<typeof tempDirectory>;
  let cluster: DevCluster;

  before(async () => {
    work = tempDirectory();
    for (const name of [EXAMPLE, 'protos'])
      cpSync(path.join(ROOT, name), path.join(work.path, name), { recursive: true });
    mkdirSync(path.join(work.path, 'node_modules/@grpc'), { recursive: true });
    for (const name of ['node_modules/@grpc/grpc-js', 'node_modules/@grpc/proto-loader'])
      symlinkSync(path.join(ROOT, name), path.join(work.path, name));
    cluster = await DevCluster.start({ agents: 1 });
  });

  after(async () => {
    await cluster.stop();
    work.remove();
  });

  it('finishes each task once, although its session ends', async () => {
    const addresses = cluster.grpcAddresses;
    const framework = new Program(process.execPath, [EXAMPLE, addresses.join(','), String(TASKS)], {
      cwd: work.path,
    });
    await framework.next('');
    const session = /session ([0-9a-f]{16})/.exec(framework.stderr)![1]!;
    const channel = new GrpcChannel(addresses[0]!, { credentials: channelCredentials(null, false) });
    await channel.call(coordinationService.methods.closeSession, { session }).finally(() => channel.close());
    const { code, stderr } = await framework.whenEnded;
    assert.equal(code, 0, stderr);
    assert.equal(stderr.match(/opened session/g)?.length, 2, stderr);
    assert.deepEqual(framework.lines.toSorted(), FINISHED);
  });

  for (const signal of ['SIGSTOP', 'SIGKILL'] as const)
    it(`finishes each task once and removes itself, although the leader that serves it gets ${signal}`, async () => {
      const leader = await cluster.process.until(
        async () => (await cluster.operator.status()).leader ?? false,
        'a leader',
      );
      const { grpc } = cluster.master(leader);
      const addresses = [...new Set([grpc, ...cluster.grpcAddresses])].join(',');
      const framework = new Program(process.execPath, [EXAMPLE, addresses, String(TASKS)], {
        cwd: work.path,
      });
      await framework.next('');
      cluster.signal(leader, signal);
      const { code, stderr } = await framework.whenEnded;
      if (signal === 'SIGSTOP') cluster.signal(leader, 'SIGCONT');
      assert.equal(code, 0, stderr);
      assert.ok(stderr.includes(grpc), `it lost its stream: ${stderr}`);
      assert.deepEqual(framework.lines.toSorted(), FINISHED);
      const { items } = await cluster.operator.frameworks();
      assert.deepEqual(new Set(items.map(({ state }) => state)), new Set(['removed']));
    });
});
