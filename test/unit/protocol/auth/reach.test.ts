import assert from 'node:assert/strict';
import { withBalancerMark } from '../../../../lib/agent/tasks/lb-package.js';
import type { TaskToRun } from '../../../../lib/agent/common/types.js';
import {
  FULL_ACCESS,
  Permissions,
  UNRESTRICTED,
  type Access,
  type AuthorizationRule,
} from '../../../../lib/protocol/auth/index.js';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import { planApply } from '../../../../lib/platform/orchestrator/api/apply.js';
import { undoWrites } from '../../../../lib/platform/orchestrator/api/changes.js';
import { dumpTimeoutMs } from '../../../../lib/platform/backups/volume-run.js';
import { encodeRecord } from '../../../../lib/platform/orchestrator/engine/records.js';
import type { JobTaskRecord } from '../../../../lib/platform/orchestrator/jobs/records.js';
import { usedRights } from '../../../../lib/platform/orchestrator/launch/index.js';
import { drillGrant } from '../../../../lib/platform/orchestrator/rights/drills.js';
import { checkDump, type DumpVerdict } from '../../../../lib/platform/orchestrator/rights/dumps.js';
import { checkMayReplaceFiles, reachFinder } from '../../../../lib/platform/orchestrator/rights/reach.js';
import { plannedRights } from '../../../../lib/platform/orchestrator/rights/task-targets.js';
import { ServiceRecords } from '../../../../lib/platform/orchestrator/services/records.js';
import { volumesOf } from '../../../../lib/platform/orchestrator/compat/stored-volumes.js';
import { parseSpec, type JobSpec } from '../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../../platform/orchestrator/support/model-cluster.js';

function accessOf(
  name: string,
  launch: Omit<AuthorizationRule, 'actions'>,
  ...more: AuthorizationRule[]
): Access {
  const permissions = new Permissions(
    [
      { actions: ['service.*', 'job.*'] },
      { actions: ['secret.use'], secrets: ['own/*'] },
      { actions: ['task.launch'], ...launch },
      ...more,
    ],
    name,
  );
  return {
    ...FULL_ACCESS,
    principal: { name, kind: 'token', groups: [] },
    allows: (action, target) => permissions.allows(action, target),
    launchRules: () => permissions.launchRules(),
    uidOwnerIn: (role) => permissions.uidOwnerIn(role),
    check(action, target) {
      if (!permissions.allows(action, target)) throw new TepuiError('PERMISSION_DENIED', action);
    },
  };
}

const CI = accessOf('ci', { users: ['-*'], rootInImages: true });
const TEAM = accessOf('ann', { users: ['svc'] });
const VOLUME = { kind: 'volume', name: 'rows', role: 'a', size: 10, backup: { dump: 'id' } };
const USER = { name: 'db', role: 'a', sharedVolumes: [{ from: 'rows', path: 'data' }] };
const IMAGE = { ...USER, image: 'app' };
const ON_HOST = { ...USER, user: 'svc', command: 'serve' };
const REFUSED = /which you could not launch/;

