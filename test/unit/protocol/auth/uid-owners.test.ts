import assert from 'node:assert/strict';
import { findUid, keepUids, uidWrites } from '../../../../lib/cluster/master/access/uids.js';
import type { RecordWrite, StateMachine } from '../../../../lib/consensus/state/index.js';
import { undoneGrant, narrowedGrant } from '../../../../lib/platform/orchestrator/api/rights.js';
import { uidOwnerOf } from '../../../../lib/platform/orchestrator/launch/index.js';
import { authorPermissions } from '../../../../lib/platform/orchestrator/rights/dumps.js';
import {
  BUILT_IN_POLICIES,
  DEFAULT_UIDS,
  Permissions,
  UNRESTRICTED,
  launchGrant,
  type AuthorizationRule,
  type UidRange,
} from '../../../../lib/protocol/auth/index.js';
import {
  findAuthorizedLaunch,
  mesosCodecs,
  withAuthorizedLaunch,
} from '../../../../lib/protocol/wire/index.js';

const LIMITED = { root: false, privileged: false };
const TASKS = ['task.launch', 'task.exec', 'task.read'];

function ofTeam(rule: Partial<AuthorizationRule>): Permissions {
  const rules = [{ actions: TASKS, ...rule }];
  return new Permissions(rules, 'ann', [{ team: 'a', rules }]);
}

describe('the users that a rule covers', () => {
  it('are no account of a host for the built-in policies framework and operator', () => {
    for (const name of ['framework', 'operator']) {
      const permissions = new Permissions(BUILT_IN_POLICIES.find((one) => one.name === name)!.rules, 'ann');
      for (const action of ['task.launch', 'task.exec'] as const)
        for (const user of ['tepui', '998', '65534', 'nobody', 'nobody:docker', ''])
          assert.equal(permissions.allows(action, { role: 'a', user }), false, `${name} ${action} ${user}`);
      assert.ok(permissions.allows('task.launch', { role: 'a', user: 'nobody', inImage: true }));
      assert.ok(!permissions.allows('task.launch', { role: 'a', user: 'tepui', inImage: true }));
    }
  });

  it("are the caller's own, and other owners only if the rule lists them", () => {
    const owners = [
      'team:a',
      'principal:ann',
      'package:db:team:a',
      'team:b',
      'package:db',
      'package:db:team:b',
    ];
    const entered = (rule: Partial<AuthorizationRule>): string[] =>
      owners.filter((uidOwner) => ofTeam(rule).allows('task.exec', { user: 'nobody', uidOwner }));
    const own = owners.slice(0, 3);
    for (const users of [[], ['nobody'], ['svc'], ['team*']]) assert.deepEqual(entered({ users }), own);
    assert.deepEqual(entered({ users: ['team:b', 'package:db'] }), owners.slice(0, 5));
    assert.deepEqual(entered({ users: ['-*'], rootInImages: true }), []);
    assert.ok(!ofTeam({ users: ['nobody'] }).allows('task.read', { user: 'nobody', uidOwner: 'team:b' }));
  });

  it('stay every user but root in the rules that release 0.5.0 stored with a dump', () => {
    const author = { principal: 'ann', rules: [{ actions: ['task.launch'] }] };
    assert.ok(authorPermissions(author).allows('task.launch', { user: 'svc' }));
    assert.ok(!authorPermissions(author).allows('task.launch', { user: 'root' }));
    const present = authorPermissions({ ...author, uidOwner: 'team:a' });
    assert.ok(!present.allows('task.launch', { user: 'svc' }));
    assert.ok(present.allows('task.launch', { user: 'nobody', uidOwner: 'team:a' }));
  });
});

