// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import { Responder } from '../../../lib/workloads/dns/responder.js';
import { DnsServer } from '../../../lib/workloads/dns/server.js';
import { eventually } from '../../support/eventually.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const TIMEOUT_MS = 120_000;
const [DB, MISSING, HERE] = ['0.db.service.tepui', 'missing.service.tepui', '127.0.0.1'];

describe('DNS while masters are absent', function () {
  this.timeout(3 * TIMEOUT_MS);
  const offset = suiteOffset(3);
  const processes = new Map<string, TepuiProcess>();
  /** The task supervisor and the resolver hold their lifelines. */
  const formerAgents: TepuiProcess[] = [];
  const dns = new Map<string, string>();
  const upstream = new DnsServer(
    new Responder({
      domains: ['example.test'],
      ttlSeconds: 1,
      lookup: () => [{ host: '192.0.2.1' }],
      resolve: async () => [],
      onError: () => {},
    }),
  );
  let directory: ReturnType<typeof tempDirectory>;
  let operator: Operator;

  const configFile = (id: string) => path.join(directory.path, `${id}.json`);
  const start = (id: string) =>
    processes.set(id, new TepuiProcess([id === 'a1' ? 'agent' : 'master', '--config', configFile(id)]));

  /** The address, or the code of the error. */
  function ask(id: string, name: string): Promise<string> {
    const resolver = new Resolver({ tries: 1, timeout: 20_000 });
    resolver.setServers([dns.get(id)!]);
    return resolver.resolve4(name).then(String, ({ code }: NodeJS.ErrnoException) => code!);
  }

  const answers = (id: string, name: string, expected: string) =>
    eventually(
      async () => (await ask(id, name)) === expected,
      TIMEOUT_MS,
      `${id} says ${expected} to ${name}`,
      100,
    );

  /** Two masters, so that each is cut off without the other. m2 gives old answers for a second, and m1 for an hour. */
  before(async () => {
    directory = tempDirectory();
    const at = (port: number) => `${HERE}:${port + offset()}`;
    const [members, masters] = [{ m1: at(5070), m2: at(5170) }, [at(5060), at(5160)]];
    const write = (id: string, config: { listen: { dns: string }; [key: string]: unknown }): void => {
      dns.set(id, config.listen.dns);
      writeFileSync(
        configFile(id),
        JSON.stringify({ id, dataDir: path.join(directory.path, id), ...config }),
      );
      start(id);
    };
    for (const [i, [id, peer]] of Object.entries(members).entries()) {
      const listen = { grpc: masters[i], peer, zookeeper: 'off', http: 'off', dns: at(5053 + 100 * i) };
      write(id, { listen, members, dns: { maxStaleSeconds: [3600, 1][i] } });
    }
    const listen = { http: 'off', dns: at(5253) };
    write('a1', { masters, listen, dns: { forwarders: [`${HERE}:${await upstream.start(HERE, 0)}`] } });
    operator = new Operator({ addresses: masters, timeoutMs: TIMEOUT_MS });
    await answers('a1', MISSING, 'ENOTFOUND');
  });

  after(async () => {
    operator.close();
    upstream.stop();
    await Promise.all([...processes].map(([id, one]) => one.end(id === 'a1' ? 'SIGINT' : 'SIGKILL')));
    for (const agent of formerAgents) agent.sever();
    directory.remove();
  });

  it('knows a service everywhere as soon as it is applied', async () => {
    await operator.services.apply([
      { name: 'db', command: 'exec sleep 600', stateful: true, cpus: 0.01, mem: 32 },
    ]);
    for (const code of await Promise.all([...dns.keys()].map((id) => ask(id, DB))))
      assert.notEqual(code, 'ENOTFOUND');
    for (const id of dns.keys()) await answers(id, 'db.service.tepui', HERE);
  });

  it("answers at an agent with the masters' other names, and forwards the rest", async () => {
    const names = ['leader.mesos', MISSING, 'www.example.test'];
    assert.deepEqual(await Promise.all(names.map((name) => ask('a1', name))), [
      HERE,
      'ENOTFOUND',
      '192.0.2.1',
    ]);
  });

  it('answers at an agent whose process is frozen, killed or stopped', async () => {
    const both = () => Promise.all([DB, 'www.example.test'].map((name) => ask('a1', name)));
    processes.get('a1')!.child.kill('SIGSTOP');
    assert.deepEqual([await ask('a1', MISSING), ...(await both())], ['ESERVFAIL', HERE, '192.0.2.1']);
    for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
      const agent = processes.get('a1')!;
      agent.child.kill(signal);
      await agent.whenEnded;
      assert.deepEqual(await both(), [HERE, '192.0.2.1']);
      formerAgents.push(agent);
      start('a1');
      await answers('a1', MISSING, 'ENOTFOUND');
    }
  });

  it('stops giving old answers at a master that is cut off, logs why, and recovers', async () => {
    await processes.get('m1')!.end('SIGKILL');
    assert.equal(await ask('m2', MISSING), 'ESERVFAIL');
    await answers('m2', DB, 'ESERVFAIL');
    const log = path.join(directory.path, 'm2', 'log.jsonl');
    await eventually(() => /cannot reach a leader.*SERVFAIL/.test(readFileSync(log, 'utf8')), TIMEOUT_MS);
    start('m1');
    for (const id of ['m1', 'm2']) await answers(id, DB, HERE);
  });

  it('gives old answers within the stated time, but never NXDOMAIN', async () => {
    await processes.get('m2')!.end('SIGKILL');
    assert.deepEqual([await ask('m1', MISSING), await ask('m1', DB)], ['ESERVFAIL', HERE]);
  });

  it('answers SERVFAIL at a master that starts without a leader', async () => {
    await processes.get('m1')!.end('SIGKILL');
    start('m1');
    await answers('m1', MISSING, 'ESERVFAIL');
    assert.equal(await ask('m1', DB), 'ESERVFAIL');
  });

  it('answers from its saved copy at an agent that starts while all masters are down', async () => {
    await processes.get('m1')!.end('SIGKILL');
    await processes.get('a1')!.end('SIGINT');
    await answers('a1', DB, 'ECONNREFUSED');
    start('a1');
    await answers('a1', DB, HERE);
    const names = ['db.service.tepui', MISSING, 'leader.mesos', 'www.example.test'];
    assert.deepEqual(await Promise.all(names.map((name) => ask('a1', name))), [
      HERE,
      'ESERVFAIL',
      'ESERVFAIL',
      '192.0.2.1',
    ]);
  });
});
