import assert from 'node:assert/strict';
import { checkEntryFlags, type EntryFlags } from '../../../../lib/interfaces/cli/lb/entry.js';
import { findPlacement } from '../../../../lib/platform/discovery/balancer/floating/host-address.js';
import {
  isSameInstallation,
  loadPackage,
  renderNeeds,
  parameterValues,
  type PackageInstallation,
} from '../../../../lib/platform/packages/index.js';

const floatingAddress = '203.0.113.10';

describe('the package lb', () => {
  const needs = (settings: Record<string, string>) => {
    const found = loadPackage('lb');
    return renderNeeds(found, parameterValues(found, settings));
  };

  it('needs keepalived and a password only for a floating address', () => {
    const names = [needs({}), needs({ floatingAddress })].map((one) => [
      ...one.programs.map(({ name }) => name),
      ...Object.keys(one.generatedSecrets),
    ]);
    assert.deepEqual(names, [['haproxy'], ['haproxy', 'keepalived', 'vrrp']]);
  });

  it('refuses parameters that are not what they name', () => {
    for (const text of [
      '203.0.113.256',
      '203.0.113.10/24',
      '127.0.0.2',
      '::1',
      '2001:db8::1/64',
      `${floatingAddress},`,
      `${floatingAddress}\n}`,
    ])
      assert.throws(() => needs({ floatingAddress: text }), /must be an IPv4 address/);
    for (const proxyFrom of ['0.0.0.0/0', '::/0', 'lb.example.org', '10.0.0.1 }'])
      assert.throws(() => needs({ proxyFrom }), /must be the addresses or subnets/);
    assert.doesNotThrow(() => needs({ proxyFrom: '10.0.0.0/8,192.0.2.255,2001:db8::/32' }));
    assert.throws(() => needs({ floatingAddress, floatingInterface: 'eth0 up' }), /must be an interface/);
    assert.throws(() => needs({ trustedProxies: '0.0.0.0/0' }), /must be the addresses or subnets/);
    assert.throws(() => needs({ floatingAddress: '2001:db8::1', ipv6: 'false' }), /needs ipv6=true/);
    assert.doesNotThrow(() => needs({ floatingAddress, ipv6: 'false' }));
    assert.doesNotThrow(() => needs({ floatingAddress: `2001:db8::1,${floatingAddress}` }));
    assert.throws(() => needs({ moveCommand: 'true' }), /need floatingAddress/);
  });

  it("takes a CDN's list with one subnet on each line", () => {
    const values = parameterValues(loadPackage('lb'), {
      trustedProxies: '10.0.0.0/8\r\n192.0.2.0/24,\n2001:db8::/32\n',
    });
    assert.deepEqual(values['trustedProxies'], ['10.0.0.0/8', '192.0.2.0/24', '2001:db8::/32']);
  });

  it('turns on IPv6 only in a new installation, through any number of upgrades', () => {
    const found = loadPackage('lb');
    const fresh = parameterValues(found, {});
    const { ipv6: _ipv6, dropClientHeaders: _drop, ...old } = fresh;
    const upgraded = parameterValues(found, {}, old);
    const all = [
      fresh,
      parameterValues(found, {}, fresh),
      upgraded,
      parameterValues(found, {}, upgraded),
      parameterValues(found, { ipv6: 'true' }, upgraded),
    ];
    assert.deepEqual(
      all.map((one) => one['ipv6']),
      [true, true, false, false, true],
    );
    const installation = { package: 'lb', version: found.version, params: upgraded } as PackageInstallation;
    assert.equal(isSameInstallation(installation, found, {}), true);
    assert.equal(isSameInstallation(installation, found, { ipv6: 'true' }), false);
  });

  it("drops clients' headers after an upgrade, unless the operator has turned that off", () => {
    const found = loadPackage('lb');
    const old = { ...parameterValues(found, {}), dropClientHeaders: false };
    assert.equal(parameterValues(found, {}, old)['dropClientHeaders'], true);
    assert.equal(parameterValues(found, { dropClientHeaders: 'false' }, old)['dropClientHeaders'], false);
  });

  it('runs a `tepui lb` that checks the same', () => {
    const check = (flags: Partial<EntryFlags>) => () =>
      checkEntryFlags({ listen: '0.0.0.0:80', moveTimeout: '30s', ...flags });
    assert.throws(check({ proxyFrom: ['10.0.0.1 }'] }), /must be an IP address or a subnet/);
    assert.throws(check({ proxyFrom: ['0.0.0.0/0'] }), /forge its address/);
    assert.throws(check({ trustedProxy: ['::/0'] }), /forge its address/);
    assert.throws(check({ trustedProxy: [':::'] }), /must be an IP address or a subnet/);
    assert.throws(check({ ipv6: true, listen: '10.0.0.1:80' }), /--ipv6 needs --listen/);
    assert.throws(check({ floatingAddress: '2001:db8::1' }), /needs --ipv6/);
    for (const text of [
      'fe80::1',
      'ff02::1',
      '2001:::1',
      'fd00::1%eth0',
      'fd00::1,fd00::2',
      '10.0.0.1,10.0.0.2',
      '',
    ])
      assert.throws(check({ floatingAddress: text, ipv6: true }), /or one of each/);
    assert.throws(check({ floatingAddress, floatingPeers: '10.0.0.1,' }), /needs --floating-peers/);
    assert.throws(
      check({ floatingAddress, floatingPeers: 'lb/proxy', floatingInterface: 'eth0\n}' }),
      /must be an interface/,
    );
  });

  it("puts the address on the interface in its subnet, and never takes a host's own", () => {
    const link = (address: string) => [
      { address, netmask: '255.255.255.0', family: 'IPv4' as const, mac: '', internal: false, cidr: null },
    ];
    const interfaces = { 'tepui-wg': link('10.0.0.1'), eth0: link('203.0.113.1'), eth1: link('10.0.0.1') };
    const place = (address: string) =>
      findPlacement(address, ['10.0.0.1', '10.0.0.2'], undefined, interfaces);
    assert.deepEqual(place(floatingAddress), {
      address: floatingAddress,
      source: '10.0.0.1',
      sourceDevice: 'eth1',
      device: 'eth0',
    });
    assert.equal(place('10.0.0.2'), "it is a host's own address; choose an unused one");
  });
});
