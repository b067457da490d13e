import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { raiseBoxCpuWeight } from '../../../../chaos/hosts/box.js';
import { ACCOUNT, REGISTRY, Registry } from '../../root/images/registry.js';
import { LoopbackCluster } from '../../../support/loopback-cluster.js';
import { TEPUI, TepuiProcess } from '../../../support/tepui-process.js';

const OLD = process.env['OLD_PROGRAM']!;
const OLD_VERSION = process.env['OLD_VERSION']!;
const MASTER = '127.0.0.1:5060';

const PROJECT = `
name: shop
x-tepui: { update: { stableFor: 0.2 }, drainDelay: 0 }
x-server: &server { image: "\${IMAGE}", command: httpd -f -p 80 -h /www, stop_grace_period: 0s }
services:
  plain: { <<: *server, volumes: [data:/data], configs: [page] }
  borrower: { <<: *server, volumes_from: [plain] }
  published: { <<: *server, ports: ['8080:80', '127.0.0.1:5140:5140/udp'] }
  tuned:
    <<: *server
    tty: true
    stdin_open: true
    pids_limit: 50
    cpu_shares: 512
    oom_score_adj: 1000
    uts: host
    dns_search: other.test
    dns_opt: [attempts:1]
    networks: [closed]
    secrets: [{ source: key, uid: '7', mode: 0400 }]
  worker: { <<: *server, command: 'true', restart: 'no', tty: true, pids_limit: 50, cpu_shares: 512 }
networks: { closed: { internal: true } }
volumes: { data: { name: named } }
configs: { page: { file: page.txt } }
secrets: { key: { environment: IMAGE } }
`;

describe(`a Compose project that release ${OLD_VERSION} deployed`, () => {
  const cluster = new LoopbackCluster();
  const registry = new Registry(path.join(cluster.dir, 'registry'));
  const operator = cluster.connect({ addresses: [MASTER], timeoutMs: 60_000 });
  const cwd = path.join(cluster.dir, 'shop');
  const env: Record<string, string> = {
    HOME: cluster.dir,
    TEPUI_MASTERS: MASTER,
    TEPUI_TIMEOUT: '60',
    DOCKER_HOST: `unix://${cluster.dir}/none.sock`,
  };
  let deployed: string[];

  async function run(
    args: readonly string[],
    expected: number = 0,
    program: string = TEPUI,
  ): Promise<string> {
    const { code, stdout, stderr } = await new TepuiProcess(args, { program, cwd, env }).whenEnded;
    assert.equal(code, expected, stdout + stderr);
    return stdout;
  }

  /** Returns the ids of the services' instances, with the start times of their processes. */
  async function containers(): Promise<string[]> {
    const found: string[] = [];
    for (const name of ['shop/plain', 'shop/borrower', 'shop/published', 'shop/tuned']) {
      const started = await cluster.waitFor('the agent answers', () =>
        run(['exec', name, '--', 'cut', '-d', ' ', '-f22', '/proc/1/stat']),
      );
      found.push(`${(await operator.services.get(name)).instances[0]!.id} ${started}`);
    }
    return found;
  }

  before(async () => {
    raiseBoxCpuWeight();
    await registry.start();
    env['IMAGE'] = registry.push('base');
    fs.mkdirSync(cwd);
    fs.writeFileSync(path.join(cwd, 'compose.yaml'), PROJECT);
    fs.writeFileSync(path.join(cwd, 'page.txt'), 'page');
    const network = { range: '10.208.0.0/16', virtualRange: '10.209.0.0/16' };
    const registries = [{ host: REGISTRY, insecure: true, ...ACCOUNT }];
    cluster.launch('master', { id: 'm1', members: { m1: '127.0.0.1:5070' }, network }, { program: OLD });
    cluster.launch(
      'agent',
      {
        id: 'a1',
        masters: [MASTER],
        hostname: '127.0.0.1',
        containers: { registries },
        resources: { cpus: 4, mem: 4096 },
      },
      { program: OLD },
    );
    await cluster.waitFor(
      'the agent is registered',
      async () => (await operator.agents()).items.length === 1,
    );
    await run(['apply'], 0, OLD);
    deployed = await containers();
  });

  after(async () => {
    registry.stop();
    await cluster.stop();
  });

  it('has no difference while the master or the agent is old', async () => {
    assert.equal(await run(['diff']), '');
    await cluster.end('m1');
    cluster.start('master', 'm1');
    assert.deepEqual(await containers(), deployed);
    assert.equal(await run(['diff']), '');
  });

  it('keeps its containers through the upgrade', async () => {
    // Only signal the agent, since closing its lifeline would also end its task supervisor.
    cluster.signal('a1', 'SIGTERM');
    await cluster.processes.get('a1')!.whenEnded;
    cluster.start('agent', 'a1');
    assert.deepEqual(await containers(), deployed);
  });

  it("gets Docker's restarts at the next apply, which starts no task", async () => {
    const taskIds = async (): Promise<string[]> => (await operator.tasks()).items.map(({ id }) => id).sort();
    const before = await taskIds();
    assert.match(await run(['diff'], 1), /~ restart.keepFiles: false → true/);
    await run(['apply']);
    assert.deepEqual([await containers(), await taskIds()], [deployed, before]);
    assert.equal(await run(['diff']), '');
  });

  it('has no service left after delete', async () => {
    await run(['delete']);
    const { items } = await operator.services.list({ prefix: 'shop/' });
    assert.deepEqual(
      items.map(({ name, state }) => `${name} ${state}`),
      [],
    );
  });
});
