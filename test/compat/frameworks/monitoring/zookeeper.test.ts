import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { stringify } from 'yaml';
import { freeAddress, freePort } from '../../../../chaos/cluster/ports.js';
import { OP } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { DevCluster } from '../../../support/dev-cluster.js';
import { eventually } from '../../../support/eventually.js';
import { Program, TIMEOUT_MS } from '../../../support/program.js';
import type { RawSession } from '../../../support/raw-session.js';
import { RealZooKeeper } from '../../../support/real-zookeeper.js';
import { ask, create, openSession, setRequest } from '../../../support/zookeeper-client.js';
import { goEnv } from '../../clients/conformance/go-tools.js';
import { javaHome, mavenJars, pipPackage, python } from '../install.js';
import { SERVER_NEEDS, jars } from '../zookeeper-import/trees.js';

const PARSERS = path.resolve('test/compat/frameworks/monitoring/parsers');
const GO_MOD = `module parsers

go 1.26

require (
	github.com/go-zookeeper/zk v1.0.4
	github.com/influxdata/telegraf v1.34.4
)
`;

/** What the rules of ZooKeeper's Monitor Guide compare with their thresholds, apart from the one for elections. */
const WATCHED = [
  'znode_count',
  'num_alive_connections',
  'approximate_data_size /1024 /1024',
  'watch_count',
  'open_file_descriptor_count',
  'rate(fsynctime_sum[1m])',
  'rate(snapshottime_sum[5m])',
  'avg_latency',
];
const ELECTION = 'increase(election_time_count[5m]) > 0';

