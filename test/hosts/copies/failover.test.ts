import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { removeCopySetsOf } from '../../../lib/agent/index.js';
import type { NamedVolume } from '../../../lib/client/index.js';
import { debianPackages } from '../../support/debian-packages.js';
import { eventually } from '../../support/eventually.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

describe('a database with a volume of its own and a shared one', () => {
  let cluster: VolumeCluster;
  let directory: ReturnType<typeof tempDirectory>;

  const inDirectory = (name: string): string => path.join(directory.path, name);
  const journal = (): number[] =>
    fs.readFileSync(inDirectory('journal'), 'utf8').trim().split('\n').map(Number);
  const starts = (): number => fs.readFileSync(inDirectory('starts')).length;
  const output = async (line: string): Promise<string> => (await cluster.tepui(line)).out;

  /** The task counts in both volumes, and repeats each number in the journal. So a lost write repeats a number there. */
  async function apply(copies: number): Promise<string> {
    const command = `trap stop=1 TERM; echo >> ${inDirectory('starts')}; touch data/count
      while [ -z "$stop" ]; do n=1; while read -r _; do n=$((n + 1)); done < data/count
      echo $n >> data/count && echo $n >> files/count && echo $n >> ${inDirectory('journal')}; sleep 0.3; done`;
    const specs = [
      { kind: 'volume', name: 'files', size: 20, copies },
      {
        name: 'db',
        command,
        cpus: 0.1,
        mem: 32,
        volumes: [{ path: 'data', size: 20 }],
        sharedVolumes: [{ from: 'files', path: 'files' }],
        update: { stableFor: 0.1 },
      },
    ];
    fs.writeFileSync(inDirectory('db.yaml'), specs.map((spec) => JSON.stringify(spec)).join('\n---\n'));
    return (await cluster.succeeds(`apply -f ${inDirectory('db.yaml')}`)).err;
  }

  /** Resolves once the copies have these states, and the task has written again. */
  async function settled(...states: string[]): Promise<NamedVolume> {
    const volume = await eventually(async () => {
      const [found] = await cluster.operator.namedVolumes.find('db:0');
      assert.deepEqual(
        [found.state, ...(found.copies?.copies.map(({ state }) => state) ?? [])],
        ['in-use', ...states],
        JSON.stringify(found),
      );
      return found;
    }, TIMEOUT_MS);
    await writesAgain();
    return volume;
  }

  async function writesAgain(): Promise<void> {
    const { length } = journal();
    await eventually(() => journal().length > length + 1, TIMEOUT_MS);
  }

  function checkNothingIsLost(): void {
    const numbers = journal();
    assert.deepEqual(
      numbers,
      numbers.map((_, i) => numbers[0]! + i),
    );
  }

  before(async () => {
    debianPackages('btrfs-progs');
    directory = tempDirectory();
    fs.chmodSync(directory.path, 0o777);
    cluster = await VolumeCluster.start({ masters: 1, agents: 2, dir: inDirectory('cluster') });
  });

  after(async () => {
    await cluster.stop();
    for (const { id } of cluster.announcement.agents) await removeCopySetsOf(path.join(cluster.dir, id));
    directory.remove();
  });

  it('gains copies with one restart, and shows their age', async () => {
    await apply(1);
    await settled();
    assert.match(await apply(2), /a failover loses the writes[^]*stop once/);
    const { agentName } = await settled('current');
    assert.equal(starts(), 2);
    checkNothingIsLost();
    assert.match(await output('volumes'), /db:0\/data .* a\d \(\d+ s old\)\nfiles .* a\d \(\d+ s old\)\n$/);
    assert.match(await output(`doctor --what-if ${agentName}`), /Volume files /);
    const metrics = await fetch(`http://${cluster.master('m1').http}/metrics`);
    assert.match(await metrics.text(), /^tepui_volume_copy_age_seconds\{.*volume="files".*\} \d/m);
  });

  it('loses nothing in a move, or in a drain, which ends only after the switch', async () => {
    const first = await settled('current');
    await cluster.succeeds('volumes move files');
    const second = await settled('current');
    assert.notEqual(second.agentName, first.agentName);
    await cluster.succeeds(`agents drain ${second.agentName}`);
    assert.equal((await cluster.operator.namedVolumes.find('files'))[0].agentName, first.agentName);
    await cluster.succeeds(`agents reactivate ${second.agentName}`);
    await settled('current');
    checkNothingIsLost();
    assert.deepEqual((await cluster.operator.volumeTrash.list()).entries, []);
  });

  it('fails over from a silent agent, whose newer writes can be exported when it returns', async () => {
    const { agentName: old } = await settled('current');
    const before = starts();
    let unsent: number;
    cluster.signal(old, 'SIGSTOP');
    try {
      await writesAgain();
      unsent = journal().at(-1)!;
      const refused = await cluster.tepui('volumes failover files');
      assert.match(refused.out + refused.err, /db:0\/data, files .* \d+ s old[^]*add --host-is-off/);
      await cluster.succeeds('volumes failover files --host-is-off');
      await eventually(() => starts() > before, TIMEOUT_MS);
    } finally {
      cluster.signal(old, 'SIGCONT');
    }
    assert.notEqual((await settled('current')).agentName, old);
    await eventually(async () => /keeps writes to files/.test(await output('doctor')), TIMEOUT_MS);
    assert.match(await output('volumes trash'), /never +failover/);
    await cluster.succeeds(`volumes export files --from-trash -f ${inDirectory('old.tar')}`);
    assert.ok(
      execFileSync('tar', ['-xOf', inDirectory('old.tar')], { encoding: 'utf8' }).includes(`\n${unsent}\n`),
    );
    await cluster.succeeds('volumes purge files db:0 --yes');
    assert.doesNotMatch(await output('doctor'), /keeps writes/);
  });

  it('drops its copies with one restart', async () => {
    fs.truncateSync(inDirectory('journal'));
    await writesAgain();
    const before = starts();
    await apply(1);
    await settled();
    assert.equal(starts(), before + 1);
    checkNothingIsLost();
  });

  it('leaves its files in the trash when it is removed with copies, and has copies from its next first start', async () => {
    await apply(2);
    await settled('current');
    await cluster.succeeds('services remove db --volumes --yes');
    await cluster.succeeds('volumes remove files --yes');
    await eventually(async () => (await cluster.operator.volumeData.list()).length === 0, TIMEOUT_MS);
    await eventually(
      async () => (await cluster.operator.volumeTrash.list()).entries.length === 2,
      TIMEOUT_MS,
    );
    const before = starts();
    await apply(2);
    await settled('current');
    assert.equal(starts(), before + 1);
  });

  it("leaves its copy in the trash when it is replaced without the original's agent", async () => {
    await cluster.deploy('solo', 'date +%N >> data/starts; exec sleep 600', {
      volumes: [{ path: 'data', size: 20, copies: 2 }],
    });
    const readStarts = async (): Promise<string> => {
      await cluster.succeeds(`volumes export solo:0 -f ${inDirectory('solo.tar')}`);
      return execFileSync('tar', ['-xOf', inDirectory('solo.tar'), './starts'], { encoding: 'utf8' });
    };
    const first = await eventually(readStarts, TIMEOUT_MS);
    // The move ends once the copy has every write.
    await cluster.succeeds('volumes move solo:0');
    const { agentName: lost } = await eventually(async () => {
      const [found] = await cluster.operator.namedVolumes.find('solo:0');
      return found.copies?.copies[0]?.state === 'current' && found;
    }, TIMEOUT_MS);
    cluster.signal(lost, 'SIGSTOP');
    try {
      await cluster.succeeds('volumes replace solo:0 --yes');
      const { id } = await eventually(async () => {
        const { entries } = await cluster.operator.volumeTrash.list();
        return entries.find(({ name }) => name === 'solo:0/data') ?? false;
      }, TIMEOUT_MS);
      await cluster.healthy('solo');
      await cluster.succeeds(`volumes restore ${id} --yes`);
      assert.ok((await readStarts()).startsWith(first));
    } finally {
      cluster.signal(lost, 'SIGCONT');
    }
  });
});
