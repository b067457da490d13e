import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { masterSchema } from '../../../../lib/programs/node/config/master-schema.js';
import { checkMaster } from '../../../../lib/programs/node/run-master.js';
import { authority, certificate } from '../../../support/certificates.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe("the check of a master's listeners", () => {
  const directory = tempDirectory();
  const ca = authority('ca');
  const save = (name: string, bytes: Buffer): string => {
    writeFileSync(path.join(directory.path, name), bytes);
    return path.join(directory.path, name);
  };
  const files = (name: string, names: string[]) => {
    const { cert, key } = certificate(name, names, ca, 'ca');
    return { cert: save(`${name}.pem`, cert), key: save(`${name}.key`, key), ca: save('ca.pem', ca.cert) };
  };
  const tls = files('m1', ['tepui://master/m1']);
  const check = (more: object): string =>
    checkMaster(masterSchema.parse({ id: 'm1', dataDir: '/data', ...more })).warnings.join('\n');

  after(() => directory.remove());

  for (const name of ['grpc', 'http', 'zookeeper', 'zookeeperPlain', 'zookeeperTls']) {
    it(`refuses listen.${name} beyond loopback, unless auth is set or openListeners names it`, () => {
      const listen = { [name]: '10.0.0.1:4000' };
      const message = new RegExp(
        `^listen.${name} .* without credentials: set auth.*openListeners: \\[${name}\\]`,
      );
      assert.throws(() => check({ tls, listen }), { code: 'CONFIG', message });
      assert.throws(() => check({ tls, listen, openListeners: ['peer'] }), /without credentials/);
      assert.doesNotMatch(check({ tls, listen, auth: {} }), /openListeners/);
      assert.match(check({ tls, listen, openListeners: [name] }), /openListeners: .* 10\.0\.0\.1:4000/);
    });
  }

  it('does not let insecure open a listener', () => {
    assert.throws(() => check({ insecure: true, listen: { grpc: '[::]:4000' } }), /openListeners: \[grpc\]/);
  });

  it('does not let auth.mode: log open a listener', () => {
    const logging = { tls, listen: { grpc: '10.0.0.1:4000' }, auth: { mode: 'log' } };
    assert.throws(() => check(logging), /set auth\.mode to enforce.*openListeners: \[grpc\]/);
    assert.match(check({ ...logging, openListeners: ['grpc'] }), /openListeners: .* 10\.0\.0\.1:4000/);
  });

  it('counts http.open as opening listen.http', () => {
    assert.match(check({ tls, listen: { http: '10.0.0.1:4000' }, http: { open: true } }), /10\.0\.0\.1:4000/);
  });

  it('refuses a peer port beyond loopback without TLS, even with auth, unless openListeners names it', () => {
    const listen = { peer: '10.0.0.1:4000' };
    assert.equal(check({ tls, listen }), '');
    assert.throws(() => check({ insecure: true, listen, auth: {} }), /set tls.*openListeners: \[peer\]/);
    assert.match(check({ insecure: true, listen, openListeners: ['peer'] }), /10\.0\.0\.1:4000/);
  });

  it('refuses a local user that the host does not know', () => {
    assert.throws(() => check({ localUsers: ['no-such-user'] }), /localUsers: .*no user "no-such-user"/);
  });

  it('refuses a certificate that names no master, unless tls.allowUnnamed is set', () => {
    const unnamed = files('host', []);
    assert.throws(() => check({ tls: unnamed }), {
      code: 'TLS',
      message: /URI:tepui:\/\/master\/m1.*allowUnnamed/,
    });
    assert.equal(check({ tls: { ...unnamed, allowUnnamed: true } }), '');
    const ofAgent = files('a1', ['tepui://agent/a1']);
    assert.throws(() => check({ tls: { ...ofAgent, allowUnnamed: true } }), /for agent a1/);
  });
});
