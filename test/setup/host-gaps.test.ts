import assert from 'node:assert/strict';
import { chooseNetwork, routedNetworks } from '../../lib/dev/network.js';
import { checkHostFlags } from '../../lib/setup/host/flags.js';
import { findGaps, type HostFacts } from '../../lib/setup/host/gaps.js';
import { TOOLS } from '../../lib/setup/host/packages.js';
import { read } from '../docs/pages.js';

const READY: HostFacts = {
  osRelease: 'VERSION_ID="24.04"\nID=ubuntu\nID_LIKE=debian\n',
  missingTools: [],
  missingModules: [],
  hasMemoryCgroup: true,
  clockIsSynchronized: true,
  clockAheadMs: 0,
  busyPorts: [],
  hostNetworks: ['203.0.113.1/24'],
  clusterRanges: { range: '10.208.0.0/16', virtualRange: '10.209.0.0/16' },
  firewall: null,
};

const gaps = (facts: Partial<HostFacts>) => findGaps({ ...READY, ...facts });
const remedies = (facts: Partial<HostFacts>) =>
  gaps(facts).map(({ fatal, remedy }) => [fatal, remedy.split('   #')[0]]);

describe('the checks of `init --host` and `join host`', () => {
  it('find nothing on a host that is ready', () => assert.deepEqual(gaps({}), []));

  it("name missing packages in the distribution's command, and insist only on those for images and the network", () => {
    const missingTools = TOOLS.filter(({ deb }) => ['iproute2', 'restic'].includes(deb));
    const apt = 'apt-get update && apt-get install --no-remove --no-install-recommends';
    assert.deepEqual(remedies({ missingTools }), [
      [true, `${apt} iproute2`],
      [false, `${apt} restic`],
    ]);
    const rocky = gaps({ missingTools, osRelease: 'ID="rocky"\nID_LIKE="rhel centos fedora"\n' });
    assert.equal(rocky[0]!.remedy, 'dnf install iproute');
    assert.match(rocky[1]!.remedy, /^dnf install restic .*EPEL/);
    assert.match(gaps({ missingTools, osRelease: 'ID=arch' })[0]!.remedy, /^Install .*: iproute2$/);
  });

  it('ask only for packages that the Debian package and the RPM recommend', () => {
    const recommended = (file: string): string[] =>
      /^Recommends:[^]*^Suggests:/m.exec(read(`deploy/packages/${file}`))![0].split(/[\s,()]+/);
    for (const { deb, rpm = deb } of TOOLS) {
      assert.ok(recommended('build.sh').includes(deb), deb);
      assert.ok(recommended('tepui.spec').includes(rpm), rpm);
    }
  });

  it('warn of a clock that is seconds off, and refuse one that is a minute off', () => {
    const found = [1_000, 5_000, -60_000].flatMap((clockAheadMs) => gaps({ clockAheadMs }));
    assert.deepEqual(
      found.map(({ fatal, problem }) => [fatal, problem]),
      [
        [false, "The clock is 5 s ahead of the masters' clock."],
        [true, "The clock is 60 s behind the masters' clock."],
      ],
    );
  });

  it('name the unit that has a port, but never advise to stop Docker', () => {
    const tcp = { protocol: 'tcp', host: '0.0.0.0' } as const;
    const busyPorts = [
      { ...tcp, port: 80, user: 'load balancer', unit: 'haproxy.service' },
      { ...tcp, port: 5050, user: 'master', unit: 'docker.service' },
    ] as const;
    assert.deepEqual(remedies({ busyPorts }), [
      [true, 'docker ps --filter publish=5050/tcp'],
      [false, 'systemctl disable --now haproxy.service'],
    ]);
  });

  it("refuse a route into the cluster's ranges, which a new cluster avoids", () => {
    const hostNetworks =
      routedNetworks(`Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
eth0 00000000 FE00310A 0003 0 0 0 00000000 0 0 0
tun0 0004D10A 00000000 0001 0 0 0 00FCFFFF 0 0 0
tepui-1a2b3c 0000D00A 00000000 0001 0 0 4711 0000FFFF 0 0 0
eth0 0002D00A 0200310A 0003 0 0 4711 00FFFFFF 0 0 0
`);
    assert.deepEqual(
      gaps({ hostNetworks }).map(({ fatal, problem }) => [fatal, problem]),
      [[true, "This host's network 10.209.4.0/22 overlaps the cluster's range 10.209.0.0/16."]],
    );
    assert.equal(chooseNetwork(0, hostNetworks).range, '10.210.0.0/16');
  });

  it('refuse flags that would be ignored', () => {
    const flags = { start: true, portOffset: 0 };
    assert.throws(() => checkHostFlags({ ...flags, check: true }), /--check needs --host/);
    assert.throws(() => checkHostFlags({ ...flags, host: true, dir: '/data' }), /leave out --dir/);
  });
});
