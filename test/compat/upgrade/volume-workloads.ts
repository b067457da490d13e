// The volumes of fixtures/volumes on a cluster. Each process adds a line to the file `starts` in its volume when it starts.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { agentDirectory } from '../../../lib/agent/common/names.js';
import { main } from '../../../lib/interfaces/cli/index.js';
import type { NamedVolume, SpecChange, StoredVolume } from '../../../lib/client/index.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { Harness } from '../../unit/interfaces/cli/harness.js';
import { debianPackages } from '../../support/debian-packages.js';
import { TEPUI } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { tepui } from '../../support/tepui-process.js';
import { WAIT_MS, type MixedCluster } from './cluster.js';
import { ROOT } from './release.js';
import { clientFlags } from './workloads.js';

interface Volume {
  /** With `ordinal` and `path`, this is how release 0.2.0 names it. */
  readonly service: string;
  readonly ordinal: number;
  readonly path: string;
  /** What one start of its users writes. */
  readonly start: string;
}

const volume = (service: string, start: string, ordinal = 0, at = 'data'): Volume => ({
  service,
  ordinal,
  path: at,
  start,
});

/** By name. The orphan is not among them. */
const VOLUMES: Readonly<Record<string, Volume>> = {
  'db:0/data': volume('db', 'db-0\n'),
  'db:0/var/log': volume('db', 'logger-0\n', 0, 'var/log'),
  'db:1/data': volume('db', 'db-1\n', 1),
  'db:1/var/log': volume('db', 'logger-1\n', 1, 'var/log'),
  'db:2/data': volume('db', 'db-2\n', 2),
  'db:2/var/log': volume('db', 'logger-2\n', 2, 'var/log'),
  'shop/volumes/db-data': volume('shop/volumes/db-data', 'shop/db\n'),
  'shop/volumes/uploads': volume('shop/volumes/uploads', 'shop/web\nshop/web\n'),
  'wiki:0/data': volume('wiki', 'wiki\n'),
  archive: volume('archive', 'archiver\n'),
  'queue:0/data': volume('queue', 'queue\n'),
  inbox: volume('inbox', 'in\n'),
  outbox: volume('outbox', 'out\n'),
};
const ORPHAN: Volume = volume('ledger', 'ledger\n');
const MOVING: readonly string[] = ['queue', 'inbox', 'outbox'];
const SERVICES: readonly string[] = ['db', 'queue', 'shop/db', 'shop/web'];

export const SPEC_FILES: string[] = ['services.yaml', 'orphaned.yaml'];
export const AGENTS: readonly string[] = ['a1', 'a2'];
/** The volumes of the instances that run and do not move. */
export const IN_USE: readonly string[] = Object.keys(VOLUMES).filter((name) =>
  /^(?:db:[01]|shop)\//.test(name),
);

export class VolumeWorkloads {
  private readonly cluster: MixedCluster;

  constructor(cluster: MixedCluster) {
    this.cluster = cluster;
  }

  /** Starts the agents. It leaves an orphan on a2, the other volumes on a1, and two moves to a2 that wait for a task to exit. */
  async start(program: string): Promise<void> {
    // Release 0.2.0 accepts a Compose file only if an agent could run images.
    debianPackages('runc', 'skopeo', 'umoci');
    const { cluster } = this;
    const run = (line: string): Promise<string> => this.run(line.split(' '), program);
    await cluster.startAndWait(['a2'], program);
    await this.apply('orphaned.yaml', program);
    await this.awaitContent(ORPHAN, 1);
    await this.awaitHealthy('ledger');
    await cluster.endKeepingTasks('a2');
    await run('agents remove a2 --yes');

    await cluster.startAndWait(['a1'], program);
    for (const file of ['services.yaml', 'compose.yaml', 'removed.yaml']) await this.apply(file, program);
    await run('services scale db 3');
    await this.awaitStarts(Object.keys(VOLUMES), 1);
    await run('services scale db 2');
    await run('delete archiver archive wiki');
    for (const name of SERVICES) await this.awaitHealthy(name);
    const isScaledDown = async (): Promise<boolean> =>
      (await cluster.operator.services.get('db')).instances.length === 2;
    await eventually(isScaledDown, WAIT_MS, 'db has two instances');

    // A removed agent stays out until the mark that it writes is deleted.
    const { removalMark } = agentDirectory(cluster.dataDir('a2'));
    cluster.launchWith('a2', program);
    await eventually(() => fs.existsSync(removalMark), WAIT_MS, 'a2 learns of its removal');
    await cluster.endKeepingTasks('a2');
    fs.rmSync(removalMark);
    await cluster.startAndWait(['a2'], program);
    for (const name of ['queue', 'inbox']) await run(`services move ${name} 0 --to a2 --detach`);
    await this.awaitMoves('stopping');
  }

