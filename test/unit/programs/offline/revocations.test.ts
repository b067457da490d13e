import assert from 'node:assert/strict';
import path from 'node:path';
import { SeededRandom, type MemberId, type NodeId } from '../../../../lib/base/primitives/index.js';
import {
  addToken,
  mintToken,
  putPolicies,
  revokeTokens,
} from '../../../../lib/cluster/master/access/changes.js';
import { encryptionRecord, isEncrypted } from '../../../../lib/platform/network/encryption/records.js';
import {
  customPolicies,
  storedToken,
  type StoredToken,
} from '../../../../lib/cluster/master/access/records.js';
import { stateIn } from '../../../../lib/programs/offline/load-directory.js';
import { recordCommands, runAlone } from '../../../../lib/programs/offline/new-history.js';
import { recover } from '../../../../lib/programs/offline/recover.js';
import { restore } from '../../../../lib/programs/offline/restore.js';
import {
  revocationsFor,
  revocationsText,
  type UndoneChanges,
} from '../../../../lib/programs/offline/revocations.js';
import {
  AGENT_KEYS,
  STORED_AGENT_KEY,
  agentKeyError,
} from '../../../../lib/cluster/pki/joining/agent-keys.js';
import { JOIN_TOKENS, STORED_JOIN_TOKEN } from '../../../../lib/cluster/pki/joining/join-tokens.js';
import {
  ANY_VERSION,
  DEFAULT_LIMITS,
  OPEN_ACL,
  PERMISSION,
  StateMachine,
  type AclEntry,
  type Command,
  type TransactionOp,
  type RecordWrite,
} from '../../../../lib/consensus/state/index.js';
import { readDirectory } from '../../../../lib/consensus/storage/offline/index.js';
import { STORED, secretVersion } from '../../../../lib/cluster/master/secrets/store.js';
import { encodeRecord } from '../../../../lib/platform/orchestrator/engine/records.js';
import { UNRESTRICTED } from '../../../../lib/protocol/auth/index.js';
import { parseSpec } from '../../../../lib/workloads/spec/index.js';
import { archiveOf, sampleEntries } from '../../../support/archives.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const DAY_MS = 86_400_000;
const START_MS = 1_795_000_000_000;
const NOW_MS = START_MS + 30 * DAY_MS;

type Step = (stateMachine: StateMachine) => RecordWrite[];

function write(stateMachine: StateMachine, writes: readonly RecordWrite[]): void {
  run(stateMachine, recordCommands(writes));
}

function run(stateMachine: StateMachine, commands: readonly Command[]): void {
  if (commands.length === 0) return;
  const index = stateMachine.appliedIndex + 1;
  runAlone(stateMachine, index, 3, `m1@${String(index).padStart(16, '0')}` as NodeId, commands);
}

function stateAfter(...steps: Step[]): StateMachine {
  const stateMachine = new StateMachine(DEFAULT_LIMITS);
  for (const [i, data] of sampleEntries(0).entries()) stateMachine.apply(i + 2, 3, data);
  for (const step of steps) write(stateMachine, step(stateMachine));
  return stateMachine;
}

const token = (principal: string, policy: string, day = 0): StoredToken =>
  mintToken({ principal, policies: [policy], description: '', ttl_ms: 0 }, 'admin', START_MS + day * DAY_MS)
    .stored;
const add =
  (one: StoredToken): Step =>
  (stateMachine) =>
    addToken(stateMachine, one);
const revoke =
  (one: StoredToken): Step =>
  () =>
    revokeTokens([one], START_MS + DAY_MS);
const record =
  (namespace: string, key: string, value: Uint8Array | null): Step =>
  () => [{ namespace, key, value, expectedVersion: ANY_VERSION }];
const agent = (name: string, key: string, revoked = false): Step =>
  record(AGENT_KEYS, name, STORED_AGENT_KEY.encode({ key, authority: 'ca', revoked }));
const joinToken = (id: string, revoked: boolean): Step =>
  record(
    JOIN_TOKENS,
    id,
    STORED_JOIN_TOKEN.encode({
      hash: new Uint8Array(32),
      info: { id, role: 'agent', description: '', expires_ms: 2 * NOW_MS, revoked },
    }),
  );
