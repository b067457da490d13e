import assert from 'node:assert/strict';
import { portableSettings } from '../../../../lib/programs/node/backups/portable-settings.js';
import { masterSchema } from '../../../../lib/programs/node/config/index.js';

const FROM_INIT = {
  id: 'm1',
  dataDir: '/data',
  keysDir: '/keys',
  listen: { grpc: '0.0.0.0:5060' },
  advertise: { grpc: '10.0.0.1:5060' },
  members: { m1: '10.0.0.1:5070' },
  tls: { managed: true, cert: '/cert.pem', key: '/key.pem', ca: '/ca.pem' },
  auth: { mode: 'enforce' },
  network: {},
};

describe("a master's settings in a backup", () => {
  it('have no address, path or default', () => {
    assert.deepEqual(portableSettings(masterSchema.parse(FROM_INIT)), { settings: {}, omitted: [] });
  });

  it("keep the operator's choices, and name those that need the old host's files", () => {
    const config = masterSchema.parse({
      ...FROM_INIT,
      auth: { anonymous: ['viewer'], credentialsFile: '/users' },
      timing: { agentTimeoutMs: 30_000 },
      zookeeper: {
        saslUsers: { kafka: 'password', solr: { file: '/solr' } },
        kerberos: { keytab: '/keytab', removeHostFromPrincipal: true },
      },
    });
    assert.deepEqual(portableSettings(config), {
      settings: {
        auth: { anonymous: ['viewer'] },
        timing: { agentTimeoutMs: 30_000 },
        zookeeper: { saslUsers: { kafka: 'password' } },
      },
      omitted: ['auth.credentialsFile', 'zookeeper.saslUsers.solr.file', 'zookeeper.kerberos'],
    });
  });
});
