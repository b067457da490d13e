// Tags: slow
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../../chaos/cluster/ports.js';
import { SYSTEM } from '../../../lib/client/internal/index.js';
import { OPEN_ACL, ZooKeeper, socketWires } from '../../../lib/client/zookeeper/index.js';
import { logOf, txn } from '../../unit/programs/import/source-files.js';
import { eventually } from '../../support/eventually.js';
import { NEW_SESSION, RawSession } from '../../support/raw-session.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, tepui } from '../../support/tepui-process.js';

const IDS = [1, 2, 3];
const LARGEST_BYTES = 4 << 20;
const TWO_HOURS_MS = 7_200_000;
const WAIT_MS = 90_000;
const PERSISTENT = { kind: 'persistent', sequential: false } as const;

describe('three masters that take over from a ZooKeeper ensemble', function () {
  this.timeout(300_000);
  let directory: ReturnType<typeof tempDirectory>;
  let addresses: string[];
  const masters: TepuiProcess[] = [];
  const clients: ZooKeeper[] = [];

  async function run(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await tepui(args, { cwd: directory.path });
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  /** Repeated if an election costs its connection. */
  function create(at: number, znode: string, data: Uint8Array | null = null): Promise<unknown> {
    const client = clients[at]!;
    return eventually(
      () =>
        client.create({ path: znode, data, acl: OPEN_ACL, kind: PERSISTENT }).catch(() => client.stat(znode)),
      WAIT_MS,
    );
  }

  before(async () => {
    directory = tempDirectory();
    const file = (name: string): string => path.join(directory.path, name);
    const ports = await freePorts(9);
    addresses = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
    const servers = IDS.map((id, i) => `server.${id}=127.0.0.1:${ports[3 + i]}:1;${addresses[i]}`);
    const limits = [
      `jute.maxbuffer=${LARGEST_BYTES}`,
      `maxSessionTimeout=${TWO_HOURS_MS}`,
      'znode.container.checkIntervalMs=100',
    ];
    writeFileSync(file('zoo.cfg'), [...servers, ...limits].join('\n'));
    mkdirSync(file('zookeeper'));
    writeFileSync(
      file('zookeeper/log.1'),
      logOf(1, [txn.create('/q', 1), txn.create('/q/log-0000000009', 10)]),
    );
    await run('import', 'zookeeper', 'zookeeper', '--out', 'zookeeper.snap');
    await run('snapshot', 'restore', 'zookeeper.snap', '--members', 'm1,m2,m3', '--dir', 'restored');
    for (const [i, id] of IDS.entries()) {
      await run(
        'config',
        'import',
        'zoo.cfg',
        '--server-id',
        `${id}`,
        '--data-dir',
        file(`restored/m${id}`),
        '--out',
        `m${id}.yaml`,
      );
      const config = parse(readFileSync(file(`m${id}.yaml`), 'utf8')) as { listen: object };
      writeFileSync(
        file(`m${id}.yaml`),
        stringify({
          ...config,
          listen: { ...config.listen, grpc: `127.0.0.1:${ports[6 + i]}`, http: 'off' },
        }),
      );
    }
    for (const [i, id] of IDS.entries()) {
      masters.push(new TepuiProcess(['master', '--config', file(`m${id}.yaml`)]));
      const options = {
        servers: [addresses[i]!],
        timeoutMs: WAIT_MS,
        sessionTimeoutMs: WAIT_MS,
        credentials: [],
        maxRequestBytes: LARGEST_BYTES,
      };
      clients.push(new ZooKeeper(options, { connect: socketWires(null), world: SYSTEM }));
    }
    await Promise.all(clients.map((client) => client.sync('/')));
  });

  after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await Promise.all(masters.map((master) => master.end()));
    directory.remove();
  });

  it('go on with the next sequential name', async () => {
    const kind = { kind: 'persistent', sequential: true } as const;
    assert.equal(
      (await clients[0]!.create({ path: '/q/log-', data: null, acl: OPEN_ACL, kind })).path,
      '/q/log-0000000010',
    );
  });

  it('all grant a session of two hours', async () => {
    for (const address of addresses) {
      await eventually(async () => {
        const session = await RawSession.open(address, NEW_SESSION, 2 * TWO_HOURS_MS);
        session.destroy();
        return session.greeting?.timeoutMs === TWO_HOURS_MS;
      }, WAIT_MS);
    }
  });

  it('all take a long name, and a value as large as the limit allows', async () => {
    const data = new Uint8Array(LARGEST_BYTES - 5_000).fill(7);
    for (const at of clients.keys()) {
      const znode = `/${String(at).repeat(4_298)}`;
      await create(at, znode, data);
      const reader = clients[(at + 1) % clients.length]!;
      await reader.sync('/');
      assert.equal(Buffer.compare((await reader.get(znode)).data!, data), 0);
    }
  });

  it('show by `zk diff` how two subtrees differ', async () => {
    for (const znode of ['/a', '/b', '/a/left', '/b/right', '/a/skipped', '/a/both']) await create(0, znode);
    await create(0, '/b/both', Buffer.from('other'));
    const args = [
      'zk',
      'diff',
      `${addresses[0]}/a`,
      `${addresses[1]}/b`,
      '--ignore-stat',
      '--exclude',
      '/skipped',
      '--timeout',
      '60',
    ];
    const { code, stdout } = await tepui(args);
    assert.equal(stdout, '/both: data\n/left: only in A\n/right: only in B\n4 znodes compared, 3 differ\n');
    assert.equal(code, 1);
  });
});