const policy =
  (name: string, ...principals: string[]): Step =>
  (stateMachine) =>
    putPolicies(stateMachine, [{ name, principals, rules: [{ actions: ['read-only'] }] }]);
const noPolicy = (name: string): Step => record('policies', name, null);
const policiesIn = (stateMachine: StateMachine): object =>
  Object.fromEntries(customPolicies(stateMachine).map(({ name, principals }) => [name, principals]));
const isValid = (stateMachine: StateMachine, { info }: StoredToken): boolean =>
  storedToken(stateMachine, info.id)?.info.revoked_ms === 0;

describe('the revocations that a restore keeps', () => {
  const [admin, ann, bob] = [token('admin', 'admin'), token('ann', 'read-only'), token('bob', 'read-only')];
  const atFirst = [admin, ann, bob].map(add);

  /** Restores the state after `before` over that after `before` and `since`. */
  function restored(before: Step[], since: Step[], undone: UndoneChanges = {}) {
    const stateMachine = stateAfter(...before);
    const later = stateAfter(...before, ...since);
    const { writes, commands, json } = revocationsFor(stateMachine, [later], true, NOW_MS, undone);
    run(stateMachine, [...commands, ...recordCommands(writes)]);
    return { stateMachine, json };
  }

  describe('of secrets', () => {
    const secret = (name: string, version: number | null, key: number = 0): Step => {
      const stored = { sealed: Uint8Array.of(key), created_ms: 1, updated_ms: version ?? 0, updated_by: '' };
      return record('secrets', name, version === null ? null : STORED.encode(stored));
    };
    const spec = parseSpec({ name: 'web', command: 'x', secrets: { PASSWORD: 'needed' } });
    const before = [
      ...['rotated', 'deleted', 'needed', 'resealed', '@receivers/chat'].map((name) => secret(name, 1)),
      record('orchestrator', 'service/web', encodeRecord({ spec, grant: UNRESTRICTED })),
    ];
    const since = [
      ...['rotated', 'added', '@pull-logins/hub', '@receivers/chat'].map((name) => secret(name, 2)),
      ...['deleted', 'needed'].map((name) => secret(name, null)),
      secret('resealed', 1, 1),
    ];
    const versionsIn = (stateMachine: StateMachine): string[] =>
      stateMachine.store
        .list('secrets')
        .map(({ key }) => `${key} ${secretVersion(stateMachine, key)}`)
        .sort();

    it('are their newer values and their deletions, unless a restored spec needs the secret', () => {
      const { stateMachine, json } = restored(before, since);
      assert.deepEqual(versionsIn(stateMachine), [
        '@pull-logins/hub 2',
        '@receivers/chat 1',
        'added 2',
        'needed 1',
        'resealed 1',
        'rotated 2',
      ]);
      assert.deepEqual(
        [json.secrets, json.revivedSecrets],
        [['@pull-logins/hub', 'added', 'deleted', 'rotated'], ['needed']],
      );
      assert.deepEqual([...STORED.decode(stateMachine.store.get('secrets', 'resealed')!.value).sealed], [1]);
    });

    it('are none on request', () => {
      const { stateMachine } = restored(before, since, { restoreSecrets: true });
      assert.deepEqual(versionsIn(stateMachine), versionsIn(stateAfter(...before)));
    });
  });

  describe('of znodes', () => {
    const only = (id: string): AclEntry[] => [
      { permissions: PERMISSION.read, scheme: 'digest', id: `${id}:x` },
    ];
    const change =
      (op: TransactionOp): Step =>
      (stateMachine) => {
        run(stateMachine, [
          { kind: 'tree-transaction', identities: [{ scheme: 'super', id: '' }], owner: null, ops: [op] },
        ]);
        return [];
      };
    const create = (at: string, acl: readonly AclEntry[]): Step =>
      change({ op: 'create', path: at, data: null, acl, mode: 'persistent', ttlMs: 0 });
    const before = [
      create('/a', OPEN_ACL),
      create('/a/b', only('ann')),
      create('/c', OPEN_ACL),
      create('/d', only('ann')),
    ];
    const since = [
      change({ op: 'set-acl', path: '/a/b', acl: only('bob'), version: -1 }),
      ...['/c', '/d'].map((at) => change({ op: 'delete', path: at, version: -1 })),
      create('/c', only('cy')),
    ];
    const aclsIn = ({ tree }: StateMachine) => ['/a', '/a/b', '/c', '/d'].map((at) => tree.acl(at)![0]!.id);

    it('are the present ACLs of those that exist', () => {
      const { stateMachine, json } = restored(before, since);
      assert.deepEqual(
        [aclsIn(stateMachine), json.acls],
        [
          ['anyone', 'bob:x', 'cy:x', 'ann:x'],
          ['/a/b', '/c'],
        ],
      );
    });

    it('are none if policies are restored', () => {
      const { stateMachine } = restored(before, since, { restorePolicies: true });
      assert.deepEqual(aclsIn(stateMachine), ['anyone', 'ann:x', 'anyone', 'ann:x']);
    });
  });

  it('include those of tokens that the cluster has dropped from its list since', () => {
    const newer = token('newer', 'read-only', 20);
    assert.equal(storedToken(stateAfter(...atFirst, revoke(ann), add(newer)), ann.info.id), null);
    const { stateMachine, json } = restored(atFirst, [revoke(ann), add(newer)]);
    assert.deepEqual(
      [ann, bob, newer].map((one) => isValid(stateMachine, one)),
      [false, true, false],
    );
    assert.deepEqual(json.tokens, [ann.info.id]);
  });

  it('leave a token valid that the running cluster never had', () => {
    assert.deepEqual(
      revocationsFor(stateAfter(...atFirst), [stateAfter(add(admin))], true, NOW_MS).writes,
      [],
    );
  });

  it('lock no admin out who replaced the only admin token since', () => {
    const next = token('admin', 'admin', 1);
    const { stateMachine, json } = restored(atFirst, [add(next), revoke(admin)]);
    assert.deepEqual(
      [isValid(stateMachine, admin), isValid(stateMachine, next), json.adminTokens],
      [false, true, [next.info.id]],
    );
  });

  it('include join tokens, also those that the snapshot lacks', () => {
    const { json } = restored(
      [joinToken('j1', false), joinToken('j2', false)],
      [joinToken('j1', true), joinToken('j3', true)],
    );
    assert.deepEqual(json.joinTokens, ['j1', 'j3']);
  });

  it("include agents' certificates, and leave an agent that joined again its new key", () => {
    const since = [
      agent('gone', 'k', true),
      agent('again', 'k', true),
      agent('again', 'new'),
      agent('late', 'k', true),
    ];
    const { stateMachine } = restored(
      ['stays', 'gone', 'again'].map((name) => agent(name, 'k')),
      since,
    );
    const accepts = (name: string, key = 'k'): boolean => agentKeyError(stateMachine, name, key) === null;
    assert.deepEqual(
      ['stays', 'gone', 'again', 'late'].filter((name) => accepts(name)),
      ['stays'],
    );
    assert.ok(accepts('again', 'new'));
  });

  it('include the policies that were narrowed, deleted or added', () => {
    const { stateMachine, json } = restored(
      [policy('ops', 'olga', 'otto'), policy('old', 'ann'), policy('same', 'bob')],
      [policy('ops', 'olga'), noPolicy('old'), policy('new', 'otto')],
    );
    assert.deepEqual(policiesIn(stateMachine), { new: ['otto'], ops: ['olga'], same: ['bob'] });
    assert.equal(revocationsText(json), '\nPolicies that keep their later changes: new, old, ops\n');
  });

  it('do not come from a state that is older than the snapshot', () => {
    const before = [policy('ops', 'olga', 'otto')];
    const snapshot = stateAfter(...before, policy('ops', 'olga'));
    assert.deepEqual(revocationsFor(snapshot, [stateAfter(...before)], false, NOW_MS).writes, []);
  });

  it('include the receivers of notifications that were removed, and the trust in a registry', () => {
    const records = (name: string, value: Uint8Array | null): Step[] => [
      record('notifications', `settings/${name}`, value),
      record('notifications', `progress/${name}`, value),
      record('secrets', `@receivers/${name}`, value),
      record('secrets', `@registries/${name}`, value),
    ];
    const some = Uint8Array.of(1);
    const { stateMachine, json } = restored(
      [...records('gone', some), ...records('stays', some)],
      records('gone', null),
    );
    assert.deepEqual(
      ['notifications', 'secrets'].flatMap((one) => stateMachine.store.list(one).map(({ key }) => key)),
      ['progress/stays', 'settings/stays', '@receivers/stays', '@registries/stays'],
    );
    assert.deepEqual([json.receivers, json.registries], [['gone'], ['gone']]);
  });

  it('include the settings and the credentials of backups', () => {
    const configure = (value: number): Step[] => [
      record('backups', 'settings', Uint8Array.of(value)),
      record('secrets', '@backups/repository', Uint8Array.of(value)),
    ];
    for (const before of [[], configure(1)]) {
      const { store } = restored(before, configure(2)).stateMachine;
      const kept = [store.get('backups', 'settings'), store.get('secrets', '@backups/repository')];
      assert.deepEqual(
        kept.map((one) => one?.value[0]),
        [2, 2],
      );
    }
  });

  it('include the encryption between hosts, which a restore turns on but never off', () => {
    const turned = (enabled: boolean): Step =>
      record('network', 'encryption', encryptionRecord.encode({ enabled }));
    assert.ok(isEncrypted(restored([turned(false)], [turned(true)]).stateMachine));
    assert.ok(isEncrypted(restored([turned(true)], [turned(false)]).stateMachine));
    assert.ok(!isEncrypted(restored([turned(false)], [policy('ops')]).stateMachine));
  });

  describe('in data directories', () => {
    let directory: ReturnType<typeof tempDirectory>;
    beforeEach(() => (directory = tempDirectory()));
    afterEach(() => directory.remove());

    const at = (id: string): string => path.join(directory.path, id);
    const common = { force: false, wallMs: NOW_MS, random: new SeededRandom(1) };
    const restoreInto = async (ids: string[], ...steps: Step[]) =>
      restore(await archiveOf(directory.path, stateAfter(...steps)), {
        ...common,
        targets: ids.map((id) => ({ memberId: id as MemberId, directory: at(id) })),
        newCluster: false,
        replace: true,
        aboveRevision: 0,
      });

    it('come from the directory that is replaced, and reach every new one', async () => {
      await restoreInto(['m1'], ...atFirst, revoke(ann));
      const { revocations } = await restoreInto(['m1', 'm2'], ...atFirst);
      assert.equal(revocationsText(revocations), `\nTokens that stay revoked: ${ann.info.id}\n`);
      const reading = await readDirectory(at('m2'));
      const { stateMachine } = (await stateIn(reading))!;
      await reading.close();
      assert.deepEqual([isValid(stateMachine, ann), isValid(stateMachine, bob)], [false, true]);
    });

    it('leave the policies of a snapshot that the replaced directory never knew', async () => {
      const older = [policy('ops', 'olga', 'otto'), policy('old', 'ann'), policy('late', 'ann')];
      await restoreInto(['m1'], ...older);
      await restoreInto(['m1'], ...older, policy('ops', 'olga'), noPolicy('old'), policy('new', 'otto'));
      const reading = await readDirectory(at('m1'));
      const { stateMachine } = (await stateIn(reading))!;
      await reading.close();
      assert.deepEqual(policiesIn(stateMachine), { late: ['ann'], new: ['otto'], ops: ['olga'] });
    });

    it('are reported as unknown without old data, unless the snapshot has no credentials', async () => {
      assert.match(
        revocationsText((await restoreInto(['m1'], ...atFirst)).revocations),
        /may be valid again/,
      );
      assert.equal(revocationsText((await restoreInto(['m2'])).revocations), '');
    });

    it('are reported as unknown by a recovery that may lose entries', async () => {
      await restoreInto(['m1', 'm2', 'm3'], ...atFirst);
      const recovered = await recover({
        ...common,
        directories: [at('m1')],
        skip: new Set(),
        surveyOnly: false,
        whoLeads: () => Promise.resolve(null),
        tell: () => {},
        confirm: () => Promise.resolve(true),
      });
      assert.equal(recovered!.revocations.complete, false);
    });
  });
});
