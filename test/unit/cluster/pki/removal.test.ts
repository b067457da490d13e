import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import type { AgentId } from '../../../../lib/base/primitives/index.js';
import {
  AGENT_KEYS,
  STORED_AGENT_KEY,
  agentCertificateError,
  isRevokedAgent,
  keyHashOf,
  revocationOnRemoval,
} from '../../../../lib/cluster/pki/joining/agent-keys.js';
import { ANY_VERSION } from '../../../../lib/consensus/state/index.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { authority, certificate } from '../../../support/certificates.js';
import { AgentWorld, agentInfo } from '../master/agents/agent-world.js';

describe("an agent's removal", () => {
  const ca = authority('ca');
  const validFrom = (year: number): X509Certificate =>
    new X509Certificate(certificate('a1', ['tepui://agent/a1'], ca, 'ca', [year, 2100]).cert);
  const [old, later] = [validFrom(1970), validFrom(2090)];
  let world: AgentWorld;
  let joins: number;

  beforeEach(() => {
    world = new AgentWorld();
    joins = 0;
  });

  function join(): AgentId {
    const attributes = [{ name: 'name', type: 'TEXT', text: { value: 'a1' } }] as const;
    const incarnation = String(++joins).repeat(16);
    return world.join({ info: { ...agentInfo(), attributes }, incarnation }).id;
  }

  function bind(to: X509Certificate, more: Partial<api.StoredAgentKey> = {}): void {
    const value = STORED_AGENT_KEY.encode({
      key: keyHashOf(to.publicKey),
      authority: 'ca',
      revoked: false,
      ...more,
    });
    const writes = [{ namespace: AGENT_KEYS, key: 'a1', expectedVersion: ANY_VERSION, value }];
    world.commit({ kind: 'records-write', term: 0, writes });
  }

  function remove(agentId: AgentId): void {
    const writes = revocationOnRemoval(world.stateMachine, agentId, world.stateMachine.clockMs);
    if (writes.length > 0) world.commit({ kind: 'records-write', term: 0, writes });
    world.commit({ kind: 'agent-remove', agentId, cause: 'gone' });
  }

  const accepted = (): boolean[] =>
    [old, later].map((one) => agentCertificateError(world.stateMachine, 'a1', one) === null);

  it('revokes the key with which the agent has joined', () => {
    bind(old);
    remove(join());
    assert.deepEqual(accepted(), [false, false]);
  });

  it('revokes the certificates of another CA that were valid by then, and admits the agent with a later one', () => {
    remove(join());
    assert.deepEqual(accepted(), [false, true]);
    world.advance(1_000);
    assert.equal(isRevokedAgent(world.stateMachine, join()), false);
  });

  it('leaves the key to a host that has registered under a new id, until that id is removed too', () => {
    bind(old);
    const ids = [join(), join()];
    remove(ids[0]!);
    assert.deepEqual(accepted(), [true, false]);
    remove(ids[1]!);
    assert.deepEqual(accepted(), [false, false]);
  });

  it('leaves the key of a replacement that has joined under its name', () => {
    const agentId = join();
    bind(later, { former_registration_ms: world.stateMachine.clockMs });
    remove(agentId);
    assert.deepEqual(accepted(), [false, true]);
  });
});
