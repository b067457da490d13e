import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { readConfigFile } from '../../lib/node/config/file.js';
import { masterSchema } from '../../lib/node/config/schema.js';
import { parseProperties } from '../../lib/import/properties.js';
import { translateZooConfig } from '../../lib/import/zoo-config.js';
import { tempFolder } from '../support/temp-folder.js';

const ENSEMBLE = [
  '# comment \\',
  'tickTime = 2000',
  'initLimit:10',
  'dataDir=/var/lib/zookeeper',
  'clientPort 2181',
  '4lw.commands.whitelist=ruok, \\',
  '   stmk',
  'jute.maxbuffer=0x400000',
  'maxSessionTimeout=2147483647',
  'server.1=zk1:2888:3888',
  'server.2=zk2:2888:3888:participant;0.0.0.0:2182',
  'server.3=[fd00::3]:2888:3888|zk3:2889:3889',
  'server.4=zk4:2888:3888:observer',
].join('\r\n');

function translated(text: string, id: number | null) {
  const result = translateZooConfig(parseProperties(text), id, '/data');
  return { ...result, config: JSON.parse(JSON.stringify(result.config)) as Record<string, unknown> };
}

describe('config import', () => {
  it('translates an ensemble, and lists what it dropped or changed', () => {
    const { config, dropped, notes } = translated(ENSEMBLE, 2);
    assert.deepEqual(config, {
      id: 'm2',
      dataDir: '/data',
      listen: { zookeeper: '0.0.0.0:2182', peer: 'zk2:2888' },
      advertise: { zookeeper: 'zk2:2182', peer: 'zk2:2888' },
      members: { m1: 'zk1:2888', m2: 'zk2:2888', m3: '[fd00::3]:2888' },
      insecure: true,
      zookeeper: {
        minSessionTimeoutMs: 4_000,
        maxSessionTimeoutMs: 86_400_000,
        maxRequestBytes: 4 << 20,
        words: ['ruok', 'srvr'],
      },
    });
    masterSchema.parse(config);
    assert.deepEqual(
      dropped.map(({ key }) => key),
      ['server.4', 'initLimit', 'dataDir'],
    );
    assert.deepEqual(
      notes.map(({ key }) => key),
      ['insecure', 'maxSessionTimeout', '4lw.commands.whitelist'],
    );
  });

  it('never opens a plain port for a server that had only TLS, or required a login', () => {
    for (const text of [
      'secureClientPort=2281',
      'clientPort=2181\nenforce.auth.enabled=true',
      `${ENSEMBLE}\nsslQuorum=true`,
    ]) {
      const { config, notes } = translated(text, 1);
      assert.equal(config['insecure'], undefined);
      assert.equal(notes[0]?.key, 'tls');
    }
  });

  it('names the key or flag that is at fault', () => {
    assert.throws(() => translated(ENSEMBLE, null), /--server-id, one of 1, 2, 3/);
    assert.throws(() => translated('clientPort=21 81', null), /clientPort must be a whole number/);
    assert.throws(() => translated('server.1=zk1', 1), /server.1=zk1 is not of the form/);
  });

  it('is pointed to by --config zoo.cfg', () => {
    const folder = tempFolder();
    const file = path.join(folder.path, 'zoo.cfg');
    try {
      writeFileSync(file, ENSEMBLE);
      assert.throws(() => readConfigFile(file), { code: 'CONFIG', message: /tepui config import .*zoo.cfg/ });
    } finally {
      folder.remove();
    }
  });
});
