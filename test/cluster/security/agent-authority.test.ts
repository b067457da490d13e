// Tags: slow
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { freeAddress } from '../../../chaos/cluster/ports.js';
import { Operator } from '../../../lib/client/index.js';
import { channelCredentials, GrpcChannel } from '../../../lib/protocol/net/index.js';
import { agentService, peerService } from '../../../lib/protocol/wire/index.js';
import { authority, certificate, type Identity } from '../../support/certificates.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const LIMIT_MS = 30_000;

describe('A real master whose agents have an authority of their own', function () {
  this.timeout(60_000);
  const directory = tempDirectory();
  const ofMasters = authority('masters');
  const ofAgents = authority('agents');
  const ofNextAgents = authority('next-agents');
  const m1 = certificate('m1', ['127.0.0.1', 'tepui://master/m1'], ofMasters, 'masters');
  const a1 = certificate('a1', [], ofAgents, 'agents');
  const processes: TepuiProcess[] = [];
  let grpc: string;
  let peer: string;
  let operator: Operator;

  function write(name: string, bytes: Uint8Array | string): string {
    const file = path.join(directory.path, name);
    writeFileSync(file, bytes);
    return file;
  }

  function start(
    kind: 'master' | 'agent',
    id: string,
    own: Identity,
    settings: object,
    trust: object = {},
  ): void {
    const files = { cert: write(`${id}.pem`, own.cert), key: write(`${id}.key`, own.key) };
    const tls = { ...files, ca: path.join(directory.path, 'masters.pem'), ...trust };
    const config = { id, dataDir: path.join(directory.path, id), tls, ...settings };
    processes.unshift(new TepuiProcess([kind, '--config', write(`${id}.yaml`, stringify(config))]));
  }

  before(async () => {
    [grpc, peer] = [await freeAddress(), await freeAddress()];
    write('masters.pem', ofMasters.cert);
    const listen = { grpc, peer, zookeeper: 'off', http: 'off' };
    start(
      'master',
      'm1',
      m1,
      { listen, members: { m1: peer } },
      { agentCa: write('agents.pem', Buffer.concat([ofAgents.cert, ofNextAgents.cert])) },
    );
    operator = new Operator({ addresses: [grpc], tls: { ca: ofMasters.cert.toString() } });
    await eventually(() => operator.agents(), LIMIT_MS, 'a master that serves');
  });

  after(async () => {
    operator.close();
    for (const one of processes) await one.end('SIGINT');
    directory.remove();
  });

  /**
   * Opens a stream to that listener with the certificate and sends nothing. Returns the code of the error that ends it,
   * if any.
   */
  async function endOf(listener: 'agents' | 'peers', own: Identity): Promise<string | undefined> {
    const credentials = channelCredentials({ ...own, ca: ofMasters.cert }, true);
    const channel = new GrpcChannel(listener === 'agents' ? grpc : peer, { credentials });
    const stream =
      listener === 'agents'
        ? channel.open(agentService.methods.connect)
        : channel.open(peerService.methods.stream);
    try {
      return await new Promise((resolve) => {
        stream.listen({ message: () => resolve('answered'), closed: (error) => resolve(error?.code) });
        stream.end();
      });
    } finally {
      channel.close();
    }
  }

  it('registers an agent of that authority', async () => {
    start('agent', 'a1', a1, { masters: [grpc], resources: { cpus: 1, mem: 64 } });
    await eventually(async () => (await operator.agents()).items.length === 1, LIMIT_MS, 'the agent');
  });

  it('registers one of the second authority in that file too, so that one can replace the other', async () => {
    const a2 = certificate('a2', [], ofNextAgents, 'next-agents');
    start('agent', 'a2', a2, { masters: [grpc], resources: { cpus: 1, mem: 64 } });
    const registered = async () => (await operator.agents()).items.some(({ name }) => name === 'a2');
    await eventually(registered, LIMIT_MS, 'the agent');
  });

  it('takes the certificate of a master for that of no agent', async () => {
    assert.equal(await endOf('agents', m1), 'UNAUTHENTICATED');
  });

  it("refuses an agent's certificate at the peer port", async () => {
    assert.equal(await endOf('peers', a1), 'UNREACHABLE');
    assert.equal(await endOf('peers', m1), undefined);
  });
});
