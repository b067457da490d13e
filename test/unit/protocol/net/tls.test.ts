import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  GrpcChannel,
  GrpcServer,
  channelCredentials,
  loadTls,
  renewCredentials,
  serverCredentials,
  type Caller,
  type ClientCertificates,
  type TlsMaterial,
} from '../../../../lib/protocol/net/index.js';
import { coordinationService } from '../../../../lib/protocol/wire/index.js';
import { authority, certificate, type Identity } from '../../../support/certificates.js';
import { resumedVersions } from '../../../support/resumption.js';

const ours = authority('ours');
const theirs = authority('theirs');
const server1 = materialOf(certificate('m1', ['127.0.0.1'], ours, 'ours'), ours);
const client1 = materialOf(certificate('a1', [], ours, 'ours'), ours);
const stranger = materialOf(certificate('a1', ['127.0.0.1'], theirs, 'theirs'), ours);

function materialOf(identity: Identity, trusted: Identity): TlsMaterial {
  return { ...identity, ca: trusted.cert };
}

function unexpected(): never {
  throw new Error('not called in this test');
}

describe('TLS', () => {
  const cleanUp: (() => Promise<void> | void)[] = [];
  let caller: Caller | null = null;

  afterEach(async () => {
    for (const step of cleanUp.splice(0)) await step();
    caller = null;
  });

  async function callWith(
    listener: { readonly material: TlsMaterial; readonly asks: ClientCertificates },
    material: TlsMaterial | null,
    identify: boolean,
  ): Promise<string> {
    const server = new GrpcServer({
      credentials: serverCredentials(listener.material, listener.asks),
      messageLimitBytes: 1 << 20,
    });
    server.add(coordinationService, {
      openSession: async (_, from) => {
        caller = from;
        return { session: 's', timeout_ms: 0, index: 0 };
      },
      closeSession: unexpected,
    });
    const port = await server.listen('127.0.0.1', 0);
    const channel = new GrpcChannel(`127.0.0.1:${port}`, {
      credentials: channelCredentials(material, identify),
    });
    cleanUp.push(() => server.stop(0));
    cleanUp.push(() => {
      channel.close();
    });
    const { openSession } = coordinationService.methods;
    return (await channel.call(openSession, { timeout_ms: 0 }, { deadlineMs: 5000 })).session;
  }

  it('lets in who proves to be of our authority, and says who it is', async () => {
    assert.equal(await callWith({ material: server1, asks: 'required' }, client1, true), 's');
    assert.equal(caller?.certificate?.subject.CN, 'a1');
  });

  it('at a listener that requires certificates, refuses clients without a valid one', async () => {
    const listener = { material: server1, asks: 'required' } as const;
    await assert.rejects(callWith(listener, client1, false));
    await assert.rejects(callWith(listener, stranger, true));
    await assert.rejects(callWith(listener, null, false));
    assert.equal(caller, null);
  });

  it("at a listener where certificates are optional, reports a client's certificate only if it is valid", async () => {
    const listener = { material: server1, asks: 'optional' } as const;
    assert.equal(await callWith(listener, client1, true), 's');
    assert.equal(caller?.certificate?.subject.CN, 'a1');
    assert.equal(await callWith(listener, client1, false), 's');
    assert.equal(caller?.certificate, null);
    assert.equal(await callWith(listener, stranger, true), 's');
    assert.equal(caller?.certificate, null);
  });

  it('resumes no TLS session there, nor after a renewal', async () => {
    const credentials = serverCredentials(server1, 'optional');
    const server = new GrpcServer({ credentials, messageLimitBytes: 1 << 20 });
    const port = await server.listen('127.0.0.1', 0);
    cleanUp.push(() => server.stop(0));
    assert.deepEqual(await resumedVersions(port, client1), []);
    renewCredentials(credentials, server1);
    assert.deepEqual(await resumedVersions(port, client1), []);
  });

  it('keeps clients from a server of another authority, before anything is sent', async () => {
    await assert.rejects(callWith({ material: stranger, asks: 'ignored' }, client1, false), { code: 'TLS' });
    assert.equal(caller, null);
  });

  it('keeps clients from a server whose certificate names another address', async () => {
    const elsewhere = materialOf(certificate('m2', ['127.0.0.9'], ours, 'ours'), ours);
    await assert.rejects(callWith({ material: elsewhere, asks: 'ignored' }, client1, false), { code: 'TLS' });
  });

  it('names the file that cannot be read, a key that does not fit, and an authority that is none', () => {
    const directory = mkdtempSync(join(tmpdir(), 'tepui-tls-'));
    cleanUp.push(() => {
      rmSync(directory, { recursive: true });
    });
    const files = {
      cert: join(directory, 'cert.pem'),
      key: join(directory, 'key.pem'),
      ca: join(directory, 'ca.pem'),
    };
    writeFileSync(files.cert, server1.cert);
    writeFileSync(files.ca, server1.ca);
    assert.throws(() => loadTls(files), { code: 'TLS', message: /tls\.key cannot be read.*key\.pem/ });
    writeFileSync(files.key, client1.key);
    assert.throws(() => loadTls(files), { code: 'TLS', message: /are not a certificate and its key/ });
    const { privateKey: ofAnotherKind } = generateKeyPairSync('ed25519');
    writeFileSync(files.key, ofAnotherKind.export({ type: 'pkcs8', format: 'pem' }));
    assert.throws(() => loadTls(files), { code: 'TLS', message: /are not a certificate and its key/ });
    writeFileSync(files.key, server1.key);
    assert.deepEqual(loadTls(files), server1);
    for (const text of ['', 'no certificate']) {
      writeFileSync(files.ca, text);
      assert.throws(() => loadTls(files), {
        code: 'TLS',
        message: /ca\.pem contains no self-signed root CA/,
      });
    }
    writeFileSync(files.ca, Buffer.concat([theirs.cert, ours.cert.subarray(0, 300)]));
    assert.throws(() => loadTls(files), {
      code: 'TLS',
      message: /certificate 2 of .*ca\.pem cannot be read/,
    });
    writeFileSync(files.ca, server1.cert);
    assert.throws(() => loadTls(files), {
      code: 'TLS',
      message: /ca\.pem contains no self-signed root CA certificate/,
    });
    writeFileSync(files.ca, Buffer.concat([Buffer.from('# Ours\n'), server1.cert, ours.key, ours.cert]));
    loadTls(files);
  });
});
