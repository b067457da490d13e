// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Resolver as Client } from 'node:dns/promises';
import { EventEmitter, once } from 'node:events';
import fs from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import packets from 'dns-packet';
import { AgentCatalogue } from '../../../lib/agent/network/dns/catalogue.js';
import { DetachedProcessLifetime } from '../../../lib/agent/network/dns/resolver/lifetime.js';
import { resolverFile } from '../../../lib/agent/network/dns/resolver/protocol.js';
import { Resolver } from '../../../lib/agent/network/dns/resolver/resolver.js';
import { acquireLock, lockOwner } from '../../../lib/agent/common/lock.js';
import { agentDirectory, type AgentDirectory } from '../../../lib/agent/common/names.js';
import { isAlive, thisPlatform } from '../../../lib/agent/common/platform/index.js';
import { Questions } from '../../../lib/agent/common/questions.js';
import { dnsServer } from '../../../lib/workloads/dns/index.js';
import { eventually } from '../../support/eventually.js';
import { quiet } from '../../support/quiet.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';

const WAIT_MS = 60_000;
const [HERE, NAME, ADDRESS] = ['127.0.0.1', '10-0-0-7.addr.tepui', '10.0.0.7'];

describe("an agent's resolver", function () {
  this.timeout(3 * WAIT_MS);
  const platform = thisPlatform();
  const offset = suiteOffset(2);
  const [port, otherPort] = [() => 5053 + offset(), () => 5153 + offset()];
  const running = () => lockOwner(resolverFile(directory.meta, 'host', 'lock'), platform);
  let temp: ReturnType<typeof tempDirectory>;
  let directory: AgentDirectory;
  let resolver: Resolver | undefined;
  let lifelineFd: number;
  let parentEnd: fs.promises.FileHandle;

  beforeEach(async () => {
    temp = tempDirectory();
    directory = agentDirectory(temp.path);
    fs.mkdirSync(directory.meta);
    const pipe = path.join(temp.path, 'lifeline');
    execFileSync('mkfifo', [pipe]);
    parentEnd = await fs.promises.open(pipe, 'r+');
    lifelineFd = fs.openSync(pipe, 'r');
  });

  afterEach(async () => {
    await resolver?.stop();
    await parentEnd.close();
    fs.closeSync(lifelineFd);
    temp.remove();
  });

  /** Does what the next agent process does. */
  function serve(release: string, at = port()): Promise<void> {
    resolver?.leave();
    const catalogue = new AgentCatalogue(directory.catalogue, new Questions(), quiet);
    resolver = new Resolver('host', { directory, platform, lifelineFd, catalogue, release, logger: quiet });
    const settings = {
      domains: ['tepui'],
      ttlSeconds: 1,
      allow: [],
      forwarders: [],
      bridgeSubnet: '127.0.0.0/8',
    };
    return resolver.serve({ ...settings, kind: 'host', listen: `${HERE}:${at}` });
  }

  function ask(at = port(), name = NAME): Promise<string> {
    const client = new Client({ tries: 1, timeout: WAIT_MS });
    client.setServers([`${HERE}:${at}`]);
    return client.resolve4(name).then(String, ({ code }: NodeJS.ErrnoException) => code!);
  }

  async function askOverTcp(): Promise<string> {
    const socket = connect(port(), HERE);
    socket.end(packets.streamEncode({ type: 'query', questions: [{ type: 'A', name: NAME }] }));
    const { answers } = packets.streamDecode(Buffer.concat(await socket.toArray()));
    return (answers![0] as packets.StringAnswer).data;
  }

  it('is kept by the next agent of the same release', async () => {
    await serve('1');
    const first = running()!;
    await serve('1');
    assert.equal(running()!.pid, first.pid);
  });

  it('is replaced at each upgrade, and loses no query over UDP or TCP meanwhile', async () => {
    await serve('1');
    const answers = new Set<string>();
    const done = new AbortController();
    const clients = [ask, ask, askOverTcp].map(async (query) => {
      while (!done.signal.aborted) answers.add(await query().catch(String));
    });
    try {
      for (const release of ['2', '3']) {
        const former = running()!;
        await serve(release);
        await eventually(() => !isAlive(platform, former), WAIT_MS);
      }
    } finally {
      done.abort();
      await Promise.all(clients);
    }
    assert.deepEqual([...answers, await ask(), await askOverTcp()], [ADDRESS, ADDRESS, ADDRESS]);
  });

  it('passes on the reply to a query that it took before it gave up its sockets', async () => {
    const events = new EventEmitter();
    const lookup = async () => {
      events.emit('asked');
      await once(events, 'found');
      return [{ host: ADDRESS }];
    };
    const options = { domains: ['tepui'], ttlSeconds: 1, lookup, logger: quiet };
    const [former, next] = [dnsServer(options), dnsServer(options)];
    await former.start(HERE, port());
    const answer = ask(port(), 'slow.tepui');
    await once(events, 'asked');
    const finished = former.finish(async (...reply) => next.sendReply(...reply));
    await next.start(HERE, port());
    events.emit('found');
    assert.equal(await answer.finally(() => next.stop()), ADDRESS);
    await finished;
  });

  it('is started again when it dies', async () => {
    await serve('1');
    const first = running()!;
    process.kill(first.pid, 'SIGKILL');
    await eventually(async () => !isAlive(platform, first) && (await ask()) === ADDRESS, WAIT_MS);
  });

  it('moves to another address', async () => {
    await serve('1');
    await serve('1', otherPort());
    assert.deepEqual([await ask(), await ask(otherPort())], ['ECONNREFUSED', ADDRESS]);
  });

  it('leaves no process if another program has its port', async () => {
    const other = dnsServer({ domains: [], ttlSeconds: 1, lookup: () => null, logger: quiet });
    await other.start(HERE, port());
    await assert.rejects(
      serve('1').finally(() => other.stop()),
      { code: 'PORT_IN_USE' },
    );
    await eventually(() => running() === undefined, WAIT_MS);
  });

  it('exits at the end of the lifeline, which a successor inherits', async () => {
    acquireLock(directory.supervisorLock, platform);
    await serve('1');
    await serve('2');
    resolver!.leave();
    await parentEnd.close();
    await eventually(() => running() === undefined, WAIT_MS);
  });

  it('stays without an agent only while a task supervisor runs, no older agent does, and its directory exists', () => {
    const lifetime = new DetachedProcessLifetime(directory, platform);
    const afterAMinute = (hasAgent: boolean) =>
      Array.from({ length: 12 }, () => lifetime.review(hasAgent)).at(-1);
    assert.deepEqual(
      [afterAMinute(true), lifetime.review(false), afterAMinute(false)],
      ['stay', 'stay', 'exit'],
    );
    acquireLock(directory.supervisorLock, platform);
    assert.equal(afterAMinute(false), 'stay');
    acquireLock(directory.agentLock, platform);
    assert.equal(afterAMinute(false), 'exit');
    fs.rmSync(directory.meta, { recursive: true });
    assert.deepEqual([lifetime.review(true), lifetime.review(false)], ['stay', 'exit']);
  });
});