  /** What the masters report, as far as a restart, a new version or a changed volume would alter it. */
  async state(): Promise<object> {
    const { services, jobs, volumeData } = this.cluster.operator;
    const running = [...SERVICES, 'ledger'].map(async (name) => {
      const { version, instances } = await services.get(name);
      return { name, version, instances: instances.map(({ taskIds, current }) => ({ taskIds, current })) };
    });
    const volumes = (await volumeData.list()).map((one) =>
      [
        one.id,
        one.agentId,
        one.role,
        one.service,
        one.ordinal,
        one.path,
        one.sizeMb,
        one.inUse,
        one.move,
      ].join(' '),
    );
    const moves = await Promise.all(MOVING.map((name) => volumeData.moves(name)));
    return {
      services: await Promise.all(running),
      runs: (await jobs.history('sorter')).map(({ state, tasks }) => ({ state, taskId: tasks[0]?.taskId })),
      volumes: volumes.sort(),
      moves: moves.flat().map(({ id, state }) => ({ id, state })),
    };
  }

  /** The paths below a directory of each agent's data directory. */
  pathsIn(directory: string): string[] {
    return AGENTS.flatMap((agent) => {
      const top = path.join(this.cluster.dataDir(agent), directory);
      if (!fs.existsSync(top)) return [];
      return fs.readdirSync(top, { recursive: true, encoding: 'utf8' }).map((name) => path.join(top, name));
    }).sort();
  }

  async assertApplyChangesNothing(
    program: string = TEPUI,
    files = [...SPEC_FILES, 'compose.yaml'],
  ): Promise<void> {
    for (const file of files) {
      const changes = await this.apply(file, program);
      assert.deepEqual([...new Set(changes.map(({ action }) => action))], ['none'], JSON.stringify(changes));
    }
  }

  /** Once all masters are upgraded, the project's services get the keys of Compose's life cycle. */
  async assertComposeChangesInPlace(): Promise<void> {
    const names = ['shop/db', 'shop/web'];
    const taskIds = async (name: string): Promise<string[]> => {
      await this.awaitHealthy(name);
      return (await this.cluster.operator.services.get(name)).instances.flatMap((one) => one.taskIds);
    };
    const before = await Promise.all(names.map(taskIds));
    const changed = (await this.apply('compose.yaml', TEPUI)).filter(({ action }) => action !== 'none');
    assert.deepEqual(
      changed.map(({ name, restarts }) => [name, restarts]),
      names.map((name) => [name, false]),
    );
    assert.deepEqual(await Promise.all(names.map(taskIds)), before);
    await this.assertApplyChangesNothing(TEPUI, ['compose.yaml']);
  }

  async assertShownByName(): Promise<void> {
    for (const [name, one] of Object.entries(VOLUMES)) await this.assertShown(name, one);
  }

