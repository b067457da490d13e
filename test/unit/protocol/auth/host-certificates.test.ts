import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { DAY_MS } from '../../../../lib/base/primitives/index.js';
import { certificateIdentity } from '../../../../lib/cluster/master/access/authenticate.js';
import type { CertificateIdentity } from '../../../../lib/protocol/net/index.js';
import { CertificateAuthority, newAuthority, newKeyPair } from '../../../../lib/cluster/pki/index.js';

async function policiesOf(identity: CertificateIdentity, ownsCa: boolean): Promise<readonly string[]> {
  const nowMs = Date.UTC(2027, 0);
  const order = { identity, publicKey: newKeyPair().publicKey, nowMs, lifetimeMs: DAY_MS };
  const pem = await new CertificateAuthority([await newAuthority([], nowMs)]).issue(order);
  return certificateIdentity(new X509Certificate(pem).toLegacyObject(), { mode: 'enforce', ownsCa }).policies;
}

describe("the certificate of a master's host", () => {
  it("is an admin's only if the masters alone can sign it", async () => {
    assert.deepEqual(await policiesOf({ kind: 'client', name: 'host:m1' }, true), ['admin']);
    assert.deepEqual(await policiesOf({ kind: 'client', name: 'host:m1' }, false), []);
  });

  it('is not mistaken for that of another client or an agent', async () => {
    assert.deepEqual(await policiesOf({ kind: 'client', name: 'host' }, true), []);
    assert.deepEqual(await policiesOf({ kind: 'agent', name: 'host:m1' }, true), ['agent']);
  });
});
