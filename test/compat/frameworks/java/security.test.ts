import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { authority, certificate } from '../../../support/certificates.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { SPARK } from './packagings.js';
import { scriptedPrograms } from './scripted.js';
import { stubServers, subscribed } from './stub-server.js';

describe('authentication and TLS of the Java driver', () => {
  const java = scriptedPrograms(SPARK);
  const stubs = stubServers();
  const ca = authority('ca');
  const identity = (address: string) => certificate('test', [address], ca, 'ca');
  let directory: ReturnType<typeof tempDirectory>;
  before(() => (directory = tempDirectory()));
  after(() => directory.remove());

  function file(name: string, content: Buffer | string): string {
    writeFileSync(path.join(directory.path, name), content);
    return path.join(directory.path, name);
  }

  const trusting = () => ({ LIBPROCESS_SSL_CA_FILE: file('ca.pem', ca.cert) });

  it('sends the credential with every call, over TLS', async () => {
    const master = await stubs.master(identity('127.0.0.1'));
    const scheduler = java.scheduler(`https://${master.address}`, {
      properties: { secret: 'a:b' },
      env: trusting(),
    });
    const stream = await subscribed(master);
    await scheduler.next('registered');
    scheduler.write('revive');
    const expected = `Basic ${Buffer.from('spark:a:b').toString('base64')}`;
    assert.equal(stream.headers.authorization, expected);
    assert.equal((await master.next('REVIVE')).headers.authorization, expected);
  });

  it("takes the token and the CA from the CLI's variables", async () => {
    const master = await stubs.master(identity('127.0.0.1'));
    java.scheduler(master.address, { env: { TEPUI_TLS_CA: file('ca.pem', ca.cert), TEPUI_TOKEN: 'abc\n' } });
    assert.equal((await subscribed(master)).headers.authorization, 'Bearer abc');
  });

  it("aborts with the master's words when the credential is refused", async () => {
    const master = await stubs.master();
    const scheduler = java.scheduler(master.address, { properties: { secret: 'wrong' } });
    (await master.next('SUBSCRIBE')).answer(401, 'Unknown principal');
    assert.match(await scheduler.next('error'), /refused the subscription: HTTP 401 Unknown principal$/);
    assert.equal(await scheduler.next('returned'), 'DRIVER_ABORTED');
  });

  it("shows a client certificate, with libmesos's variables", async () => {
    const master = await stubs.master({ ...identity('127.0.0.1'), ca: ca.cert, requestCert: true });
    const { cert, key } = identity('127.0.0.1');
    const env = {
      ...trusting(),
      LIBPROCESS_SSL_ENABLED: 'true',
      LIBPROCESS_SSL_CERT_FILE: file('client.pem', cert),
      LIBPROCESS_SSL_KEY_FILE: file('client.key', key),
    };
    const scheduler = java.scheduler(master.address, { env });
    await subscribed(master);
    assert.equal(await scheduler.next('registered'), 'f1');
  });

  for (const [what, server, warning] of [
    ['of another authority', certificate('test', ['127.0.0.1'], authority('other'), 'other'), /PKIX path/],
    ['for another address', identity('127.0.0.2'), /No subject alternative names matching/],
  ] as const) {
    it(`sends nothing to a master with a certificate ${what}`, async () => {
      const master = await stubs.master(server);
      const scheduler = java.scheduler(`https://${master.address}`, { env: trusting() });
      await scheduler.until(() => warning.test(scheduler.stderr), 'the warning');
      assert.deepEqual(master.unexpected, []);
    });
  }

  it('trusts a CA that is written to its file while it runs', async () => {
    const master = await stubs.master(identity('127.0.0.1'));
    const env = { TEPUI_TLS_CA: file('rotated.pem', authority('former').cert) };
    const scheduler = java.scheduler(master.address, { env });
    await scheduler.until(() => scheduler.stderr.includes('PKIX path'), 'the warning');
    file('rotated.pem', ca.cert);
    await subscribed(master);
    assert.equal(await scheduler.next('registered'), 'f1');
  });

  it('keeps to TLS when a redirect names plain HTTP', async () => {
    const [follower, leader] = [await stubs.master(identity('127.0.0.1')), await stubs.master()];
    const scheduler = java.scheduler(`https://${follower.address}`, { env: trusting() });
    (await follower.next('SUBSCRIBE')).answer(307, '', { Location: `http://${leader.address}/` });
    await scheduler.until(() => scheduler.stderr.includes(`trying again: ${leader.address}`), 'the warning');
    assert.deepEqual(leader.unexpected, []);
  });

  it('aborts and names the variable when its file holds no certificate', async () => {
    const master = await stubs.master();
    const scheduler = java.scheduler(master.address, {
      env: { LIBPROCESS_SSL_CA_FILE: file('empty.pem', '') },
    });
    assert.match(await scheduler.next('error'), /^Cannot use LIBPROCESS_SSL_CA_FILE=.*empty\.pem/);
  });
});
