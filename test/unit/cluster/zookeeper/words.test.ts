// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { answerWord, DEFAULT_WORDS } from '../../../../lib/cluster/zookeeper/words/index.js';
import { runCommand } from '../../../../lib/interfaces/api/http/admin/commands.js';
import { CREATE_FLAGS, OP } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { syncBuiltinESMExports } from 'node:module';
import os, { hostname } from 'node:os';
import { eventually } from '../../../support/eventually.js';
import { ListenerWorld, OPEN, type RawClient } from './listener-world.js';

const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n';

/** The lines of an answer, with what differs from run to run replaced. */
function masked(text: string): string[] {
  return text
    .replaceAll(/127\.0\.0\.1:\d+/g, 'ADDRESS')
    .replaceAll(/0x[0-9a-f]{10,16}/g, 'SESSION')
    .replaceAll(/(est|lresp|llat|minlat|avglat|maxlat)=\d+/g, '$1=N')
    .split('\n');
}

describe('four-letter words', () => {
  let world: ListenerWorld;
  let client: RawClient;

  beforeEach(async () => {
    world = await ListenerWorld.open();
    client = await world.session();
    await client.create('/a');
    await client.create('/a/e', CREATE_FLAGS.ephemeral);
    await client.exists('/a', true);
    await client.exists('/q', true);
  });

  afterEach(() => world.close());

  it('answer ruok with imok and no newline, as all that is sent', async () => {
    assert.equal(await world.word('ruok'), 'imok');
  });

  it('may come byte by byte, and with a newline', async () => {
    assert.equal(await world.word('r', 'u', 'o', 'k'), 'imok');
    assert.equal(await world.word('ruok\n'), 'imok');
  });

  it('close the connection without an answer where nobody knows them', async () => {
    assert.equal(await world.word('abcd'), '');
  });

  it('are no words once the connection has begun', async () => {
    client.socket.write('ruok');
    await client.end();
  });

  it('print what srvr prints in ZooKeeper 3.8', async () => {
    const zxid = world.process.member.stateMachine.revision.toString(16);
    assert.deepEqual((await world.word('srvr')).replace(/: \d+\/[\d.]+\/\d+/, ': L').split('\n'), [
      'Zookeeper version: 3.8.0-tepui-1.2.3, built on 01/01/1970 00:00 UTC',
      'Latency min/avg/max: L',
      'Received: 6',
      'Sent: 5',
      'Connections: 2',
      'Outstanding: 0',
      `Zxid: 0x${zxid}`,
      'Mode: standalone',
      'Node count: 6',
      '',
    ]);
  });

  it('list connections in stat, with their counts', async () => {
    const lines = masked(await world.word('stat'));
    assert.deepEqual(lines.slice(1, 5), [
      'Clients:',
      ' /ADDRESS[1](queued=0,recved=5,sent=5)',
      ' /ADDRESS[0](queued=0,recved=1,sent=0)',
      '',
    ]);
    assert.ok(lines[5]!.startsWith('Latency min/avg/max: '));
  });

  it('tell in cons what each client asked last, and forget it after crst', async () => {
    const details = 'sid=SESSION,lop=EXIS,est=N,to=10000,lcxid=0x4';
    const zxid = world.process.member.stateMachine.revision.toString(16);
    const rest = 'lresp=N,llat=N,minlat=N,avglat=N,maxlat=N';
    const before = masked(await world.word('cons'));
    assert.equal(before[0], ` /ADDRESS[1](queued=0,recved=5,sent=5,${details},lzxid=0x${zxid},${rest})`);
    assert.deepEqual(before.slice(2), ['', '']);
    assert.equal(await world.word('crst'), 'Connection stats reset.\n');
    const after = await world.word('cons');
    assert.match(
      after,
      /queued=0,recved=0,sent=0,sid=0x[0-9a-f]+,lop=NA,.*to=10000,lzxid=0xffffffffffffffff,/,
    );
  });

  it('count in mntr clients that cannot prove who they say they are, and how long answers were', async () => {
    await client.ask({ op: OP.auth, scheme: 'nosuch', credentials: Buffer.alloc(0) });
    const lines = (await world.word('mntr')).split('\n');
    for (const line of [
      'zk_auth_failed_count\t1',
      'zk_last_client_response_size\t16',
      'zk_min_client_response_size\t16',
    ]) {
      assert.ok(lines.includes(line), lines.join());
    }
  });

  it('begin to count anew after srst', async () => {
    assert.equal(await world.word('srst'), 'Server stats reset.\n');
    assert.match(await world.word('srvr'), /Received: 1\nSent: 0\n/);
  });

  it('give mntr one line for each metric: its name, a tab, its value', async () => {
    const lines = (await world.word('mntr')).trimEnd().split('\n');
    const values = new Map(lines.map((line) => line.split('\t') as [string, string]));
    const expected = {
      zk_version: '3.8.0-tepui-1.2.3, built on 01/01/1970 00:00 UTC',
      zk_server_state: 'standalone',
      zk_ephemerals_count: '1',
      zk_num_alive_connections: '2',
      zk_znode_count: '6',
      zk_global_sessions: '1',
      zk_watch_count: '2',
      zk_packets_received: '6',
      zk_packets_sent: '5',
      zk_outstanding_requests: '0',
      zk_connection_rejected: '0',
    };
    for (const [name, value] of Object.entries(expected)) assert.equal(values.get(name), value, name);
    assert.ok(Number(values.get('zk_open_file_descriptor_count')) > 2);
    const paths = ['/', '/zookeeper', '/zookeeper/quota', '/zookeeper/config', '/a', '/a/e'];
    // Two of them hold a byte.
    assert.equal(values.get('zk_approximate_data_size'), `${paths.join('').length + 2}`);
  });

  it('show in hash the digests of checkpoints, by zxid: alike on every member', async () => {
    const { member } = world.process;
    const seen: string[] = [];
    let others = 0;
    member.listen({
      stateFlushed: (index, digest, revision) => {
        if (!member.stateMachine.checkpoints.list().some((one) => one.index === index)) return void others++;
        seen.push(`${revision.toString(16)}: ${BigInt(`0x${digest}`)}\n`);
      },
    });
    await client.create('/b');
    await eventually(() => Promise.resolve(others > 0), 5_000, 'the state is written');
    assert.equal(await world.word('hash'), '');
    for (const _ of [1, 2]) {
      const proposal = { outcome: null };
      world.group.command('m1', { kind: 'checkpoint' }, proposal);
      const before = seen.length;
      await eventually(() => Promise.resolve(seen.length > before), 5_000, 'the checkpoint is written');
    }
    assert.equal(await world.word('hash'), seen.join(''));
    assert.equal(new Set(seen).size, 2);
  });

  it('show the version in envi as kazoo reads it', async () => {
    const text = await world.word('envi');
    assert.ok(
      text.startsWith('Environment:\nzookeeper.version=3.8.0-tepui-1.2.3, built on 01/01/1970 00:00 UTC\n'),
    );
    assert.ok(text.includes(`host.name=${hostname()}\n`));
  });

  it('show in envi that an account without an entry has no home, and end nothing', async () => {
    const { homedir } = os;
    os.homedir = () => {
      throw new Error('uv_os_homedir returned ENOENT');
    };
    syncBuiltinESMExports();
    try {
      assert.match(await world.word('envi'), /^user\.home=\?$/m);
    } finally {
      os.homedir = homedir;
      syncBuiltinESMExports();
    }
  });

  it('show the configuration in conf, and the size of the data directory in dirs', async () => {
    const text = await world.word('conf');
    assert.ok(
      text.startsWith(`clientPort=${world.port}\nsecureClientPort=-1\ndataDir=/data/m1\ndataDirSize=4321\n`),
    );
    assert.ok(text.includes('\nminSessionTimeout=4000\nmaxSessionTimeout=40000\n'));
    const reader = await client.ask({ op: OP.getData, path: '/zookeeper/config', watch: false });
    const members = typeof reader === 'number' ? null : Buffer.from(reader.buffer() ?? []).toString();
    assert.ok(text.endsWith(`\nelectionPort=1\nquorumPort=1\npeerType=0\nmembership: \n${members}`), text);
    assert.equal(await world.word('dirs'), 'datadir_size: 4321\nlogdir_size: 4321\n');
  });

  it('show who owns what in dump', async () => {
    assert.deepEqual(masked(await world.word('dump')), [
      'SessionTracker dump:',
      'Global Sessions(1):',
      'SESSION\t10000ms',
      'ephemeral nodes dump:',
      'Sessions with Ephemerals (1):',
      'SESSION:',
      '\t/a/e',
      'Connections dump:',
      'Connections (2):',
      '\tip: /ADDRESS sessionId: SESSION',
      '\tip: /ADDRESS sessionId: 0x0',
      '',
    ]);
  });

  it('make no list of clients in the turn in which it is asked for', () => {
    const connections = (): never => assert.fail('looked at');
    for (const word of ['cons', 'stat', 'dump'] as const) {
      const answer = answerWord(word, { ...world.listener.source, connections });
      assert.throws(() => Array.from(answer), /looked at/, word);
    }
  });

  it('show watches in sum, by session and by path', async () => {
    await client.ask({ op: OP.getChildren, path: '/a', watch: true });
    assert.equal(await world.word('wchs'), '1 connections watching 2 paths\nTotal watches:3\n');
    assert.deepEqual(masked(await world.word('wchc')), ['SESSION', '\t/a', '\t/q', '', '']);
    assert.deepEqual(masked(await world.word('wchp')), ['/a', '\tSESSION', '/q', '\tSESSION', '', '']);
  });

  it('come to an end with a list of watches that are set again as fast as they are listed', () => {
    const [session] = world.listener.hub.sessions();
    const { watches } = world.listener.hub;
    for (const word of ['wchc', 'wchp'] as const) {
      watches.add(session!.watcher, '/again', 'data');
      let pieces = 0;
      for (const _ of answerWord(word, world.listener.source)) {
        watches.remove(session!.watcher, '/again', 'data');
        watches.add(session!.watcher, '/again', 'data');
        watches.add(session!.watcher, `/more${word}${pieces}`, 'data');
        assert.ok(++pieces < 100, word);
      }
    }
  });

  it("are answered in full to who closes its half of the connection first, as ZooKeeper's own tools do", async () => {
    const [session] = world.listener.hub.sessions();
    for (let i = 0; i < 20_000; i++) session!.watch(`/some/watched/path/${i}`, 'children');
    const answer = await text(connect(world.port, '127.0.0.1').end('wchc'));
    assert.equal(answer.split('\n\t').length - 1, 20_002);
  });

  it('show no watch under a session that has gone, whose number another one has got meanwhile', async () => {
    const { hub, source } = world.listener;
    const goes = await world.session();
    await goes.exists('/of-who-goes', true);
    await client.exists('/shared', true);
    const gone = Array.from(hub.sessions())[1]!;
    const lists = (['wchc', 'wchp'] as const).map((word) => answerWord(word, source)[Symbol.iterator]());
    for (const list of lists) list.next();
    goes.socket.destroy();
    await eventually(() => Array.from(hub.sessions()).length === 1, 20_000);
    await (await world.session()).exists('/shared', true);
    assert.equal(Array.from(hub.sessions())[1]!.watcher, gone.watcher);
    for (const list of lists)
      assert.doesNotMatch(Array.from(list).join(''), new RegExp(gone.session.slice(4)));
  });

  it('show more watches of one session than a call can have arguments', async () => {
    const none = { data: [], children: [], persistent: [], persistentRecursive: [] };
    for (const half of ['a', 'b']) {
      const exists = Array.from({ length: 75_000 }, (_, i) => `/${half}${i.toString(36)}`);
      await client.ask({ op: OP.setWatches, relativeZxid: 0, exists, ...none });
    }
    assert.ok((await world.word('wchc')).split('\n').length > 150_000);
  });

  it('list no ephemeral nodes, nor does HTTP, where that would be more than 16 MiB', async () => {
    const paths = Array.from({ length: 4_000 }, (_, i) => `/${i}`.padEnd(4_096, 'n'));
    const node = { op: OP.create, data: null, acl: OPEN, flags: CREATE_FLAGS.ephemeral, ttlMs: -1 } as const;
    for (let at = 0; at < paths.length; at += 200) {
      // No single session may have so many.
      const owner = await world.session();
      await owner.ask({
        op: OP.multi,
        requests: paths.slice(at, at + 200).map((path) => ({ ...node, path })),
      });
    }
    assert.equal((await world.word('dump')).slice(0, 100), 'There are too many to list\n');
    assert.equal(runCommand('dump', world.listener.source)['error'], 'There are too many to list');
  });

  it('say that there is a server that takes writes', async () => {
    assert.equal(await world.word('isro'), 'rw');
  });
});