describe('the owner of a launch', () => {
  const rights = { role: 'b', user: '', uidOwner: '$self', privileged: false, imageOnly: false, secrets: [] };

  it('is the team whose policy has the role, else the principal, and none for a caller who may be root', () => {
    const policies = ['a', 'b'].map((team) => ({ team, rules: [{ actions: TASKS, roles: [team] }] }));
    const rules = policies.flatMap((one) => one.rules);
    assert.deepEqual(launchGrant(new Permissions(rules, 'ann', policies), rights), {
      ...LIMITED,
      uidOwner: 'team:b',
    });
    assert.equal(launchGrant(new Permissions(rules, 'ann'), rights).uidOwner, 'principal:ann');
    assert.deepEqual(launchGrant(ofTeam({ users: ['*'] }), rights), { root: true, privileged: false });
  });

  it("is the editor after an edit, and the version's writer after an undo", () => {
    const [ann, olga] = ['ann', 'olga'].map((principal) => ({ ...LIMITED, principal, uidOwner: principal }));
    assert.equal(uidOwnerOf({ grant: narrowedGrant(ann!, olga!) }), 'olga');
    assert.equal(uidOwnerOf({ grant: undoneGrant(ann!, olga!) }), 'ann');
  });

  it("is an admin's installation only for an author who may be root", () => {
    const owners = [UNRESTRICTED, { ...LIMITED, uidOwner: 'team:a' }, LIMITED] as const;
    assert.deepEqual(
      owners.map((grant) => uidOwnerOf({ grant, installation: 'db' })),
      ['package:db', 'package:db:team:a', undefined],
    );
  });

  it("reaches the agent in the task's trailer", () => {
    const task = mesosCodecs.taskInfo.encode({
      name: 't',
      task_id: { value: 't' },
      agent_id: { value: 'a' },
    });
    const plain = { user: 'nobody', privileged: false, grant: { root: true, privileged: true } };
    const own = { ...plain, uidOwner: 'package:db', uid: 7000 };
    for (const launch of [own, plain]) {
      const sent = mesosCodecs.taskInfo.decode(withAuthorizedLaunch(task, launch));
      assert.deepEqual(findAuthorizedLaunch(mesosCodecs.taskInfo.encode(sent)), launch);
    }
  });
});

describe('the uids of owners', () => {
  /** The two reads of the record store that uids need. */
  class Records {
    private readonly all = new Map<string, RecordWrite & { version: number }>();
    readonly store = {
      get: (_: string, key: string) => this.all.get(key) ?? null,
      list: () => [...this.all.values()],
    } as unknown as StateMachine['store'];

    write(writes: readonly RecordWrite[]): void {
      for (const one of writes) this.all.set(one.key, { ...one, version: 1 });
    }

    assign(range: UidRange, owner: string): number {
      this.write(uidWrites(this, range, owner));
      return findUid(this, range, owner)!;
    }
  }
  const THREE = { first: 7000, count: 3 };

  it('differ, stay when the range grows, and run out with a remedy', () => {
    const records = new Records();
    const uids = ['a', 'b', 'c'].map((owner) => records.assign(THREE, owner));
    assert.deepEqual(
      uids.toSorted((a, b) => a - b),
      [7000, 7001, 7002],
    );
    assert.throws(() => records.assign(THREE, 'd'), /raise uids.count/);
    assert.equal(records.assign({ first: 7000, count: 4 }, 'd'), 7003);
    assert.equal(records.assign({ first: 7000, count: 900 }, 'a'), uids[0]);
    assert.equal(records.assign({ first: 9000, count: 1 }, 'a'), 9000);
    assert.throws(() => records.assign(THREE, 'e'), /are taken/);
  });

  it('are not given out again after a restore', () => {
    const [restored, later] = [new Records(), new Records()];
    const one = { first: 7000, count: 1 };
    later.assign(one, 'a');
    restored.write(keepUids(restored, [later]));
    assert.equal(findUid(restored, one, 'a'), 7000);
    assert.throws(() => restored.assign(one, 'b'), /are taken/);
  });

  it('do not depend on the order of arrival, which a restore from a backup forgets', () => {
    const [first, second] = [new Records(), new Records()];
    second.assign(DEFAULT_UIDS, 'team:b');
    assert.equal(first.assign(DEFAULT_UIDS, 'team:a'), second.assign(DEFAULT_UIDS, 'team:a'));
  });
});
