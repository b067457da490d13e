import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { hostFacts } from '../../../../lib/cluster/metrics/host.js';
import { masterSchema } from '../../../../lib/programs/node/config/master-schema.js';
import { checkMaster } from '../../../../lib/programs/node/run-master.js';
import { masterLimits } from '../../../../lib/programs/node/master-limits.js';
import { zooKeeperPortsOf } from '../../../../lib/programs/node/zookeeper-ports.js';
import { masterClaims } from '../../../../lib/programs/setup/firewall/claims.js';
import { authority, certificate } from '../../../support/certificates.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe("a master's ZooKeeper ports", () => {
  const directory = tempDirectory();
  const save = (name: string, bytes: Buffer): string => {
    writeFileSync(path.join(directory.path, name), bytes);
    return path.join(directory.path, name);
  };
  const ca = authority('ca');
  const files = (name: string) => {
    const { cert, key } = certificate(name, [`tepui://master/${name}`], ca, 'ca');
    return { cert: save(`${name}.pem`, cert), key: save(`${name}.key`, key) };
  };
  const tls = { ...files('m1'), ca: save('ca.pem', ca.cert) };
  const own = files('old');
  const both = { zookeeperPlain: '10.0.0.1:2182', zookeeperTls: '10.0.0.1:2281' };
  const parse = (more: object) => masterSchema.parse({ id: 'm1', dataDir: '/data', auth: {}, ...more });

  after(() => directory.remove());

  /** Each port with the file of its certificate. */
  function ports(more: object): unknown[] {
    const config = parse(more);
    return zooKeeperPortsOf(config, checkMaster(config).secrets, {}).map((one) => [
      one.port,
      one.loaded?.files.cert,
    ]);
  }

  it('include no plain port beside tls, unless listen.zookeeperPlain is set', () => {
    assert.deepEqual(ports({ tls }), [[2181, tls.cert]]);
    assert.deepEqual(ports({ tls, listen: both }), [
      [2182, undefined],
      [2281, tls.cert],
      [2181, tls.cert],
    ]);
  });

  it("show zookeeper.cert only on the further ports, with or without the masters' TLS", () => {
    const zookeeper = { ...own, portUnification: true };
    assert.deepEqual(ports({ tls, listen: both, zookeeper }), [
      [2182, own.cert],
      [2281, own.cert],
      [2181, tls.cert],
    ]);
    assert.deepEqual(ports({ listen: { ...both, zookeeper: 'off' }, zookeeper: own }), [
      [2182, undefined],
      [2281, own.cert],
    ]);
  });

  it("do not trust the masters' CA beside zookeeper.cert", () => {
    assert.equal(
      checkMaster(parse({ tls, listen: both, zookeeper: own })).secrets.zookeeperOwnTls?.material.ca.length,
      0,
    );
  });

  it('get a warning if the plain one can be reached from other hosts, and firewall rules', () => {
    const config = parse({ tls, listen: both, zookeeper: { requireCertificate: true } });
    assert.match(
      checkMaster(config).warnings.join(),
      /in the clear at 10.0.0.1:2182, and its clients need no certificate/,
    );
    assert.deepEqual(
      masterClaims(config)
        .filter(({ use }) => use.includes('ZooKeeper'))
        .map(({ first }) => first),
      [2181, 2182, 2281],
    );
  });

  it('are listed in /zookeeper/config only on request', () => {
    assert.deepEqual(
      [{}, { zookeeper: { listClientAddresses: true } }].map(
        (more) => masterLimits(parse(more)).serverList.clientAddresses,
      ),
      [false, true],
    );
  });

  it('have the dates of their own certificates reported, for the doctor and the metrics', async () => {
    const zookeeperTls = { cert: own.cert, ca: tls.ca };
    const { certificates } = await hostFacts({
      release: '1',
      dataDir: directory.path,
      tls: null,
      zookeeperTls,
    });
    assert.deepEqual(
      certificates.map(({ file }) => file),
      [own.cert, tls.ca],
    );
  });

  it('name the key at fault', () => {
    for (const [more, message] of [
      [{ listen: both }, /zookeeperTls[^]*needs tls, or zookeeper.cert/],
      [{ tls, zookeeper: own }, /is of no use without listen.zookeeperTls/],
      [{ listen: both, zookeeper: { cert: own.cert } }, /needs zookeeper.key/],
      [{ listen: both, zookeeper: { ...own, key: '/missing' } }, /zookeeper.key cannot be read/],
      [{ listen: both, zookeeper: { ...own, requireCertificate: true } }, /needs zookeeper.clientCa/],
      [{ tls, zookeeper: { portUnification: true } }, /needs listen.zookeeperPlain/],
      [{ tls, zookeeper: { superUsers: ['x509:CN=admin'] } }, /x509 superuser needs zookeeper.clientCa/],
      [{ zookeeper: { superUsers: ['admin'] } }, /must be sasl:NAME or x509:SUBJECT/],
      [{ zookeeper: { digestUsers: ['alice:password'] } }, /must be a user, a colon and a SHA-1/],
      [{ advertise: { zookeeperPlain: 'h:1' } }, /of no use while listen.zookeeperPlain is off/],
      [{ listen: { zookeeperPlain: '127.0.0.1:2181' } }, /cannot share a port/],
    ] as const)
      assert.throws(() => ports(more), message);
  });
});
