import assert from 'node:assert/strict';
import {
  createVolumes,
  fromMesos,
  parseResources,
  reserve,
  type MesosResource,
} from '../../../../lib/base/resources/index.js';
import { mintToken } from '../../../../lib/cluster/master/access/changes.js';
import { policyWrite, tokenWrite } from '../../../../lib/cluster/master/access/records.js';
import { ResourceOwners } from '../../../../lib/cluster/master/access/resource-owners.js';
import {
  RESERVERS_NAMESPACE,
  type PlainCommand,
  type RecordWrite,
} from '../../../../lib/consensus/state/index.js';
import { accept, acceptTask, reserved, volume } from '../../consensus/state/support/accepts.js';
import { A1, Driver, agent, bytes, framework } from '../../consensus/state/support/driver.js';

const POLICIES = { ann: 'shop', bob: 'shop', solo: 'framework', ops: 'operator' };

function by(principal: string, resources: MesosResource[], labelled = ''): MesosResource[] {
  const labels = { labels: [{ key: labelled }] };
  return resources.map((one) => ({
    ...one,
    reservations: [{ ...one.reservations![0]!, principal, labels }],
  }));
}

function reserving(resources: MesosResource[]): PlainCommand {
  return { kind: 'agent-convert', agentId: A1, conversions: [reserve(resources)] };
}

function cluster(...more: RecordWrite[]): Driver {
  const driver = new Driver();
  const resources = parseResources('cpus:4;disk:1000;ports:[1-10]');
  driver.done({ ...agent(), commandVersion: 2, resources, protocol: 1 });
  driver.done({ ...framework(), principal: 'ann' });
  const tokens = Object.entries(POLICIES).map(([principal, policy]) =>
    tokenWrite(mintToken({ principal, policies: [policy], description: '', ttl_ms: 0 }, '', 1).stored, 0),
  );
  const shop = policyWrite('shop', { name: 'shop', team: 'shop', rules: [{ actions: ['framework'] }] });
  driver.done({ kind: 'records-write', term: 0, writes: [shop, ...tokens, ...more] });
  return driver;
}

describe('a volume without a record, as release 0.6.0 stored it', () => {
  function stored(principal?: string) {
    const driver = cluster();
    const plain = volume('v', 60);
    const given = {
      ...plain,
      disk: { ...plain.disk, persistence: { id: 'v', ...(principal && { principal }) } },
    };
    const conversions = [reserve(reserved('disk:60', 'batch')), createVolumes([given])];
    driver.done({ kind: 'agent-convert', agentId: A1, conversions });
    const [resource] = fromMesos([given]);
    const owners = new ResourceOwners(driver.stateMachine);
    const offeredTo = Object.keys(POLICIES).filter((name) => owners.isOfferedTo(name, A1, resource!));
    return { driver, owners, resource: resource!, offeredTo };
  }

  it("belongs to the team of its principal's tokens", () => {
    assert.deepEqual(stored('ann').offeredTo, ['ann', 'bob', 'ops']);
    assert.deepEqual(stored('solo').offeredTo, ['solo', 'ops']);
  });

  it('is for every team if an operator has made it', () => {
    for (const principal of [undefined, 'ops'])
      assert.deepEqual(stored(principal).offeredTo, Object.keys(POLICIES));
  });

  it('is known to be that of the team whose task has used it', () => {
    const { driver, owners, resource } = stored();
    assert.equal(owners.formerUserOf(A1, resource), null);
    driver.done(accept([{ ...acceptTask('t'), resources: [resource] }], { offered: [resource] }));
    assert.deepEqual(owners.formerUserOf(A1, resource), { team: 'team:shop', principal: 'ann' });
  });
});

describe("a team's share of reservations", () => {
  const records = ['ann', 'bob'].map((key) => ({
    namespace: RESERVERS_NAMESPACE,
    key,
    expectedVersion: 0,
    value: bytes('[["batch","team:shop"],["free",""]]'),
  }));

  it('is half of each resource, for its principals and roles together', () => {
    const driver = cluster(...records);
    driver.done(reserving(by('ann', reserved('cpus:1;ports:[1-5]', 'batch'))));
    driver.done(reserving(by('bob', reserved('cpus:1', 'earlier'))));
    for (const more of ['cpus:0.001', 'ports:[6-6]'])
      assert.equal(driver.refused(reserving(by('bob', reserved(more, 'batch')))), 'QUOTA_EXCEEDED');
    driver.done(reserving(by('bob', reserved('cpus:2', 'free'))));
  });

  it("leaves room for other teams among an agent's entries", () => {
    const driver = cluster(...records);
    const tiny = (i: number): MesosResource[] => by('ann', reserved('disk:0.1', 'batch'), `label-${i}`);
    driver.done(reserving(Array.from({ length: 500 }, (_, i) => tiny(i)).flat()));
    assert.equal(driver.refused(reserving(tiny(500))), 'TOO_LARGE');
    driver.done(reserving(by('solo', reserved('disk:1', 'batch'))));
  });
});