describe('what reaches a task', () => {
  let cluster: ModelCluster;

  const records = (name = 'db'): ServiceRecords => new ServiceRecords(cluster.truth, name);
  const verdict = (): DumpVerdict => {
    const instance = records().instances()[0]!;
    const { spec, grant } = records().version(instance.version)!;
    return checkDump(cluster.truth, 'rows', 'db', instance, plannedRights(usedRights(spec)[0]!, grant));
  };
  const mayDump = (): boolean => verdict() !== 'refused';
  const imports = (name = 'rows'): void => checkMayReplaceFiles(cluster.truth, CI, [{ name, role: 'a' }]);

  function apply(access: Access, input: object, { isEdit = false } = {}): void {
    const application = {
      specs: [{ spec: parseSpec(input), keepManager: isEdit }],
      remove: [],
      prune: false,
      manager: '',
    };
    cluster.call((situation) =>
      planApply({ ...situation, access }, application).flatMap(({ writes }) => writes),
    );
  }

  async function deploy(access: Access, input: object): Promise<void> {
    apply(access, input);
    await cluster.healthy('db');
  }

  beforeEach(() => {
    cluster = new ModelCluster(1, 1);
    for (const name of ['own/key', 'packages/key']) cluster.setSecret(name);
    apply(CI, VOLUME);
  });

  it('takes files and dumps only from the team whose own user runs the service', async () => {
    const [ann, olga] = [accessOf('ann', {}), accessOf('olga', { users: ['nobody'] })];
    const importsAs = (access: Access): void =>
      checkMayReplaceFiles(cluster.truth, access, [{ name: 'rows', role: 'a' }]);
    await deploy(ann, { ...USER, user: 'nobody', command: 'serve' });
    importsAs(ann);
    assert.throws(() => importsAs(olga), REFUSED);
    assert.throws(() => apply(olga, { ...VOLUME, backup: { dump: 'env' } }), REFUSED);
    apply(ann, { ...VOLUME, backup: { dump: 'env' } });
  });

  describe("a team's own user", () => {
    const ANN = accessOf('ann', {});
    const OF_ANN = { ...USER, user: 'nobody', command: 'serve' };
    const reached = (role = 'a'): string[] =>
      reachFinder(cluster.truth)({ name: 'rows', role })
        .filter(({ owner }) => owner.endsWith('/db'))
        .map(({ source, uses }) => `${source} ${uses[0]!.uidOwner ?? uses[0]!.user}`);

    it("is that of a service's task and of its version for a rollback, after an admin has changed the spec", async () => {
      await deploy(ANN, OF_ANN);
      await cluster.run(600_000);
      apply(FULL_ACCESS, ON_HOST);
      assert.deepEqual(reached(), ['spec svc', 'rollback principal:ann', 'task principal:ann']);
      assert.deepEqual(reached('b'), []);
      cluster.call(() => [{ key: 'service/db', value: { ...records().desired(), deleted: true } }]);
      assert.deepEqual(reached(), ['task principal:ann']);
    });

    it("is that of a job's task as it was launched, or else as the job now has it", async () => {
      apply(ANN, { ...OF_ANN, kind: 'job' });
      await cluster.until(() => cluster.live().length > 0);
      apply(FULL_ACCESS, { ...ON_HOST, kind: 'job' });
      assert.deepEqual(reached(), ['spec svc', 'task principal:ann']);
      apply(accessOf('cid', { users: ['svc', 'principal:ann'] }), { ...OF_ANN, kind: 'job' });
      // Release 0.3.0 did not record what a task was launched with.
      const { key, value } = cluster.truth.parts<JobTaskRecord>('job/db', 'task/')[0]!;
      cluster.call(() => [{ key, value: { ...value, uses: undefined } }]);
      assert.deepEqual(reached(), ['spec principal:cid', 'task principal:cid']);
      cluster.call(() => [{ key, value: { ...value, taskIds: [] } }]);
      assert.deepEqual(reached(), ['spec principal:cid']);
    });
  });

  it("is not an admin's version that ran as root, when a team undoes a change", () => {
    for (const command of ['old', 'new']) apply(FULL_ACCESS, { name: 'web', role: 'a', command });
    const undo = { name: 'web', version: 1, abandon_volumes: false };
    assert.throws(
      () => cluster.call((situation) => undoWrites({ ...situation, access: accessOf('ann', {}) }, undo)),
      {
        code: 'PERMISSION_DENIED',
      },
    );
  });

  for (const [title, author, spec, isAllowed] of [
    [
      "another pipeline's image with a secret that CI may use",
      accessOf('ci-2', { users: ['-*'], rootInImages: true }),
      { ...IMAGE, secrets: { K: 'own/key' } },
      true,
    ],
    ['an image with another secret', FULL_ACCESS, { ...IMAGE, secrets: { K: 'packages/key' } }, false],
    [
      'an image with a host path',
      FULL_ACCESS,
      { ...IMAGE, mounts: [{ source: '/etc/localtime', path: '/t', readOnly: true }] },
      false,
    ],
    [
      'an image with a sidecar on the host',
      FULL_ACCESS,
      { ...IMAGE, sidecars: [{ name: 's', command: 'x' }] },
      false,
    ],
    ["a limited team's command on the host", TEAM, ON_HOST, false],
  ] as const)
    it(`is ${isAllowed ? 'allowed' : 'refused'} for ${title}, as a dump, an import or a mount`, async () => {
      await deploy(author, spec);
      assert.equal(mayDump(), isAllowed);
      const writer = { ...IMAGE, name: 'writer', image: 'other' };
      for (const act of [
        imports,
        () => apply(CI, { ...VOLUME, backup: { dump: 'env' } }),
        () => apply(CI, writer),
      ])
        if (isAllowed) act();
        else assert.throws(() => act(), REFUSED);
      apply(CI, { ...writer, sharedVolumes: [{ from: 'rows', path: 'data', readOnly: true }] });
    });

  it('includes a job that reads the volumes of a service', async () => {
    await deploy(CI, { ...IMAGE, sharedVolumes: [], volumes: [{ path: 'data', size: 1 }] });
    imports('db');
    apply(TEAM, {
      kind: 'job',
      name: 'j',
      role: 'a',
      user: 'svc',
      command: 'x',
      manual: true,
      volumesFrom: { service: 'db' },
    });
    assert.throws(() => imports('db'), /the job j, which/);
  });

  it('includes the version with which an ordinal would start again after a scale-up', async () => {
    const own = { sharedVolumes: [], volumes: [{ path: 'data', size: 1 }] };
    await deploy(FULL_ACCESS, { ...ON_HOST, ...own, instances: 2 });
    await deploy(FULL_ACCESS, { ...ON_HOST, ...own, instances: 1 });
    await deploy(FULL_ACCESS, { ...IMAGE, ...own, instances: 1 });
    await cluster.run(900_000);
    assert.throws(() => imports('db'), REFUSED);
  });

  it('lets CI remove the dump of a volume that a host service mounts', async () => {
    await deploy(TEAM, ON_HOST);
    apply(CI, { ...VOLUME, backup: undefined });
    assert.equal(records('rows').desired()!.spec.volumes[0]!.backup, undefined);
  });

  it('lets a writer scale, but not change its code, once a host service shares its volume', async () => {
    await deploy(CI, IMAGE);
    apply(TEAM, {
      ...ON_HOST,
      name: 'reader',
      sharedVolumes: [{ from: 'rows', path: 'data', readOnly: true }],
    });
    apply(CI, { ...IMAGE, instances: 2 });
    assert.throws(() => apply(CI, { ...IMAGE, image: 'app:2' }), REFUSED);
  });

  for (const [first, version] of [
    [ON_HOST, 2],
    [IMAGE, 3],
  ] as const)
    it(`${version === 2 ? 'rules out' : 'allows'} an automatic rollback from CI's image to ${version === 2 ? 'the host' : "an admin's image"}`, async () => {
      const stateful = {
        sharedVolumes: [],
        volumes: [{ path: 'data', size: 1 }],
        update: { autoRollback: true, deadline: 30 },
      };
      await deploy(FULL_ACCESS, { ...first, ...stateful });
      apply(CI, { ...IMAGE, ...stateful, env: { FAULT: 'crash' } });
      await cluster.run(300_000);
      assert.equal(records().desired()!.version, version);
    });

  describe('an earlier version on the host', () => {
    const OWN = { sharedVolumes: [], volumes: [{ path: 'data', size: 1 }] };
    const EXPOSED = /"ci" may have changed the volumes or secrets of version/;
    const undo = (version: number): void =>
      cluster.call((situation) =>
        undoWrites({ ...situation, access: FULL_ACCESS }, { name: 'db', version, abandon_volumes: false }),
      );
    const liveHashes = (): string[] =>
      records()
        .instances()
        .map(({ hash }) => hash);

    it("stays refused after an admin's later version, also for an automatic rollback", async () => {
      const broken = {
        ...IMAGE,
        ...OWN,
        env: { FAULT: 'crash' },
        update: { autoRollback: true, deadline: 30 },
      };
      await deploy(FULL_ACCESS, { ...ON_HOST, ...OWN });
      apply(CI, broken);
      await cluster.run(300_000);
      apply(FULL_ACCESS, { ...broken, image: 'app:2' });
      await cluster.run(300_000);
      assert.equal(records().desired()!.version, 3);
      assert.throws(() => undo(1), EXPOSED);
    });

    it("is refused after CI's job has had its shared volume, even if that job is gone", async () => {
      await deploy(FULL_ACCESS, ON_HOST);
      await deploy(FULL_ACCESS, IMAGE);
      await cluster.run(600_000);
      apply(CI, { ...IMAGE, kind: 'job', name: 'writer', manual: true });
      cluster.call(() => [{ key: 'job/writer', value: null }]);
      assert.throws(() => undo(1), EXPOSED);
    });

    it("is refused after an undo to CI's older version", async () => {
      await deploy(CI, { ...IMAGE, ...OWN });
      await deploy(FULL_ACCESS, { ...ON_HOST, ...OWN });
      undo(1);
      assert.throws(() => undo(2), EXPOSED);
    });

    it('is refused if release 0.4.0 stored the versions', async () => {
      await deploy(FULL_ACCESS, { ...ON_HOST, ...OWN });
      await deploy(CI, { ...IMAGE, ...OWN });
      const value = { ...records().version(1), exposedTo: undefined };
      cluster.call(() => [{ key: records().keyOf('version', 1), value }]);
      assert.throws(() => undo(1), EXPOSED);
    });

    it("does not fill in while CI's next version waits", async () => {
      await deploy(FULL_ACCESS, { ...ON_HOST, instances: 2 });
      await cluster.run(600_000);
      apply(FULL_ACCESS, { ...ON_HOST, instances: 0 });
      await cluster.run(60_000);
      const old = records().desired()!.hash;
      apply(CI, { name: 'never', role: 'a', image: 'app', env: { FAULT: 'crash' } });
      apply(CI, { ...IMAGE, env: { FAULT: 'sick' }, ports: ['http'], health: '/' });
      await cluster.run(5_000);
      apply(CI, { ...IMAGE, instances: 2, dependsOn: ['never'] });
      await cluster.run(20_000);
      assert.ok(!liveHashes().includes(old));
    });

    it("does not start in an ordinal whose shared volume CI's version writes to", async () => {
      const stateful = { volumes: [{ path: 'own', size: 1 }] };
      await deploy(FULL_ACCESS, { ...ON_HOST, ...stateful, instances: 2 });
      await cluster.run(600_000);
      apply(FULL_ACCESS, { ...ON_HOST, ...stateful, instances: 0 });
      await cluster.run(60_000);
      const old = records().desired()!.hash;
      apply(CI, {
        ...IMAGE,
        ...stateful,
        instances: 2,
        env: { FAULT: 'sick' },
        ports: ['http'],
        health: '/',
      });
      for (let i = 0; i < 60; i++) {
        await cluster.run(1_000);
        assert.ok(!liveHashes().includes(old));
      }
      assert.notEqual(liveHashes().length, 0);
    });

    for (const [title, author, later] of [
      ['only an admin has written', FULL_ACCESS, IMAGE],
      ['CI has only read', CI, { ...IMAGE, sharedVolumes: [{ from: 'rows', path: 'data', readOnly: true }] }],
    ] as const)
      it(`comes back if ${title} its volume`, async () => {
        await deploy(FULL_ACCESS, ON_HOST);
        await deploy(author, later);
        undo(1);
        assert.equal(records().desired()!.spec.command, 'serve');
      });
  });

  it("refuses CI's dump in an admin's container, unless its author may exec there", async () => {
    await deploy(FULL_ACCESS, IMAGE);
    assert.equal(mayDump(), false);
    imports();
    apply(CI, { ...VOLUME, backup: { verify: 'id' } });
    assert.throws(() => apply(CI, VOLUME), /task\.exec/);
    const volume = { ...VOLUME, backup: { dump: 'env' } };
    assert.throws(() => apply(CI, volume), /would run in the service db.*task\.exec/);
    const images = { users: ['-*'], rootInImages: true };
    assert.throws(
      () => apply(accessOf('ci', images, { actions: ['task.exec'], ...images }), volume),
      /task\.exec/,
    );
    apply(accessOf('ci', images, { actions: ['task.exec'], users: ['*'] }), volume);
    assert.equal(mayDump(), true);
  });

  it("lets CI set a dump together with its own image in place of an admin's", async () => {
    await deploy(FULL_ACCESS, { ...IMAGE, sharedVolumes: [], volumes: [{ path: 'data', size: 1 }] });
    const own = { ...IMAGE, sharedVolumes: [], volumes: [{ path: 'data', size: 1, backup: { dump: 'id' } }] };
    assert.throws(() => apply(CI, own), /task\.exec/);
    apply(CI, { ...own, image: 'app:2' });
  });

  it('skips a dump in a service that its author may not write, and keeps an exec from root by another name', async () => {
    const names = ['rows'];
    const permissions = new Permissions(
      [
        { actions: ['service.write'], names },
        { actions: ['task.launch'], users: ['svc'] },
      ],
      'bob',
    );
    apply(
      { ...accessOf('bob', { users: ['svc'] }), launchRules: () => permissions.launchRules() },
      { ...VOLUME, backup: { dump: 'a' } },
    );
    await deploy(TEAM, ON_HOST);
    assert.equal(verdict(), 'refused');
    await deploy(FULL_ACCESS, { ...ON_HOST, command: 'other' });
    apply(accessOf('bob', { users: ['svc'] }, { actions: ['task.exec'], users: ['svc'] }), VOLUME);
    assert.equal(verdict(), 'without-root');
  });

  it("gives CI's drill of an admin's image the limits of CI", async () => {
    await deploy(FULL_ACCESS, IMAGE);
    apply(CI, { ...VOLUME, backup: { verify: 'id' } });
    const job = parseSpec({ kind: 'job', name: 'drill', role: 'a', image: 'app' }) as JobSpec;
    assert.deepEqual(drillGrant(cluster.truth, 'rows', 'db', job), {
      root: false,
      privileged: false,
      imageUsers: [''],
      principal: 'ci',
    });
  });

  it("follows an authorizer module's verdicts on the users at the time of the apply", async () => {
    await deploy(FULL_ACCESS, IMAGE);
    apply({ ...CI, launchRules: () => null }, VOLUME);
    assert.equal(mayDump(), false);
    const entering = accessOf(
      'ci',
      { users: ['-*'], rootInImages: true },
      { actions: ['task.exec'], users: ['*'] },
    );
    apply({ ...entering, launchRules: () => null }, VOLUME);
    assert.equal(mayDump(), true);
    await deploy(FULL_ACCESS, ON_HOST);
    assert.equal(mayDump(), false);
  });

  it("keeps a dump out of a task with a token, until its author has shown that token's rights", async () => {
    await deploy(CI, { ...IMAGE, api: { principal: 'ci' } });
    assert.equal(mayDump(), false);
    apply(CI, VOLUME);
    assert.equal(mayDump(), true);
  });

  it('keeps a dump out of a service that an authorizer module would not let its author launch', async () => {
    await deploy(TEAM, ON_HOST);
    apply({ ...CI, launchRules: () => null }, VOLUME);
    assert.equal(mayDump(), false);
  });

  it('keeps the rights of a dump that 0.3.0 stored, until its author applies it again, and restarts nothing', async () => {
    const grant = { root: false, privileged: false, principal: 'ci' };
    cluster.call(() => [{ key: 'service/rows', value: { ...records('rows').desired(), grant } }]);
    await deploy(TEAM, ON_HOST);
    assert.equal(mayDump(), true);
    const tasks = cluster.live().map(({ facts }) => facts.id);
    apply(CI, VOLUME);
    await cluster.run(60_000);
    assert.equal(mayDump(), false);
    assert.deepEqual(
      cluster.live().map(({ facts }) => facts.id),
      tasks,
    );
  });

  it('gives a dump that 0.3.0 stored the default deadline only when its spec changes', () => {
    const timeoutMs = (): number =>
      dumpTimeoutMs(cluster.truth, volumesOf(cluster.truth, { name: 'rows', ordinal: 0 })[0]!);
    cluster.call(() => [
      { key: 'service/rows', value: { ...records('rows').desired(), limitsDumps: undefined } },
    ]);
    apply(CI, VOLUME);
    assert.equal(timeoutMs(), 0);
    apply(CI, { ...VOLUME, backup: { dump: 'env' } });
    assert.equal(timeoutMs(), 6 * 3_600_000);
  });

  it("leaves a volume's dump with its author when another team edits the volume", () => {
    const { grant } = records('rows').desired()!;
    apply(TEAM, { ...VOLUME, constraints: ['hostname LIKE .*'] }, { isEdit: true });
    assert.deepEqual(records('rows').desired()!.grant, grant);
  });

  it("keeps its own network and its limits when an admin scales its author's file", () => {
    apply(CI, IMAGE);
    const { grant } = records().desired()!;
    apply(FULL_ACCESS, { ...IMAGE, instances: 2 });
    const { spec, grant: after } = records().desired()!;
    assert.deepEqual([spec.network, spec.instances, after], ['bridge', 2, grant]);
  });

  it("keeps its author's limits through an edit, unless the edit asks for more", () => {
    apply(CI, IMAGE);
    const { grant } = records().desired()!;
    apply(FULL_ACCESS, { ...IMAGE, mem: 256 }, { isEdit: true });
    assert.deepEqual(records().desired()!.grant, grant);
    apply(FULL_ACCESS, { ...USER, command: 'serve' }, { isEdit: true });
    assert.equal(records().desired()!.grant, UNRESTRICTED);
    apply(FULL_ACCESS, { ...IMAGE, network: 'bridge' }, { isEdit: true });
    assert.deepEqual(records().desired()!.grant, grant);
  });
});

describe('a missing grant', () => {
  it('cannot be stored', () => {
    assert.throws(() => encodeRecord({ spec: parseSpec(IMAGE) }), /has no grant/);
  });

  it('makes no task a load balancer', () => {
    const command = { value: 'exec "$TEPUI_PROGRAM" lb --port 80' };
    const tasks = [
      { command },
      { command, authorized: { grant: { root: true, privileged: true } } },
    ] as TaskToRun[];
    assert.deepEqual(
      tasks.map((task) => withBalancerMark(task).isBalancer === true),
      [false, true],
    );
  });
});
