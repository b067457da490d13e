import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { DAY_MS } from '../../../../lib/base/primitives/index.js';
import { dialGrpc } from '../../../../lib/client/connection/grpc.js';
import { probeMasters } from '../../../../lib/client/internal/index.js';
import { socketWires } from '../../../../lib/client/zookeeper/wire.js';
import type { CertificateIdentity } from '../../../../lib/protocol/net/index.js';
import { CertificateAuthority, newAuthority, newKeyPair } from '../../../../lib/cluster/pki/index.js';
import { authority, certificate, type Identity } from '../../../support/certificates.js';

const [DIALLED, PRIVATE] = ['127.0.0.1', '192.0.2.1'];

/** Each resolves with whether the client accepts the server. */
const CLIENTS: Record<string, (address: string, ca: string) => Promise<boolean>> = {
  'a gRPC client': (address, ca) => {
    const connection = dialGrpc({ ca })(address);
    return new Promise<boolean>((resolve, reject) => {
      connection.ready(30_000, (error) =>
        error === null || error.code === 'TLS' ? resolve(error === null) : reject(error),
      );
    }).finally(() => connection.close());
  },
  'a ZooKeeper client': (address, ca) =>
    new Promise((resolve) => {
      const open = (): void => {
        resolve(true);
        wire.destroy();
      };
      const wire = socketWires({ ca })(address, { open, data: () => {}, closed: () => resolve(false) });
    }),
  'the probe of an address': async (address, ca) => (await probeMasters([address], ca))[0]!.kind !== 'failed',
};

async function issue(
  by: CertificateAuthority,
  kind: CertificateIdentity['kind'],
  host: string,
  name = 'one',
): Promise<Identity> {
  const { publicKey, privateKey } = newKeyPair();
  const cert = await by.issue({
    identity: { kind, name },
    publicKey,
    hosts: [host],
    nowMs: Date.now(),
    lifetimeMs: DAY_MS,
  });
  return { cert: Buffer.from(cert), key: Buffer.from(privateKey) };
}

for (const [client, connects] of Object.entries(CLIENTS)) {
  describe(`${client} that expects a master`, () => {
    let own: CertificateAuthority, rotated: CertificateAuthority, foreign: CertificateAuthority;

    before(async () => {
      const first = await newAuthority([], Date.now());
      own = new CertificateAuthority([first]);
      rotated = new CertificateAuthority([first, await newAuthority([first], Date.now())]);
      foreign = new CertificateAuthority([await newAuthority([], Date.now())]);
    });

    async function accepts(identity: Identity, ca: string = own.bundle): Promise<boolean> {
      const server = createSecureServer(identity).listen(0, DIALLED);
      await once(server, 'listening');
      return connects(`${DIALLED}:${(server.address() as AddressInfo).port}`, ca).finally(
        () => void server.close(),
      );
    }

    it('accepts a master of its cluster at any address, also after a rotation of the CA', async () => {
      assert.equal(await accepts(await issue(own, 'master', PRIVATE)), true);
      assert.equal(await accepts(await issue(rotated, 'master', PRIVATE)), true);
    });

    it('refuses the other certificates of that CA, whatever their names', async () => {
      assert.equal(await accepts(await issue(own, 'agent', DIALLED)), false);
      assert.equal(await accepts(await issue(own, 'agent', DIALLED, 'a, URI:tepui://master/m1')), false);
      assert.equal(await accepts(await issue(own, 'client', DIALLED)), false);
    });

    it('refuses a master of another cluster', async () => {
      assert.equal(await accepts(await issue(foreign, 'master', DIALLED)), false);
    });

    it("checks the address if the CA is the operator's", async () => {
      const company = authority('company');
      const acceptsFor = (host: string) =>
        accepts(certificate('m1', [host, 'tepui://master/m1'], company, 'company'), company.cert.toString());
      assert.deepEqual([await acceptsFor(DIALLED), await acceptsFor(PRIVATE)], [true, false]);
    });
  });
}
