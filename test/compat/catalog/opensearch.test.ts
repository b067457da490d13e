import assert from 'node:assert/strict';
import { eventually } from '../../support/eventually.js';
import { PackageCluster, TIMEOUT_MS } from './cluster.js';
import { requestOverTls } from './https-request.js';

const POLL_MS = 500;

interface Hits {
  readonly hits: { readonly hits: readonly { readonly _source: { readonly message: string } }[] };
}

describe('opensearch with two nodes', () => {
  let cluster: PackageCluster;
  let addresses: string[];
  let authorization: string;
  let certificate: string;
  before(async () => (cluster = await PackageCluster.start({ agents: 1 })));
  after(() => cluster.stop());

  async function request(method: string, path: string, body?: object): Promise<string> {
    const { status, text } = await requestOverTls(addresses[1]!, certificate, {
      method,
      path,
      authorization,
      body,
    });
    assert.ok(status < 300, text);
    return text;
  }
  const nodes = () => request('GET', '/_cat/nodes?h=name,id&full_id&s=name');
  async function found(): Promise<number> {
    await request('POST', '/notes/_refresh');
    return (JSON.parse(await request('GET', '/notes/_count?q=text:hello')) as { count: number }).count;
  }

  it('installs, forms one cluster, and finds what was indexed', async () => {
    await cluster.install('opensearch', 'nodes=2', 'user=nobody');
    addresses = (await cluster.endpoints('opensearch'))['http']!.split(',');
    authorization = `Basic ${btoa(`opensearch:${await cluster.password('opensearch')}`)}`;
    certificate = await cluster.certificate('opensearch');
    assert.match(await nodes(), /^node-0 .*\nnode-1 /);
    for (let i = 0; i < 20; i++) await request('PUT', `/notes/_doc/${i}`, { text: `hello ${i}` });
    assert.equal(await found(), 20);
  });

  it('answers no client without the password', async () => {
    for (const login of ['', `Basic ${btoa('opensearch:')}`])
      for (const path of ['/', '/notes/_search']) {
        const { status } = await requestOverTls(addresses[0]!, certificate, { path, authorization: login });
        assert.equal(status, 401, path);
      }
  });

  it('passes the checks that OpenSearch enforces on other addresses than loopback, if the host allows enough files', async () => {
    const { id } = (await cluster.instances('opensearch/node'))[0]!;
    const log = await cluster.tepui('logs', id);
    assert.match(log, /\] started$/m);
    assert.doesNotMatch(log, /WARN.*BootstrapChecks(?!.*max file descriptors).*/);
  });

  it('brings a killed node back with its id and data after the leader is killed', async () => {
    const before = await nodes();
    await cluster.killLeaderAndInstance('opensearch/node', 1);
    assert.equal(await request('GET', '/_cat/health?h=status'), 'green\n');
    assert.equal(await nodes(), before);
    assert.equal(await found(), 20);
  });

  it('restarts one node at a time, and ends with all shards assigned', async () => {
    const before = (await cluster.instances('opensearch/node')).map(({ id }) => id);
    assert.doesNotMatch(await cluster.run('opensearch', 'restart'), / 0 running/);
    assert.ok((await cluster.instances('opensearch/node')).every(({ id }) => !before.includes(id)));
    assert.equal(await request('GET', '/_cat/health?h=status'), 'green\n');
    assert.equal(await found(), 20);
  });

  describe('and opensearch-logs', () => {
    /** The lines of one task's stream, once the last of them can be found. */
    async function shipped(stream: string, last: string): Promise<string[]> {
      const search = async (): Promise<string[] | false> => {
        const filter = [{ prefix: { task: 'talker.' } }, { term: { stream } }];
        const query = { query: { bool: { filter } }, sort: ['offset'], size: 10_000 };
        const { hits } = JSON.parse(await request('POST', '/task-logs-*/_search', query)) as Hits;
        const lines = hits.hits.map(({ _source }) => _source.message);
        return lines.includes(last) && lines;
      };
      await eventually(search, TIMEOUT_MS, `the line ${last}`, POLL_MS);
      await request('POST', '/task-logs-*/_refresh');
      return (await search()) || [];
    }
    const inTalker = async (command: string) =>
      cluster.tepui('exec', (await cluster.instances('talker'))[0]!.id, '--', 'sh', '-c', command);
    const NUMBERS = Array.from({ length: 2500 }, (_, i) => String(i + 1));
    const ODD = 'a "quoted"\tC:\\ größe';

    it("finds the lines of a task's stdout and stderr, and deletes only old indexes", async () => {
      for (const index of ['task-logs-2001-01-01', 'task-logs-2001-notes']) await request('PUT', `/${index}`);
      await cluster.install('opensearch-logs');
      const command = 'seq 2500; printf %s "$ODD" >&2; exec sleep 1000';
      await cluster.operator.services.apply([{ name: 'talker', command, env: { ODD } }]);
      assert.deepEqual(await shipped('stdout', '2500'), NUMBERS);
      assert.deepEqual(await shipped('stderr', ODD), [ODD]);
      assert.match(await request('GET', '/task-logs-*/_count?q=message:quoted'), /"count":1,/);
      assert.equal(await request('GET', '/_cat/indices/task-logs-2001*?h=index'), 'task-logs-2001-notes\n');
      await request('DELETE', '/task-logs-2001-notes');
      assert.match(await cluster.attempt('opensearch-logs/shipper', 'id -u'), /^[1-9]/);
    });

    it('goes on where it stopped after a restart and a rotation, and follows no link', async () => {
      await request('POST', '/task-logs-*/_delete_by_query?refresh', { query: { match_all: {} } });
      await cluster.tepui('upgrade', 'opensearch-logs', '--set', 'days=8');
      await inTalker('echo private > private; rm stderr; ln -s private stderr');
      await inTalker('echo rotated >> stdout; mv stdout stdout.1; echo newest > stdout');
      assert.deepEqual((await shipped('stdout', 'newest')).sort(), ['newest', 'rotated']);
      assert.match(await request('GET', '/task-logs-*/_count?q=task:talker*'), /"count":2,/);
      await cluster.tepui('services', 'remove', 'talker');
    });
  });

  describe('when it is uninstalled', () => {
    it('leaves no process or reservation', () => cluster.uninstallAll('opensearch-logs', 'opensearch'));
  });
});

