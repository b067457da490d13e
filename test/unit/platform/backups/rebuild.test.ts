import assert from 'node:assert/strict';
import { startHint } from '../../../../lib/interfaces/cli/services/progress.js';
import { camel } from '../../../../lib/client/operator/camel.js';
import { planStop } from '../../../../lib/platform/orchestrator/api/stop-start.js';
import type { BackupHistory } from '../../../../lib/platform/orchestrator/volumes/backups/records.js';
import { JOIN_TIMEOUT_MS } from '../../../../lib/platform/backups/rebuild/agents.js';
import { beginRebuild, type RebuildStart } from '../../../../lib/platform/backups/rebuild/begin.js';
import { specNotes } from '../../../../lib/platform/backups/rebuild/notes.js';
import {
  MAIN_KEY,
  type RebuildCommit,
  type Rebuild,
  type RebuildState,
} from '../../../../lib/platform/backups/rebuild/records.js';
import { forgetFailures } from '../../../../lib/platform/backups/rebuild/saved-state.js';
import { chooseSources } from '../../../../lib/platform/backups/rebuild/sources.js';
import { stepRebuild } from '../../../../lib/platform/backups/rebuild/step.js';
import { restoreObstacle } from '../../../../lib/platform/backups/rebuild/view.js';
import { ServiceRecords } from '../../../../lib/platform/orchestrator/services/records.js';
import type { VolumeMove } from '../../../../lib/platform/orchestrator/volumes/core/move-records.js';
import { allVolumes } from '../../../../lib/platform/orchestrator/compat/stored-volumes.js';
import { parseResources } from '../../../../lib/base/resources/index.js';
import type { StoredBackup } from '../../../../lib/workloads/restic/index.js';
import type { ServiceInput } from '../../../../lib/workloads/spec/index.js';
import type { StateMachine } from '../../../../lib/consensus/state/index.js';
import { ModelCluster } from '../orchestrator/support/model-cluster.js';

const plain = (name: string, more: object = {}): ServiceInput => ({ name, command: 'serve', ...more });
const stateful = (name: string, more: object = {}, volume: object = {}): ServiceInput =>
  plain(name, { volumes: [{ path: 'data', size: 100, ...volume }], ...more });
const backupOf = (service: string, timeMs = 10, kind: StoredBackup['kind'] = 'consistent'): StoredBackup => ({
  id: `${service}-${timeMs}`,
  name: `${service}:0/data`,
  run: String(timeMs),
  timeMs,
  kind,
});