describe('four-letter words without a quorum', () => {
  let world: ListenerWorld;

  before(async () => {
    world = await ListenerWorld.withoutQuorum();
  });

  after(() => world.close());

  it('answer for the process', async () => {
    assert.equal(await world.word('ruok'), 'imok');
    assert.equal(await world.word('isro'), 'null');
    assert.match(await world.word('envi'), /^Environment:\n/);
    assert.match(await world.word('conf'), /^clientPort=/);
  });

  it('say of the service that there is none', async () => {
    for (const word of ['srvr', 'stat', 'mntr', 'cons', 'dump', 'wchs', 'wchc', 'wchp', 'crst', 'srst']) {
      assert.equal(await world.word(word), NOT_SERVING, word);
    }
  });
});

describe('the white list of words', () => {
  it('holds those that cost little and name no client, unless it is told', async () => {
    const world = await ListenerWorld.open({ words: DEFAULT_WORDS });
    try {
      assert.equal(await world.word('ruok'), 'imok');
      for (const word of ['srvr', 'mntr', 'isro', 'conf', 'envi']) {
        assert.doesNotMatch(await world.word(word), /whitelist/, word);
      }
      assert.equal(await world.word('dump'), 'dump is not executed because it is not in the whitelist.\n');
    } finally {
      await world.close();
    }
  });
});
