import assert from 'node:assert/strict';
import { parseResources, reserve } from '../../../../lib/base/resources/index.js';
import { mintToken } from '../../../../lib/cluster/master/access/changes.js';
import { policyWrite, tokenWrite } from '../../../../lib/cluster/master/access/records.js';
import { RESERVERS_NAMESPACE, type RecordWrite } from '../../../../lib/consensus/state/index.js';
import { abandonedFindings } from '../../../../lib/platform/observe/doctor/reservations.js';
import type { ApiIdentity, Policy } from '../../../../lib/protocol/auth/index.js';
import { reserved } from '../../consensus/state/support/accepts.js';
import { A1, Driver, agent, bytes } from '../../consensus/state/support/driver.js';

const NOW_MS = 1_000;
const REVOKED = { revoked_ms: 500 };

function token(principal: string, policy: string, end: object = {}): RecordWrite {
  const { stored } = mintToken({ principal, policies: [policy], description: '', ttl_ms: 0 }, '', 1);
  return tokenWrite({ ...stored, info: { ...stored.info, ...end } }, 0);
}

function policy(name: string, more: Partial<Policy>): RecordWrite {
  return policyWrite(name, { name, rules: [{ actions: ['framework'] }], ...more });
}

const SHOP = policy('shop', { team: 'shop' });

/** Returns the findings once the principal has reserved for the team, which is empty if it reserves for the whole role. */
function findings(principal: string, team: string, writes: RecordWrite[], apis: ApiIdentity[] = []) {
  const driver = new Driver();
  driver.done({ ...agent(), commandVersion: 2, resources: parseResources('cpus:4;mem:64'), protocol: 1 });
  const value = bytes(JSON.stringify([['batch', team]]));
  const record = { namespace: RESERVERS_NAMESPACE, key: principal, expectedVersion: 0, value };
  driver.done({ kind: 'records-write', term: 0, writes: [record, ...writes] });
  const resources = reserved('cpus:2;mem:32', 'batch').map((one) => ({
    ...one,
    reservations: [{ ...one.reservations![0]!, principal }],
  }));
  driver.done({ kind: 'agent-convert', agentId: A1, conversions: [reserve(resources)] });
  return abandonedFindings(driver.stateMachine, apis, NOW_MS);
}

describe("the doctor's finding about abandoned reservations", () => {
  it('names the principal, with the command that removes each reservation', () => {
    const [finding, ...others] = findings('ann', 'team:shop', [SHOP, token('ann', 'shop', REVOKED)]);
    assert.deepEqual([finding!.code, others], ['reservation-abandoned', []]);
    assert.match(finding!.summary, /ann/);
    assert.equal(finding!.command, `tepui reservations remove ${A1} cpus:2 --role batch`);
    assert.match(finding!.evidence.join('\n'), /tepui reservations remove \S+ mem:32 --role batch/);
  });

  it('appears for an expired token, and stays once the token is no longer stored', () => {
    for (const writes of [[token('ann', 'framework', { expires_ms: 500 })], []])
      assert.equal(findings('ann', 'principal:ann', writes).length, 1);
  });

  it("does not appear while the principal, a teammate or a task has a valid token, unlike another team's", () => {
    const count = (more: RecordWrite[], apis?: ApiIdentity[]): number =>
      findings('ann', 'team:shop', [SHOP, token('ann', 'shop', REVOKED), ...more], apis).length;
    assert.equal(count([token('ann', 'read-only')]), 0);
    assert.equal(count([token('bob', 'shop')]), 0);
    assert.equal(count([], [{ principal: 'robot', policies: ['shop'] }]), 0);
    assert.equal(count([policy('bank', { team: 'bank' }), token('eve', 'bank')]), 1);
  });

  it('does not appear while a policy of the team names principals or groups', () => {
    for (const bound of [{ principals: ['bob'] }, { groups: ['shop'] }])
      assert.deepEqual(findings('ann', 'team:shop', [policy('shop', { team: 'shop', ...bound })]), []);
  });

  it('does not accuse a principal of OIDC, of a certificate or of the credentials file', () => {
    const policies = [policy('by-group', { groups: ['*'] }), policy('by-name', { principals: ['spark*'] })];
    for (const name of ['oidc:ann', 'cert:ann', 'spark-1'])
      assert.deepEqual(findings(name, `principal:${name}`, policies), []);
  });

  it('leaves out a reservation for the whole role', () => {
    assert.deepEqual(findings('ops', '', [token('ops', 'operator', REVOKED)]), []);
  });
});
