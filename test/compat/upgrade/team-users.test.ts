import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { hasEnded } from '../../../lib/client/index.js';
import { diagnosticsService } from '../../../lib/protocol/wire/index.js';
import { DEFAULT_UIDS } from '../../../lib/protocol/auth/index.js';
import { eventually } from '../../support/eventually.js';
import { SecuredCluster, TIMEOUT_MS } from '../../unit/protocol/auth/support/secured-cluster.js';
import { TeamFramework } from '../../unit/protocol/auth/support/team.js';
import { PREVIOUS, buildRelease, type ReleaseName } from './release.js';

/** The default has other ports at each start. */
const AGENT = { resources: { cpus: 8, mem: 4096, disk: 4096 } };
const COMMON = {
  cpus: 0.01,
  mem: 32,
  stopGrace: 0,
  drainDelay: 0,
  update: { stableFor: 0.1 },
  command: 'umask 077; mkdir -p data/d; id -u >> data/d/uids; echo $(cat data/d/uids); exec sleep 600',
  volumes: [{ path: 'data', size: 10 }],
};
const OF_TEAM = { ...COMMON, name: 'of-team', user: 'nobody' };
const AS_DAEMON = { ...COMMON, name: 'as-daemon', user: 'daemon' };
const OF_ADMIN = { ...COMMON, name: 'of-admin', user: 'nobody' };
const OF_PACKAGE = { ...COMMON, name: 'db/server' };
const PACKAGE = { manager: 'package:db' };

let cluster: SecuredCluster;
let token: string;
let names: string[];
let stored: string[];

const instanceIds = (): Promise<string[]> =>
  eventually(
    () =>
      Promise.all(
        names.map(async (name) => {
          const { state, instances } = await cluster.admin.services.get(name);
          assert.equal(state, 'healthy');
          return instances[0]!.id;
        }),
      ),
    TIMEOUT_MS,
  );

/** The uids of the tasks that have written to the service's volume, once there are `count`. */
const writers = (name: string, count: number): Promise<number[]> =>
  eventually(async () => {
    const { instances } = await cluster.admin.services.get(name);
    const { data } = await cluster.admin.taskFiles('tepui-orchestrator', instances[0]!.id).read('stdout');
    const text = Buffer.from(data).toString();
    return text.endsWith('\n') && text.split(' ').length === count && text.split(' ').map(Number);
  }, TIMEOUT_MS);

async function findings(): Promise<string[]> {
  const reply = await cluster.admin.invoke(diagnosticsService.methods.doctor, {});
  return reply.findings.flatMap(({ code, summary, command }) =>
    code === 'shared-user' ? `${summary}: ${command}` : [],
  );
}

async function startWith(
  release: ReleaseName,
  masters: number,
  ...ofTeam: (typeof OF_TEAM)[]
): Promise<void> {
  cluster = await SecuredCluster.create(masters);
  for (const id of ['m1', 'm2', 'm3', 'a1']) cluster.programs.set(id, buildRelease(release));
  await cluster.startMasters();
  await cluster.startAgent({}, AGENT);
  token = await cluster.token('olga', ['operator']);
  await cluster.operator(token).services.apply(ofTeam);
  names = [...ofTeam, OF_ADMIN, OF_PACKAGE].map(({ name }) => name);
  await cluster.admin.services.apply([OF_ADMIN]);
  await cluster.admin.services.apply([OF_PACKAGE], PACKAGE);
  stored = await instanceIds();
}