  /** For when the tasks that held up the moves have exited. */
  async assertMovesFinish(): Promise<void> {
    await this.awaitMoves('done');
    await this.awaitStarts(['queue:0/data'], 2);
    await this.awaitStarts(['inbox', 'outbox'], 1);
    for (const service of MOVING) {
      const agents = async (): Promise<string[]> =>
        (await this.cluster.operator.volumeData.list({ service })).map(({ agentName }) => agentName);
      await eventually(async () => isDeepStrictEqual(await agents(), ['a2']), WAIT_MS, `${service} is on a2`);
    }
  }

  async assertOrphanIsAdopted(): Promise<void> {
    const orphans = async (): Promise<string[]> =>
      (await this.cluster.operator.volumeData.orphans()).items.map(({ service }) => service);
    assert.deepEqual(await orphans(), ['ledger']);
    await this.run(['volumes', 'adopt', 'ledger', '0']);
    await this.awaitContent(ORPHAN, 2);
    await this.assertShown('ledger:0/data', ORPHAN);
    assert.deepEqual(await orphans(), []);
  }

  async assertKeptVolumesAreUsedAgain(): Promise<void> {
    await this.apply('removed.yaml', TEPUI);
    await this.run(['services', 'scale', 'db', '3']);
    await this.awaitStarts(['archive', 'wiki:0/data', 'db:2/data', 'db:2/var/log'], 2);
  }

  /** Waits until each of these volumes has the lines of exactly `count` starts. */
  async awaitStarts(names: readonly string[], count: number): Promise<void> {
    for (const name of names) await this.awaitContent(VOLUMES[name]!, count);
  }

  private async awaitContent(one: Volume, starts: number): Promise<void> {
    const hasContent = async (): Promise<boolean> => {
      const { id, agentId } = await this.find(one);
      const file = this.pathsIn('volumes').find(
        (name) => name.includes(`/${agentId}/${id}@`) && name.endsWith('/starts'),
      );
      assert.equal(fs.readFileSync(file!, 'utf8'), one.start.repeat(starts));
      return true;
    };
    await eventually(hasContent, WAIT_MS, `${starts} starts in ${one.path} of ${one.service} ${one.ordinal}`);
  }

  private async assertShown(name: string, one: Volume): Promise<void> {
    const shown = JSON.parse(await this.run(['volumes', 'show', name, '--json'])) as NamedVolume;
    const { id, agentId } = await this.find(one);
    assert.deepEqual([shown.id, shown.agentId], [id, agentId], name);
  }

  private async find({ service, ordinal, path: at }: Volume): Promise<StoredVolume> {
    const volumes = await this.cluster.operator.volumeData.list({ service });
    return volumes.find((one) => one.ordinal === ordinal && one.path === at)!;
  }

  private async awaitMoves(state: string): Promise<void> {
    const { volumeData } = this.cluster.operator;
    for (const name of MOVING)
      await eventually(
        async () => (await volumeData.moves(name))[0]?.state === state,
        WAIT_MS,
        `the move of ${name} is ${state}`,
      );
  }

  private async awaitHealthy(name: string): Promise<void> {
    const { services } = this.cluster.operator;
    await eventually(async () => (await services.get(name)).state === 'healthy', WAIT_MS, name);
  }

  private async apply(name: string, program: string): Promise<SpecChange[]> {
    const file = path.join(ROOT, 'test/compat/upgrade/fixtures/volumes', name);
    const output = await this.run(['apply', '-f', file, '--detach', '--json'], program);
    return (JSON.parse(output) as { changes: SpecChange[] }).changes;
  }

  private async run(args: readonly string[], program: string = TEPUI): Promise<string> {
    const all = [...args, ...clientFlags(this.cluster.addresses)];
    const { code, stdout, stderr } = await (program === TEPUI ? inThisProcess(all) : tepui(all, { program }));
    assert.equal(code, 0, `tepui ${args.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  }
}

async function inThisProcess(args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const harness = new Harness();
  const code = await main(args, { ...harness.io, ports: systemPorts });
  return { code, stdout: harness.out, stderr: harness.err };
}
