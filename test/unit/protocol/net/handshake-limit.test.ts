import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type ConnectionOptions } from 'node:tls';
import { DAY_MS } from '../../../../lib/base/primitives/index.js';
import {
  GrpcServer,
  gateHandshakes,
  serverContext,
  serverCredentials,
  type TlsMaterial,
} from '../../../../lib/protocol/net/index.js';
import { newKeyPair } from '../../../../lib/cluster/pki/certificates/authority.js';
import { CertificateAuthority, newAuthority } from '../../../../lib/cluster/pki/index.js';
import { slowChain } from '../../../support/certificates.js';

describe("a listener that trusts only the cluster's own CA", () => {
  let master: TlsMaterial;

  // The longest chain that the cluster makes: that of a master with many names, while the CA is being replaced.
  before(async () => {
    const first = await newAuthority([], Date.now());
    const authority = new CertificateAuthority([first, await newAuthority([first], Date.now())]);
    const { publicKey, privateKey } = newKeyPair();
    const hosts = ['127.0.0.1', ...Array.from({ length: 20 }, (_, i) => `master-${i}.rack.example.org`)];
    const order = { publicKey, hosts, nowMs: Date.now(), lifetimeMs: DAY_MS };
    const cert = await authority.issue({ ...order, identity: { kind: 'master', name: 'm1' } });
    master = { cert: Buffer.from(cert), key: Buffer.from(privateKey), ca: Buffer.from(authority.bundle) };
  });

  function isGreeted(port: number, own: ConnectionOptions): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = connect({ host: '127.0.0.1', port, ...own, ca: master.ca, ALPNProtocols: ['h2'] });
      socket.on('error', () => {}).on('close', () => resolve(false));
      socket.once('data', () => {
        resolve(true);
        socket.destroy();
      });
    });
  }

  const greeted = async (port: number): Promise<boolean[]> => [
    await isGreeted(port, master),
    await isGreeted(port, slowChain(17)),
  ];

  it('takes the longest chain of that CA, and closes the connection of one of 8 KB', async () => {
    const options = { ...serverContext(master), requestCert: true, rejectUnauthorized: false };
    const server = gateHandshakes(
      createServer(options, (socket) => socket.on('error', () => {}).end('hello')),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const found = await greeted((server.address() as AddressInfo).port);
    server.close();
    assert.deepEqual(found, [true, false]);
  });

  it('does so for gRPC too', async () => {
    const server = new GrpcServer({
      credentials: serverCredentials(master, 'optional'),
      messageLimitBytes: 1024,
    });
    const found = await greeted(await server.listen('127.0.0.1', 0));
    await server.stop(0);
    assert.deepEqual(found, [true, false]);
  });
});
