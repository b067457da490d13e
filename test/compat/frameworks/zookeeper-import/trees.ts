import assert from 'node:assert/strict';
import { join, levelsBelow, inBatches } from '../../../../lib/interfaces/cli/zk/walk.js';
import type { ZooKeeper, WireStat } from '../../../../lib/client/zookeeper/index.js';
import {
  CREATE_FLAGS,
  JuteReader,
  OP,
  readReplyHeader,
} from '../../../../lib/protocol/wire/zookeeper/index.js';
import { NEW_SESSION, RawSession } from '../../../support/raw-session.js';
import { mavenJars } from '../install.js';
import { node, type Workload } from './workload.js';

export const PER_ROUND = 250;
export const SESSION_MS = 120_000;

export function jars(...coordinates: readonly string[]): string {
  return coordinates.map((one) => `${mavenJars(one)}/*`).join(':');
}

/** ZooKeeper's pom leaves these two to whoever runs a server. */
export const SERVER_NEEDS = [
  'io.dropwizard.metrics:metrics-core:4.1.12.1',
  'org.xerial.snappy:snappy-java:1.1.10.5',
];

/** Sessions come and go, and with them ephemeral znodes. */
export async function fill(address: string, workload: Workload, rounds: number): Promise<void> {
  let session = await RawSession.open(address, NEW_SESSION, SESSION_MS);
  session.send(workload.opening());
  for (let round = 1; round <= rounds; round++) {
    session.send(Array.from({ length: PER_ROUND }, () => workload.next()));
    await session.answers();
    if (round % 4 !== 0) continue;
    session.send([{ op: OP.closeSession }]);
    await session.end();
    if (round < rounds) session = await RawSession.open(address, NEW_SESSION, SESSION_MS);
  }
}

/** Without the list of servers, and the znode that is written while the server is killed. */
export async function pathsOf(client: ZooKeeper): Promise<string[]> {
  const paths = (await levelsBelow(client, '/')).flat();
  return paths.filter((one) => one !== '/zookeeper/config' && !one.startsWith('/late'));
}

export async function dump(client: ZooKeeper): Promise<Map<string, WireStat>> {
  const entries = await inBatches(await pathsOf(client), async (one) => {
    const [{ data, stat }, { acl }] = await Promise.all([client.get(one), client.getAcl(one)]);
    return [one, { data, acl, ...stat }] as const;
  });
  return new Map(entries);
}

export async function nextNames(session: RawSession, parents: readonly string[]): Promise<(string | null)[]> {
  session.send(parents.map((parent) => node(join(parent, 'next-'), CREATE_FLAGS.persistentSequential)));
  return (await session.answers()).map(({ frame }) => {
    const r = new JuteReader(frame);
    assert.equal(readReplyHeader(r).err, 0);
    return r.text();
  });
}