describe("ZooKeeper's monitoring tools", () => {
  let dev: DevCluster;
  let session: RawSession;
  let prometheus: Program | undefined;

  async function lastLine(program: Program): Promise<unknown> {
    assert.equal(await program.exited, 0, program.tail);
    return JSON.parse(program.lines.at(-1)!);
  }

  before(async () => {
    debianPackages('prometheus');
    dev = await DevCluster.start();
  });

  beforeEach(async () => {
    session = await openSession(dev.master('m1').zk!, TIMEOUT_MS);
  });

  afterEach(() => session.destroy());

  after(async () => {
    await prometheus?.end();
    await dev.stop();
  });

  it('go-zookeeper and Telegraf read srvr, cons and mntr', async () => {
    const cwd = path.join(dev.dir, 'go');
    mkdirSync(cwd);
    writeFileSync(path.join(cwd, 'go.mod'), GO_MOD);
    copyFileSync(path.join(PARSERS, 'main.go'), path.join(cwd, 'main.go'));
    const build = new Program('go', ['build', '-mod=mod', '-buildvcs=false', '.'], { cwd, env: goEnv() });
    assert.equal(await build.exited, 0, build.tail);
    const { zk } = dev.master('m1');
    const idle = await openSession(zk!, TIMEOUT_MS);
    await ask(idle, { op: OP.ping });
    const read = (await lastLine(new Program(path.join(cwd, 'parsers'), [zk!]))) as {
      ok: boolean;
      mode: string;
      version: string;
      operations: string[];
      state: string;
      fields: Record<string, unknown>;
    };
    idle.destroy();
    assert.deepEqual([read.ok, read.mode], [true, read.state]);
    assert.match(read.version, /^3\.8\.0-tepui-\d+\.\d+\.\d+/);
    assert.ok(read.operations.includes('PING'), read.operations.join());
    const texts = Object.keys(read.fields).filter((name) => typeof read.fields[name] !== 'number');
    assert.deepEqual(texts, ['peer_state', 'version']);
    assert.ok(Number(read.fields['cnt_fsynctime']) > 0);
  });

  it("ZooKeeper 3.9 has each of a follower's metrics under the same name, in mntr and for Prometheus", async () => {
    const classPath = jars(
      'org.apache.zookeeper:zookeeper-prometheus-metrics:3.9.4',
      'org.eclipse.jetty:jetty-servlet:9.4.57.v20241219',
      ...SERVER_NEEDS,
    );
    const port = await freePort();
    const provider = {
      'metricsProvider.className': 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
      'metricsProvider.httpHost': '127.0.0.1',
      'metricsProvider.httpPort': port,
    };
    const servers = [{ '4lw.commands.whitelist': 'srvr,mntr' }, provider].map(
      (settings, i) => new RealZooKeeper(path.join(dev.dir, `zookeeper${i}`), { classPath, settings }),
    );
    const mntr = (address: string): Promise<string> =>
      text(connect(Number(address.split(':')[1]), '127.0.0.1').end('mntr'));
    const scrape = async (address: string): Promise<string> =>
      (await fetch(`http://${address}/metrics`)).text();
    // The Java library ends each list of labels with a comma.
    const names = (lines: string): string[] =>
      lines.replaceAll(',}', '}').match(/^(?!tepui_|process_|nodejs_)\w\S*/gm) ?? [];
    const onlyInFirst = (ours: string, theirs: string): string[] =>
      names(ours).filter((name) => !names(theirs).includes(name));
    try {
      await Promise.all(servers.map((one) => one.start()));
      const { leader } = await dev.operator.status();
      const { zk, http } = dev.master(leader === 'm1' ? 'm2' : 'm1');
      // A standalone server lacks these.
      assert.deepEqual(onlyInFirst(await mntr(zk!), await mntr(servers[0]!.address)), [
        'zk_peer_state',
        'zk_quorum_size',
      ]);
      assert.deepEqual(onlyInFirst(await scrape(http!), await scrape(`127.0.0.1:${port}`)), ['quorum_size']);
    } finally {
      await Promise.all(servers.map((one) => one.kill()));
    }
  });

  it('kazoo reads the version', async () => {
    const script = `import sys, kazoo.client
client = kazoo.client.KazooClient(sys.argv[1])
client.start(60)
print(list(client.server_version()))`;
    const env = { PYTHONPATH: pipPackage('kazoo==2.10.0') };
    assert.deepEqual(
      await lastLine(new Program(python(), ['-Bc', script, dev.zooKeeper], { env })),
      [3, 8, 0],
    );
  });

  it('Solr finds a healthy ensemble', async () => {
    const classPath = `${mavenJars('org.apache.solr:solr-core:9.8.1')}/*`;
    const args = [
      '-XX:TieredStopAtLevel=1',
      '-cp',
      classPath,
      path.join(PARSERS, 'SolrStatus.java'),
      dev.zooKeeper,
    ];
    const java = new Program(path.join(javaHome(), 'bin/java'), args);
    const { status, mode, ensembleSize, errors } = (await lastLine(java)) as Record<string, unknown>;
    assert.deepEqual([status, mode, ensembleSize, errors], ['green', 'ensemble', 3, undefined]);
  });

  it("Prometheus has a value for each of the Monitor Guide's nine rules, and sees an election", async () => {
    const [address, file] = [await freeAddress(), path.join(dev.dir, 'prometheus.yml')];
    const targets = dev.announcement.masters.map(({ http }) => http);
    const job = { job_name: 'zookeeper', scrape_interval: '1s', static_configs: [{ targets }] };
    writeFileSync(file, stringify({ scrape_configs: [job] }));
    prometheus = new Program('prometheus', [
      `--config.file=${file}`,
      `--web.listen-address=${address}`,
      `--storage.tsdb.path=${path.join(dev.dir, 'tsdb')}`,
    ]);
    const matches = async (expression: string): Promise<number> => {
      const reply = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expression)}`);
      return ((await reply.json()) as { data: { result: unknown[] } }).data.result.length;
    };
    await create(session, '/watched');
    await ask(session, { op: OP.exists, path: '/', watch: true });
    for (const expression of WATCHED) {
      const rises = async (): Promise<boolean> => {
        await ask(session, setRequest('/watched', 'x'));
        return (await matches(`${expression} > 0`)) > 0;
      };
      await eventually(rises, TIMEOUT_MS, expression);
    }
    const inSeconds = 'tepui_log_sync_duration_seconds_sum';
    assert.ok((await matches(`fsynctime_sum / ${inSeconds} > 500 < 2000`)) > 0, 'the unit is milliseconds');
    await eventually(async () => (await matches('increase(election_time_count[5m])')) === 3, TIMEOUT_MS);
    await dev.killLeader();
    await eventually(async () => (await matches(ELECTION)) >= 2, TIMEOUT_MS);
  });
});
