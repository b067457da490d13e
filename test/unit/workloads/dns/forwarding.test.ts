import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import packets from 'dns-packet';
import { dnsClientFilter, nameserverFor } from '../../../../lib/agent/network/dns/clients.js';
import { Forwarder, upstreamsOf } from '../../../../lib/workloads/dns/index.js';
import { Responder, type ResponderOptions } from '../../../../lib/workloads/dns/responder.js';
import { DnsServer } from '../../../../lib/workloads/dns/server.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const MANY = Array.from({ length: 200 }, (_, i) => ({ host: `192.0.2.${i}` }));
const BRIDGE = '172.27.64.0/20';
const DNS = { listen: '0.0.0.0:53', domains: ['tepui'], ttlSeconds: 1, allow: ['10.90.0.0/16'] };

describe("an agent's DNS listener", () => {
  const servers: DnsServer[] = [];
  const errors: string[] = [];
  let upstream: number;

  function responder(domain: string, more: Partial<ResponderOptions> = {}): Responder {
    return new Responder({
      domains: [domain],
      ttlSeconds: 1,
      lookup: (name) => (name === 'www' ? [MANY[1]!] : name === 'many' ? MANY : null),
      resolve: async () => [],
      onError: (error) => errors.push((error as Error).message),
      ...more,
    });
  }

  function serve(one: Responder): Promise<number> {
    servers.push(new DnsServer(one));
    return servers.at(-1)!.start('127.0.0.1', 0);
  }

  function forwarding(ports: readonly number[]): Pick<ResponderOptions, 'forward'> {
    const forwarder = new Forwarder(() => ports.map((port) => ({ host: '127.0.0.1', port })));
    return { forward: (query, transport) => forwarder.forward(query, transport) };
  }

  async function client(ports: readonly number[]): Promise<Resolver> {
    const resolver = new Resolver({ tries: 1, timeout: 60_000 });
    resolver.setServers([`127.0.0.1:${await serve(responder('tepui', forwarding(ports)))}`]);
    return resolver;
  }

  before(async () => (upstream = await serve(responder('example.test'))));
  beforeEach(() => (errors.length = 0));
  after(() => servers.forEach((server) => server.stop()));

  it('forwards other names over UDP and TCP, and passes NXDOMAIN on', async () => {
    const resolver = await client([upstream]);
    assert.deepEqual(await resolver.resolve4('www.example.test'), ['192.0.2.1']);
    assert.equal((await resolver.resolve4('many.example.test')).length, MANY.length);
    await assert.rejects(resolver.resolve4('nothing.example.test'), { code: 'ENOTFOUND' });
  });

  it('goes on to the next resolver after one that refuses or sends only a wrong id, and stays there', async () => {
    let asked = 0;
    const liar = createSocket('udp4').on('message', (query, from) => {
      asked++;
      liar.send(packets.encode({ type: 'response', id: query.readUInt16BE(0) ^ 1 }), from.port, from.address);
    });
    await once(liar.bind(0, '127.0.0.1').unref(), 'listening');
    const resolver = await client([liar.address().port, await serve(responder('other.test')), upstream]);
    for (let i = 0; i < 2; i++) assert.deepEqual(await resolver.resolve4('www.example.test'), ['192.0.2.1']);
    assert.equal(asked, 1);
    liar.close();
  });

  it('answers SERVFAIL and says why when no resolver answers, and ends a loop of resolvers', async () => {
    await assert.rejects((await client([])).resolve4('www.example.test'), { code: 'ESERVFAIL' });
    assert.match(errors.join(), /no resolver answered/);
    const ports: number[] = [];
    const looping = await client(ports);
    ports.push(Number(looping.getServers()[0]!.split(':')[1]));
    await assert.rejects(looping.resolve4('www.example.test'), { code: 'ESERVFAIL' });
    assert.match(errors.join(), /check that none of those forwards to this agent/);
  });

  it('answers its host, its bridge and the allowed subnets, and refuses all others', async () => {
    const guarded = responder('tepui', { ...forwarding([upstream]), admits: dnsClientFilter(DNS, BRIDGE) });
    const codes = (from: string) =>
      Promise.all(
        ['www.tepui', 'www.example.test'].map(async (name) => {
          const query = packets.encode({ type: 'query', questions: [{ name, type: 'A' }] });
          return (await guarded.answer(query, 'udp', from))![3]! & 0xf;
        }),
      );
    for (const from of ['127.0.0.1', '::1', '172.27.79.9', '::ffff:172.27.64.2', '10.90.3.3'])
      assert.deepEqual(await codes(from), [0, 0], from);
    for (const from of ['172.27.80.1', '::ffff:203.0.113.9', '2001:db8::1', ''])
      assert.deepEqual(await codes(from), [5, 5], from);
  });

  it("leaves itself out of the host's resolvers, and refuses to be its own forwarder", () => {
    const directory = tempDirectory();
    const file = path.join(directory.path, 'resolv.conf');
    writeFileSync(
      file,
      'nameserver 127.0.0.53\n# nameserver 192.0.2.9\nnameserver 0.0.0.0\nnameserver 203.0.113.7\n',
    );
    const hosts = (listen: string) => upstreamsOf(listen, undefined, file)().map(({ host }) => host);
    assert.deepEqual(hosts('0.0.0.0:53'), ['203.0.113.7']);
    assert.deepEqual(hosts('203.0.113.7:53'), ['127.0.0.53']);
    assert.equal(hosts('0.0.0.0:5353').length, 3);
    assert.throws(() => upstreamsOf('[::]:5353', ['127.0.0.1:5353']), {
      code: 'CONFIG',
      message: /own listen\.dns/,
    });
    directory.remove();
  });

  it('is named in the resolv.conf of only those containers that it would answer', () => {
    const named = (listen: string, address: string, gateway: string) =>
      nameserverFor({ ...DNS, listen }, BRIDGE, { ips: [{ address, gateway }] });
    assert.equal(named('0.0.0.0:53', '172.27.64.2/20', '172.27.64.1'), '172.27.64.1');
    assert.equal(named('203.0.113.7:53', '10.90.0.2/16', '10.90.0.1'), '203.0.113.7');
    const unusable = [
      named('0.0.0.0:5353', '172.27.64.2/20', '172.27.64.1'),
      named('127.0.0.1:53', '172.27.64.2/20', '172.27.64.1'),
      named('203.0.113.7:53', '10.91.0.2/16', '10.91.0.1'),
      named('0.0.0.0:53', '10.90.0.2/16', '10.90.0.1'),
    ];
    assert.deepEqual(new Set(unusable), new Set([undefined]));
  });
});
