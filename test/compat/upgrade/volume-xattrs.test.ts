import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { listXattrs, setXattr } from '../../../lib/agent/common/confined/xattrs.js';
import type { Move, StoredVolume } from '../../../lib/client/index.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { tepui } from '../../support/tepui-process.js';
import { MixedCluster, WAIT_MS } from './cluster.js';
import { buildRelease02 } from './release.js';

// Each test goes on with the cluster as the one before it left it.
describe('extended attributes of a volume, beside an agent of release 0.2.0', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: MixedCluster;

  const volumes = (): Promise<StoredVolume[]> => cluster.operator.volumeData.list();

  function fileOn(agent: string): { path: string } {
    const top = path.join(cluster.dataDir(agent), 'volumes');
    const names = fs.readdirSync(top, { recursive: true, encoding: 'utf8' });
    return {
      path: path.join(
        top,
        names.find((name) => name.endsWith('/file'))!,
      ),
    };
  }

  async function move(): Promise<Move> {
    const { volumeData } = cluster.operator;
    const { id } = await volumeData.move('db', 0);
    const isOver = (one: Move): boolean => one.id === id && ['done', 'failed'].includes(one.state);
    return eventually(async () => (await volumeData.moves('db')).find(isOver), WAIT_MS);
  }

  before(async () => {
    directory = tempDirectory();
    cluster = await MixedCluster.in(directory.path, 1);
    await cluster.startAndWait(cluster.masters);
    await cluster.startAndWait(['a1'], buildRelease02());
    const command = 'touch data/file; exec sleep 600';
    await cluster.operator.services.apply([
      { name: 'db', role: 'db', command, mem: 32, volumes: [{ path: 'data', size: 5 }] },
    ]);
    setXattr(await eventually(() => fileOn('a1'), WAIT_MS), 'user.first', Buffer.from('1'));
    await cluster.startAndWait(['a2']);
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  it("are left out of the old agent's export, with a warning", async () => {
    const [volume] = await volumes();
    const run = (allowInconsistent: boolean) =>
      cluster.operator.volumeData.export(volume!, () => Promise.resolve(), { allowInconsistent });
    await assert.rejects(run(false), { code: 'VOLUME_IN_USE', message: /its agent is too old/ });
    const { warnings } = await run(true);
    assert.match(warnings.join(), /left out any extended attributes and ACLs; upgrade agent/);
  });

  it('are not deleted by a script without --yes, since the old agent has no trash', async () => {
    const { code, stderr } = await tepui([
      'services',
      'replace',
      'db',
      '0',
      '--masters',
      cluster.addresses.join(),
    ]);
    assert.match(stderr, /cannot be undone on agent .*Add --yes/s);
    assert.equal(code, 2);
  });

  it('stay in the original after a move from the old agent', async () => {
    const { state, message } = await move();
    assert.match(`${state}: ${message}`, /^done: .*the original stays/);
    assert.deepEqual((await volumes()).map((one) => one.move).sort(), ['', 'kept']);
    assert.ok(listXattrs(fileOn('a1')).includes('user.first'));
  });

  it('are exported with sparse files at their full size, which the old agent can import', async () => {
    fs.truncateSync(fileOn('a2').path, 1 << 20);
    const moved = (await volumes()).find((one) => one.move === '')!;
    const { bytes } = await cluster.operator.volumeData.export(moved, () => Promise.resolve(), {
      allowInconsistent: true,
    });
    assert.ok(bytes > 1 << 20);
  });

  it('stop a move to the old agent', async () => {
    setXattr(fileOn('a2'), 'user.second', Buffer.from('2'));
    const { state, message } = await move();
    assert.match(`${state}: ${message}`, /^failed: .*copy differs.*extended attributes or ACLs, upgrade/);
    assert.ok(listXattrs(fileOn('a2')).includes('user.second'));
  });
});