describe("release 0.5.0's opensearch", () => {
  let cluster: PackageCluster;
  before(async () => (cluster = await PackageCluster.start({ masters: 1, agents: 1 })));
  after(() => cluster.stop());

  it('keeps its documents when it gets a password, and then admits no node without it', async () => {
    await cluster.installRelease05('opensearch', 'nodes=1');
    const note = async () => `http://${(await cluster.endpoints('opensearch'))['http']}/notes/_doc/1`;
    await fetch(await note(), {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: '{"a":"kept"}',
    });
    await cluster.turnAuthOn('opensearch/node');
    const authorization = `Basic ${btoa(`opensearch:${await cluster.password('opensearch')}`)}`;
    assert.match(await (await fetch(await note(), { headers: { authorization } })).text(), /kept/);
    assert.equal((await fetch(await note())).status, 401);

    const { id, ports } = (await cluster.instances('opensearch/node'))[0]!;
    const transport = ports.find(({ name }) => name === 'transport')!.port;
    const { spec } = await cluster.operator.services.get('opensearch/node');
    const config = `{cluster.name: opensearch, node.roles: [data], http.port: {{ ports.http }}, transport.port: {{ ports.transport }}, discovery.seed_hosts: ['127.0.0.1:${transport}'], logger.org.opensearch.discovery: debug }`;
    const { uris, env, mem, files } = spec!;
    await cluster.operator.services.apply([
      {
        name: 'stranger',
        user: 'nobody',
        command: 'mkdir data && exec bash start.sh',
        uris,
        env,
        mem,
        ports: ['http', 'transport'],
        files: files.map((one) => (one.path.endsWith('.yml') ? { ...one, content: config } : one)),
      },
    ]);
    const isRefused = async () =>
      /Log in as the user/.test(await cluster.tepui('logs', 'stranger', '--tail', '1000'));
    await eventually(
      async () => (await cluster.instances('stranger'))[0]?.ready && isRefused(),
      TIMEOUT_MS,
      `a refusal by ${id}`,
      3000,
    );
  });
});