describe('the rebuild of a cluster', () => {
  let cluster: ModelCluster;
  let records: Map<string, object>;
  let isRehearsal: boolean;
  let lastJoinMs: number;

  const running = (): string[] =>
    cluster
      .live()
      .map(({ facts }) => facts.id.split('.')[0]!)
      .sort();
  const places = (): unknown[] => allVolumes(cluster.truth).map(({ place }) => place?.agentId);
  const obstacles = (): unknown[] => state()!.lost.map((lost) => restoreObstacle(lost, cluster.truth)?.cause);

  function state(): RebuildState | null {
    const under = (prefix: string): object[] =>
      [...records].flatMap(([key, value]) => (key.startsWith(prefix) ? value : []));
    const main = records.get(MAIN_KEY) as Rebuild | undefined;
    return main
      ? ({ ...main, isRehearsal, held: under('held/'), lost: under('lost/') } as RebuildState)
      : null;
  }

  function commit({ rebuild, orchestrator = [] }: RebuildCommit): void {
    for (const { key, value } of rebuild) {
      if (value === null) records.delete(key);
      else records.set(key, value);
    }
    cluster.call(() => orchestrator);
  }

  function join(...ids: string[]): void {
    for (const id of ids) {
      cluster.addAgent(id);
    }
    lastJoinMs = cluster.time.wallMs();
  }

  async function deploy(...specs: ServiceInput[]): Promise<void> {
    for (const spec of specs) {
      cluster.apply(spec);
      await cluster.healthy(spec.name);
    }
  }

  function plan(backups: StoredBackup[], history?: Pick<BackupHistory, 'last'>): RebuildStart {
    const role = allVolumes(cluster.truth)[0]?.role ?? '';
    const historyOf = (): BackupHistory => ({ name: '', role, sinceMs: 0, ...history });
    const { lost } = chooseSources(cluster.truth, {
      backupMs: 20,
      backups: new Map([[role, backups]]),
      historyOf,
    });
    return {
      backupMs: 20,
      lost,
      registries: [],
      masters: new Map(),
      earlier: state(),
      nowMs: cluster.time.wallMs(),
    };
  }

  function destroy(beginning: RebuildStart): void {
    commit(beginRebuild(cluster.truth, beginning));
    for (const id of cluster.agents.keys()) cluster.removeAgent(id);
    cluster.restore();
  }

  /** The leader steps once a second, and each download takes one step. */
  async function run(seconds: number): Promise<void> {
    const { truth, time } = cluster;
    for (let i = 0; i < seconds; i++) {
      await cluster.run(1_000);
      const [nowMs, now] = [time.wallMs(), state()];
      const surroundings = {
        nowMs,
        sinceLastJoinMs: nowMs - lastJoinMs,
        awaitedRegistries: [],
        masters: { grpc: 'new:1,new:2' },
      };
      if (now !== null) stepRebuild(now, truth, surroundings).forEach(commit);
      for (const { key, value } of truth
        .owners()
        .flatMap((owner) => truth.parts<VolumeMove>(owner, 'move/'))) {
        const next = new Map([
          ['staging', 'waiting'],
          ['copying', 'copied'],
        ]).get(value.state);
        if (next !== undefined) cluster.call(() => [{ key, value: { ...value, state: next } }]);
      }
    }
  }

  beforeEach(() => {
    [cluster, records, isRehearsal] = [new ModelCluster(1, 0), new Map<string, object>(), false];
    join('old1', 'old2');
  });

  it('waits for as many agents as there were, and gives a namesake its old volumes', async () => {
    await deploy(stateful('a'), stateful('b'));
    assert.deepEqual(places(), ['old1', 'old2']);
    destroy(plan([backupOf('a'), backupOf('b')]));
    join('new1');
    await run(60);
    assert.deepEqual(places(), ['old1', 'old2']);
    join('new2');
    cluster.changeAgent('new2', { hostname: 'old1.test' });
    await run(20);
    assert.deepEqual([places(), running(), state()], [['new2', 'new1'], ['a-0', 'b-0'], null]);
  });

  it('goes on with fewer agents when no more join', async () => {
    await deploy(stateful('a'), stateful('b'));
    destroy(plan([backupOf('a'), backupOf('b')]));
    join('new1');
    await run(JOIN_TIMEOUT_MS / 1000 + 20);
    assert.deepEqual(running(), ['a-0', 'b-0']);
  });

  it('starts the members of an archived database that fit, and the others when an agent joins', async () => {
    await deploy(stateful('db', { instances: 2, startOrder: 'parallel', update: { deadline: 10 } }));
    const replay = { archive: 'db:data', last: 'a', targetMs: undefined, untilMs: 10 };
    destroy(plan([0, 1].map((i) => ({ ...backupOf('db'), name: `db:${i}/data`, replay }))));
    join('new1');
    cluster.changeAgent('new1', { resources: parseResources('cpus:8;mem:8192;disk:150') });
    await run(JOIN_TIMEOUT_MS / 1000 + 50);
    assert.deepEqual([running(), obstacles()], [['db-0'], ['no agent can take it']]);
    join('new2');
    await run(20);
    assert.deepEqual([running(), state()], [['db-0', 'db-1'], null]);
  });

  const unique = (instances: number): ServiceInput =>
    stateful('db', { instances, constraints: ['hostname UNIQUE'], update: { deadline: 10 } });
  const memberBackups = [0, 1, 2].map((i) => ({ ...backupOf('db'), name: `db:${i}/data` }));

  it('keeps UNIQUE instances apart, and meanwhile runs those that fit and their dependents', async () => {
    join('old3');
    await deploy(unique(3), plain('web', { dependsOn: ['db'] }));
    destroy(plan(memberBackups));
    join('new1');
    await run(JOIN_TIMEOUT_MS / 1000 + 90);
    assert.deepEqual([running(), obstacles()], [['db-0', 'web'], Array(2).fill('no agent can take it')]);
    join('new2', 'new3');
    await run(40);
    assert.deepEqual([places(), running().length, state()], [['new1', 'new2', 'new3'], 4, null]);
    assert.equal(cluster.service('db').state, 'healthy');
  });

  it('needs no further host for the volume that a scale-down has left', async () => {
    await deploy(unique(2), unique(1));
    destroy(plan(memberBackups));
    join('new1');
    await run(JOIN_TIMEOUT_MS / 1000 + 50);
    assert.deepEqual([places(), running(), state()], [['new1', 'new1'], ['db-0'], null]);
  });

  it('advises a start only for a service that was stopped before', async () => {
    await deploy(stateful('a'), plain('stopped'));
    cluster.call((situation) => planStop(situation, { names: ['stopped'] }).writes);
    destroy(plan([backupOf('a')]));
    cluster.apply(stateful('a', { mem: 200 }));
    const hint = (name: string): string => startHint({ ...camel(cluster.service(name)), spec: null });
    assert.match(hint('a'), /^it waits for the cluster's rebuild/);
    assert.match(hint('stopped'), /services start stopped/);
  });

  it('forgets the failed backups of the old hosts', () => {
    const kept = { name: 'v', role: 'db', last: { startedMs: 1 }, archive: { base: 'b' } };
    const failed = { ...kept, failure: { message: 'down' }, archive: { base: 'b', failure: 'down' } };
    const record = { version: 1, value: Buffer.from(JSON.stringify(failed)) };
    const writes = forgetFailures({
      store: { list: () => [record], get: () => record },
    } as unknown as StateMachine);
    assert.deepEqual(
      writes.map(({ value }): unknown => JSON.parse(Buffer.from(value!).toString())),
      [kept, kept],
    );
  });

  it("uses another agent if a volume does not fit on its old agent's successor", async () => {
    await deploy(stateful('a'));
    destroy(plan([backupOf('a')]));
    join('new1', 'new2');
    cluster.changeAgent('new1', { resources: parseResources('cpus:8;mem:8192;disk:50') });
    await run(40);
    assert.deepEqual([places(), running()], [['new2'], ['a-0']]);
  });

  it('starts a volume empty only if it opted out, and reports those without files to restore', async () => {
    const dumped = { backup: { dump: 'pg_dump', files: false } };
    await deploy(stateful('cache', {}, { backup: false }), stateful('db'), stateful('dumped', {}, dumped));
    destroy(plan([backupOf('dumped', 10, 'dump')]));
    join('new1', 'new2');
    await run(30);
    assert.deepEqual(running(), ['cache-0']);
    assert.deepEqual(obstacles(), ['it has no backup', 'only dumps of it were saved']);
  });

  it('does not bring back the files of a volume that was emptied, but uses a backup that is newer than the state', async () => {
    await deploy(stateful('a'), stateful('b'));
    const { lost } = plan([backupOf('b', 30), backupOf('a', 10)], {
      last: { startedMs: 15, bytes: 0, empty: true },
    });
    assert.deepEqual(
      lost.map(({ volumes }) => volumes[0]!.source),
      ['was-empty', 'backup'],
    );
  });

  it('restores the kept volume of a removed service', async () => {
    await deploy(stateful('a'));
    const service = new ServiceRecords(cluster.truth, 'a');
    cluster.call(() => [{ key: service.key, value: { ...service.desired(), deleted: true } }]);
    await cluster.until(() => service.desired() === null);
    destroy(plan([backupOf('a')]));
    await run(5);
    join('new1', 'new2');
    await run(20);
    assert.deepEqual([places(), state()], [['new1'], null]);
  });

  it('names specs that are tied to old hosts, and holds back only their group and dependents', async () => {
    const db = stateful('shop/db', { constraints: ['hostname IS old1.test'] });
    const other = plain('other', { env: { PEER: 'http://192.0.2.1:80' } });
    await deploy(
      db,
      plain('shop/web', { env: { PEER: '192.0.2.10' } }),
      plain('user', { dependsOn: ['shop/db'] }),
      other,
    );
    const beginning = plan([backupOf('shop/db')]);
    assert.match(
      specNotes(cluster.truth, beginning, []).join('\n'),
      /^The service other names an old host \(192.0.2.1\).*\nThe service shop\/db has the constraint.*such a name.*$/,
    );
    destroy(beginning);
    join('new1', 'new2');
    await run(40);
    assert.deepEqual([running(), obstacles()], [['other'], ['no agent can take it']]);
    cluster.apply(stateful('shop/db'));
    await run(40);
    assert.equal(running().length, 4);
  });

  it('starts nothing in a rehearsal, and afterwards only what ran, even if that cluster was lost too', async () => {
    await deploy(stateful('a'), plain('stopped'));
    cluster.call((situation) => planStop(situation, { names: ['stopped'] }).writes);
    isRehearsal = true;
    for (const prefix of ['new', 'newer']) {
      destroy(plan([backupOf('a')]));
      join(`${prefix}1`, `${prefix}2`);
      await run(30);
      assert.deepEqual([places(), running()], [[`${prefix}1`], []]);
    }
    isRehearsal = false;
    await run(10);
    assert.deepEqual([running(), state()], [['a-0'], null]);
  });

  it("gives every version of a package's service the new masters' addresses", async () => {
    await deploy(...['1', '2'].map((V) => plain('lb', { env: { V, MASTERS: 'zk://old:1/path old:11' } })));
    destroy({ ...plan([]), masters: new Map([['service/lb', { grpc: 'old:1' }]]) });
    await run(5);
    const lists = new ServiceRecords(cluster.truth, 'lb').versions().map(({ spec }) => spec.env['MASTERS']);
    assert.deepEqual(lists, Array(2).fill('zk://new:1,new:2/path old:11'));
  });
});
