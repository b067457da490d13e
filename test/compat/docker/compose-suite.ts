// Run by compose.test.ts.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { eventually } from '../../support/eventually.js';
import { HOST_DIRECTORY } from './cases.js';
import { underCompose, underTepui, type Side } from './compose-sides.js';
import { compareFacts, covers, readListed, type Difference } from './differences.js';
import { PROBE_CONFIG, parseFacts, type Facts } from './probe.js';
import { readPorts } from './published-ports.js';
import { readReach } from './reach.js';
import { startSite, type Site } from './site.js';

const WAIT_MS = 180_000;
const POLL_MS = 1000;

function write({ directory }: Side, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
    fs.writeFileSync(path.join(directory, name), text);
  }
}

describe('a project under Docker Compose and under Tepui', () => {
  const listed = readListed('compose.md');
  const excused = [...readListed(), ...listed];
  const found: Difference[] = [];
  let site: Site;
  let sides: Side[];

  const onBoth = <T>(action: (side: Side) => Promise<T>): Promise<T[]> => Promise.all(sides.map(action));

  /** Returns Tepui's facts. */
  async function compare(name: string, read: (side: Side) => Promise<Facts | false>): Promise<Facts> {
    const [docker, tepui] = await onBoth((side) =>
      eventually(() => read(side), WAIT_MS, `the facts of ${side.name}`, POLL_MS),
    );
    const differences = compareFacts(name, docker!, tepui!);
    found.push(...differences);
    const unlisted = differences
      .filter((one) => !excused.some((entry) => covers(entry, one)))
      .map((one) => `${one.fact}: ${one.docker} under Docker, ${one.tepui} under Tepui`);
    assert.equal(unlisted.length, 0, unlisted.join('\n'));
    return tepui!;
  }

  function compareLogs(service: string): Promise<Facts> {
    return compare(service, async (side) => {
      const facts = parseFacts(await side.logs(service));
      return 'ready' in facts && facts;
    });
  }

  before(async () => void (site = await startSite()));
  after(() => site.stop());

  describe('with every key', () => {
    before(async () => {
      const image = site.registry.push('plain', ...PROBE_CONFIG);
      sides = [underCompose(site, 'keys'), underTepui(site, 'keys')];
      for (const side of sides) write(side, { '.env': `IMAGE=${image}\nGIVEN=value\n` });
      await onBoth((side) => side.up());
    });

    after(() => onBoth((side) => side.down()));

    for (const service of ['honoured', 'deployed', 'warned'])
      it(`differs only as listed in the service ${service}`, async () => {
        const facts = await compareLogs(service);
        if (service !== 'honoured') assert.equal(facts['limit.pids'], '99');
      });
  });

  describe('with keys that reach outside it', () => {
    const portPrefix = ({ name }: Side): string => (name === 'docker' ? '810' : '820');
    let neighbours: Side[];

    before(async () => {
      const image = site.registry.push('bare');
      neighbours = [underCompose(site, 'neighbour'), underTepui(site, 'neighbour')];
      sides = [underCompose(site, 'outside'), underTepui(site, 'outside')];
      for (const side of [...neighbours, ...sides])
        write(side, { '.env': `IMAGE=${image}\nGIVEN=value\nPORTS=${portPrefix(side)}\n` });
      await Promise.all(neighbours.map((side) => side.up()));
      await onBoth((side) => side.buildAndUp());
    });

    after(async () => {
      await onBoth((side) => side.down());
      await Promise.all(neighbours.map((side) => side.down()));
    });

    it('builds an image with the same content', async () => {
      assert.equal((await compareLogs('built'))['arguments'], 'a b,value');
    });

    it("shares another project's network and volume", async () => {
      const { page, note, secret } = await compareLogs('guest');
      assert.deepEqual([page, note, secret], ['hello', 'shared', '1234:5 440']);
    });

    for (const service of ['tuned', 'attached'])
      it(`differs only as listed in the service ${service}`, async () => {
        const facts = await compareLogs(service);
        assert.equal(facts['outside-name'], service === 'attached' ? '0' : '1');
      });

    it('publishes its ports on the same addresses', async () => {
      const facts = await compare('published', (side) => readPorts(portPrefix(side)));
      assert.deepEqual([facts['range-end.host'], facts['local.host']], ['83', 'refused']);
    });
  });

  describe('with a server that is not healthy yet', () => {
    const portOf = ({ name }: Side): number => (name === 'docker' ? 8110 : 8210);

    before(async () => {
      const image = site.registry.push('early');
      sides = [underCompose(site, 'early'), underTepui(site, 'early')];
      for (const side of sides) write(side, { '.env': `IMAGE=${image}\nPORT=${portOf(side)}\n` });
      await onBoth((side) => side.start());
    });

    after(() => onBoth((side) => side.down()));

    it('is reached from the same places, which its health does not change', async () => {
      const facts = await compare('early', (side) => readReach(side, portOf(side)));
      assert.deepEqual(
        ['host.loopback', 'peer.name', 'peer.gateway', 'joined.loopback', 'stranger.name'].map(
          (one) => facts[one],
        ),
        ['hello', 'hello', 'hello', 'hello', 'none'],
      );
      assert.equal((await site.cluster.admin.services.get('early/web')).instances[0]!.ready, false);
      await onBoth((side) => side.exec('web', 'touch', '/tmp/healthy').then(() => side.up()));
      assert.deepEqual(await compare('early', (side) => readReach(side, portOf(side))), facts);
    });
  });

  describe('through its life', () => {
    let image: string;

    function configure(side: Side, version: string): Promise<unknown> {
      write(side, {
        '.env': `KEEPING=${image}\nVERSION=${version}\nABSOLUTE=${HOST_DIRECTORY}/${side.name}\n`,
        'config/app.conf': version,
        'shown/page': version,
        'single.conf': version,
        'filled/first': version,
      });
      return side.up();
    }

    before(() => {
      image = site.registry.push('keeping', '--config.volume=/kept');
      sides = [underCompose(site, 'life'), underTepui(site, 'life')];
      for (const side of sides) {
        write(side, { '../above/first': 'above' });
        for (const one of [`${side.directory}/empty`, `${HOST_DIRECTORY}/${side.name}`]) fs.mkdirSync(one);
      }
    });

    const steps: Record<string, (side: Side) => Promise<unknown>> = {
      up: (side) => configure(side, '1'),
      // The container may end before the command's status is read.
      crash: (side) => side.exec('app', 'touch', '/memory/crash').catch(() => {}),
      restart: (side) => side.restart('app'),
      change: (side) => configure(side, '2'),
      down: (side) => side.down().then(() => side.up()),
    };
    for (const [i, [name, step]] of Object.entries(steps).entries())
      it(`differs only as listed after ${name}`, async () => {
        await onBoth(step);
        const starts = String(i + 1);
        const facts = await compare(name, async (side) => {
          if (!(await side.hasFinished('once'))) return false;
          const now = parseFacts(await side.exec('app', 'sh', '/app.sh', 'report'));
          return now['starts.named'] === starts && now;
        });
        assert.deepEqual([facts['starts.filled'], facts['host-names']], [starts, '1']);
      });

    it('has shown every difference that the manual lists', () => {
      assert.deepEqual(
        listed.filter((entry) => !found.some((one) => covers(entry, one))),
        [],
      );
    });
  });
});
