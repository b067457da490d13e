// Tags: slow
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import path from 'node:path';
import { channelCredentials, GrpcChannel } from '../../../lib/protocol/net/index.js';
import { agentService, operatorService, peerService } from '../../../lib/protocol/wire/index.js';
import { authority, certificate, type Identity } from '../../support/certificates.js';
import { LoopbackCluster, freeListeners, type Listeners } from '../../support/loopback-cluster.js';
import { TIMEOUT_MS } from '../../support/program.js';

describe("a master with auth and an operator's CA", function () {
  this.timeout(2 * TIMEOUT_MS);
  const ca = authority('ca');
  const issue = (name: string, ...names: string[]): Identity =>
    certificate(name, ['127.0.0.1', ...names], ca, 'ca');
  const [master, agent] = [issue('m1', 'tepui://master/m1'), issue('a1', 'tepui://agent/a1')];
  const client = issue('alice');
  let cluster: LoopbackCluster;
  let listen: Listeners;

  beforeEach(async () => {
    cluster = new LoopbackCluster();
    listen = await freeListeners();
  });

  afterEach(() => cluster.stop());

  function save(name: string, bytes: Buffer): string {
    writeFileSync(path.join(cluster.dir, name), bytes);
    return path.join(cluster.dir, name);
  }

  async function start(own: Identity, more: object = {}): Promise<void> {
    const tls = { cert: save('m1.pem', own.cert), key: save('m1.key', own.key), ca: save('ca.pem', ca.cert) };
    const members = { m1: listen.peer };
    cluster.launch('master', { id: 'm1', listen, members, tls: { ...tls, ...more }, auth: {} });
    await cluster.waitFor('a leader', async () => (await httpStatus('/readyz', client)) === 200);
  }

  function httpStatus(page: string, own: Identity): Promise<number | undefined> {
    return new Promise((resolve) => {
      get(`https://${listen.http}${page}`, { ...own, ca: ca.cert, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      ).on('error', () => resolve(undefined));
    });
  }

  /** Tries the agents' service, the peer port and a call that every policy allows. */
  async function opened(own: Identity): Promise<string[]> {
    const credentials = channelCredentials({ ...own, ca: ca.cert }, true);
    const [grpc, peer] = [listen.grpc, listen.peer].map((at) => new GrpcChannel(at, { credentials }));
    const streams = {
      agent: () => grpc!.open(agentService.methods.connect),
      peer: () => peer!.open(peerService.methods.stream),
    };
    const names: string[] = [];
    for (const [name, open] of Object.entries(streams)) {
      const stream = open();
      const error = await new Promise((closed) => {
        stream.listen({ message: () => undefined, closed });
        stream.end();
      });
      if (error === null) names.push(name);
    }
    await grpc!.call(operatorService.methods.status, { member: '' }, { deadlineMs: TIMEOUT_MS }).then(
      () => names.push('status'),
      () => undefined,
    );
    for (const channel of [grpc, peer]) channel!.close();
    return names;
  }

  it('takes a certificate for an agent or a master only if it names one', async () => {
    await start(master);
    assert.deepEqual(await opened(client), []);
    assert.deepEqual(await opened(agent), ['agent', 'status']);
    assert.deepEqual(await opened(master), ['peer', 'status']);
  });

  it("takes any certificate of tls.agentCa for an agent's, and none of tls.ca", async () => {
    const ofAgents = authority('agents');
    await start(master, { agentCa: save('agents.pem', ofAgents.cert) });
    assert.deepEqual(await opened(certificate('a1', [], ofAgents, 'agents')), ['agent', 'status']);
    assert.equal(await httpStatus('/v2/leader', client), 403);
  });

  it('takes a certificate without a name for both with tls.allowUnnamed', async () => {
    await start(client, { allowUnnamed: true });
    assert.deepEqual(await opened(client), ['agent', 'peer', 'status']);
  });
});
