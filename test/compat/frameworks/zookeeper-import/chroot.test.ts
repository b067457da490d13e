import assert from 'node:assert/strict';
import path from 'node:path';
import { OP } from '../../../../lib/protocol/wire/zookeeper/index.js';
import type { SessionId } from '../../../../lib/base/primitives/index.js';
import { Program } from '../../../support/program.js';
import { RawSession } from '../../../support/raw-session.js';
import { SMALL_JVM } from '../../../support/real-zookeeper.js';
import { eventually } from '../../../support/eventually.js';
import { create, openSession, statOf, textAt } from '../../../support/zookeeper-client.js';
import { javaHome, mavenJars } from '../install.js';
import { ImportSite, type MasterYaml } from './site.js';

const SOURCE = path.resolve('test/compat/frameworks/zookeeper-import/Chrooted.java');
const SESSION_MS = 30_000;

describe('a Curator client with a chroot, whose ZooKeeper is replaced', () => {
  const stops: (() => unknown)[] = [];

  afterEach(async () => {
    for (const stop of stops.splice(0).toReversed()) await stop();
  });

  /** Returns where the client's write lands after its session at the master has expired. It is never restarted. */
  async function writtenPaths(version: string, edit?: (config: MasterYaml) => void): Promise<string[]> {
    const site = await ImportSite.create();
    stops.push(() => site.stop());
    const address = `127.0.0.1:${site.plainPort}`;
    const session = async (): Promise<RawSession> => {
      const opened = await openSession(address, SESSION_MS);
      stops.push(() => opened.destroy());
      return opened;
    };
    await site.startZooKeeper([
      `clientPort=${site.plainPort}`,
      'clientPortAddress=127.0.0.1',
      site.serverLine,
    ]);
    const before = await session();
    await create(before, '/app');
    assert.doesNotMatch(await textAt(before, '/zookeeper/config'), /;/);
    const classPath = `${mavenJars(`org.apache.curator:curator-framework:${version}`)}/*`;
    const client = new Program(path.join(javaHome(), 'bin', 'java'), [
      ...SMALL_JVM,
      '-cp',
      classPath,
      SOURCE,
      `${address}/app`,
    ]);
    stops.push(() => client.kill());
    const write = async (name: string): Promise<string[]> => {
      client.write(name);
      return (await client.next('session')).split(' ');
    };
    const expired = async (): Promise<void> => {
      await client.next('state LOST');
      await client.next('state RECONNECTED');
    };
    await write('/before');

    await site.move(edit);
    const after = await session();
    await eventually(async () => (await textAt(after, '/zookeeper/config')) !== '', 60_000);
    await expired();
    const [id, password] = await write('/moved');
    const key = { id: id as SessionId, password: Buffer.from(password!, 'base64') };
    // Closing the session from another connection expires it for its client.
    const taken = await RawSession.open(address, key, SESSION_MS);
    taken.send([{ op: OP.closeSession }]);
    await taken.end();
    await expired();
    await write('/expired');
    const found = [];
    for (const one of ['/app/expired', '/expired']) if ((await statOf(after, one)) !== null) found.push(one);
    return found;
  }

  for (const version of ['5.2.0', '5.5.0'])
    it(`stays inside its chroot when its session expires: ${version}`, async () => {
      assert.deepEqual(await writtenPaths(version), ['/app/expired']);
    });

  it('leaves its chroot if the masters list client addresses, which ZooKeeper did not', async () => {
    const paths = await writtenPaths('5.5.0', ({ zookeeper }) => (zookeeper['listClientAddresses'] = true));
    assert.deepEqual(paths, ['/expired']);
  });
});