// Each test goes on with the cluster as the one before it left it. They need root.
describe(`the teams of ${PREVIOUS} in a rolling upgrade`, () => {
  let team: TeamFramework;

  before(async () => {
    await startWith(PREVIOUS, 3, OF_TEAM);
    team = new TeamFramework({ ...cluster.connection(token), name: 'f' });
    await team.framework.start();
    await team.run('first');
  });
  after(async () => {
    await team.framework.teardown();
    await cluster.stop();
  });

  /** Has the team write to the state and launch a task, and checks that nothing else has changed. */
  async function assertTeamWorks(step: string): Promise<void> {
    const operator = cluster.operator(token);
    await eventually(
      () => operator.services.apply([OF_TEAM, { ...OF_TEAM, name: step, instances: 0 }]),
      TIMEOUT_MS,
    );
    await eventually(() => team.run(step).then(() => true), TIMEOUT_MS);
    assert.deepEqual(await instanceIds(), stored);
    assert.deepEqual(
      team.updates.filter(({ state }) => hasEnded(state)),
      [],
    );
    assert.deepEqual((await cluster.admin.status()).alarms, []);
  }

  it('keep their tasks, and go on working under leaders of both releases', async () => {
    for (const [i, id] of ['m1', 'm2', 'm3'].entries()) {
      cluster.programs.delete(id);
      await cluster.restart(i);
      for (const leader of new Set([id, 'm3'])) {
        const leads = async (): Promise<boolean> => {
          if ((await cluster.admin.status()).leader !== leader)
            await cluster.admin.transferLeadership(leader);
          return true;
        };
        await eventually(leads, TIMEOUT_MS);
        await assertTeamWorks(`${id}-under-${leader}`);
      }
    }
  });

  it('get their own /tmp from the upgraded agent, whose old task supervisor upgrade-check names', async () => {
    await cluster.endKeepingTasks('a1');
    cluster.processes.delete('a1');
    cluster.programs.clear();
    await cluster.startAgent({}, AGENT);
    await assertTeamWorks('a1');
    const file = `/tmp/${path.basename(cluster.dir)}.of-team`;
    await team.run('tmp', { command: `touch ${file} && echo written; exec sleep 600` });
    const output = async () => (await cluster.admin.taskFiles(team.framework.id, 'tmp').read('stdout')).data;
    await eventually(async () => Buffer.from(await output()).includes('written'), TIMEOUT_MS);
    assert.equal(existsSync(file), false);
    const warning = /WARNING +The task supervisor of agent a1 is too old .* `kill -9 \d+`/;
    const warns = async () =>
      warning.test((await cluster.cli(cluster.bootstrap.token, 'upgrade-check')).stdout);
    await eventually(warns, TIMEOUT_MS);
  });

  it("keep their volumes through a restart, and an admin's nobody gets a uid with the next apply", async () => {
    await cluster.admin.services.apply([OF_ADMIN]);
    for (const { name } of [OF_TEAM, OF_ADMIN, OF_PACKAGE]) await cluster.admin.services.restart(name);
    for (const { name } of [OF_TEAM, OF_PACKAGE]) {
      const [before, now] = await writers(name, 2);
      assert.ok(before === now && now! >= DEFAULT_UIDS.first, name);
    }
    const [before, now] = await writers(OF_ADMIN.name, 2);
    assert.deepEqual([before, now !== before && now! >= DEFAULT_UIDS.first], [65_534, true]);
  });
});

describe('the Unix users of the specs that release 0.5.0 stored', () => {
  before(async () => {
    await startWith('0.5.0', 1, OF_TEAM, AS_DAEMON);
    await cluster.endKeepingTasks('a1');
    cluster.processes.delete('a1');
    cluster.programs.clear();
    await cluster.restart(0);
    await cluster.startAgent({}, AGENT);
  });
  after(() => cluster.stop());

  it('stay through the upgrade of the stopped cluster and a restart, and the doctor names them', async () => {
    assert.deepEqual(await instanceIds(), stored);
    await cluster.admin.services.restart(OF_TEAM.name);
    assert.deepEqual(await writers(OF_TEAM.name, 2), [65_534, 65_534]);
    assert.deepEqual(await findings(), [
      "The service as-daemon runs as the host's account daemon: tepui services show as-daemon",
      "The service db/server runs as the agent's user: tepui upgrade db",
      'The service of-admin runs as the shared user nobody: tepui services show of-admin',
      'The service of-team runs as the shared user nobody: tepui services show of-team',
    ]);
  });

  it("become their own with the doctor's remedies, and keep their volumes", async () => {
    const team = cluster.operator(token);
    await team.services.apply([OF_TEAM]);
    await cluster.admin.services.apply([OF_PACKAGE], PACKAGE);
    assert.equal((await findings()).filter((one) => one.includes('tepui services restart')).length, 2);
    await assert.rejects(team.services.apply([AS_DAEMON]), /must list that user in `users`/);
    await team.services.apply([AS_DAEMON, OF_ADMIN].map((one) => ({ ...one, user: undefined })));
    for (const { name } of [OF_TEAM, OF_PACKAGE]) await cluster.admin.services.restart(name);
    const [first, second, own] = await writers(OF_TEAM.name, 3);
    assert.deepEqual([first, second, own! >= DEFAULT_UIDS.first], [65_534, 65_534, true]);
    assert.deepEqual(await writers(AS_DAEMON.name, 2), [1, own]);
    assert.deepEqual(await writers(OF_ADMIN.name, 2), [65_534, own]);
    const [before, now] = await writers(OF_PACKAGE.name, 2);
    assert.ok(before === 0 && now !== own && now! >= DEFAULT_UIDS.first);
    await eventually(async () => (await findings()).length === 0, TIMEOUT_MS);
  });
});
