import assert from 'node:assert/strict';
import { allows, COMMAND_LEVEL, PERMISSION } from '../../../../../lib/consensus/state/index.js';
import { resolveAcl } from '../../../../../lib/consensus/state/tree/schemes.js';
import { Driver } from '../support/driver.js';
import { FlushedState, wholeFlush } from '../support/durable.js';
import { SAMPLES } from '../support/samples.js';
import { acl, check, Client, create, remove, set, setAcl } from './client.js';

describe('Access to nodes', () => {
  let driver: Driver;
  let client: Client;

  beforeEach(() => {
    driver = new Driver();
    client = new Client(driver, '1', [{ scheme: 'ip', id: '10.1.2.3' }]);
  });

  it('is one permission for each kind of write, some of them at the parent', () => {
    const needs = [
      [PERMISSION.create, create('/n/x')],
      [PERMISSION.delete, remove('/n/c')],
      [PERMISSION.write, set('/n')],
      [PERMISSION.admin, setAcl('/n', acl(31, 'world', 'anyone'))],
      [PERMISSION.read, check('/n', 0)],
    ] as const;
    for (const [permission, op] of needs) {
      driver = new Driver();
      client = new Client(driver, '1');
      client.create('/n');
      client.create('/n/c');
      client.done(setAcl('/n', acl(31 & ~permission, 'world', 'anyone')));
      assert.equal(client.refused(op), 'NO_AUTH', op.op);
      driver = new Driver();
      client = new Client(driver, '1');
      client.create('/n');
      client.create('/n/c');
      client.done(setAcl('/n', acl(permission, 'world', 'anyone')));
      client.done(op);
    }
  });

  it('is given to addresses, alone or by network', () => {
    const allowed = (id: string, address: string): boolean =>
      allows(acl(31, 'ip', id), PERMISSION.read, [{ scheme: 'ip', id: address }]);
    assert.ok(allowed('10.1.2.3', '10.1.2.3') && !allowed('10.1.2.3', '10.1.2.4'));
    assert.ok(allowed('10.1.0.0/16', '10.1.2.3') && !allowed('10.1.0.0/16', '10.2.2.3'));
    assert.ok(allowed('10.1.2.0/23', '10.1.3.9') && !allowed('10.1.2.0/23', '10.1.4.1'));
    assert.ok(allowed('0.0.0.0/0', '1.2.3.4') && !allowed('0.0.0.0/0', '::1'));
    assert.ok(allowed('2001:db8::/32', '2001:db8::5') && !allowed('2001:db8::/32', '2001:db9::5'));
    assert.ok(allowed('::1', '0:0:0:0:0:0:0:1'));
  });

  it('is given by name to whoever proved it, within this attachment', () => {
    client.create('/n', 'persistent', acl(31, 'digest', 'u:hash'));
    assert.equal(client.refused(set('/n')), 'NO_AUTH');
    client.authenticate('digest', 'u:hash');
    client.done(set('/n'));
  });

  it('is everybody’s who is super', () => {
    client.create('/n', 'persistent', acl(31, 'digest', 'u:hash'));
    client.authenticate('super', '');
    client.done(set('/n'));
  });

  it('for `auth` is for all that the creator proved to be, and an address proves nothing', () => {
    assert.equal(client.refused(create('/n', 'persistent', acl(31, 'auth', ''))), 'INVALID_ACL');
    client.authenticate('digest', 'u:hash');
    client.authenticate('sasl', 'joe');
    client.create('/n', 'persistent', acl(3, 'auth', 'ignored'));
    assert.deepEqual(driver.stateMachine.tree.get('/n')!.acl, [
      { permissions: 3, scheme: 'digest', id: 'u:hash' },
      { permissions: 3, scheme: 'sasl', id: 'joe' },
    ]);
  });

  it('refuses lists that are empty or name somebody who cannot be', () => {
    const faults = [
      acl(31, 'digest', 'no-colon'),
      acl(31, 'ip', '10.0.0'),
      acl(31, 'ip', '10.0.0.1/33'),
      acl(31, 'ip', '10.0.0.256'),
      acl(31, 'ip', '1::2::3'),
      acl(31, 'x509', 'nobody'),
      acl(31, 'sasl', ' '),
      acl(31, 'world', 'everybody'),
      acl(31, 'kerberos', 'joe'),
    ];
    for (const list of [[], ...faults])
      assert.equal(resolveAcl(list, [], COMMAND_LEVEL), null, JSON.stringify(list));
  });

  it('counts the parts of a digest as Java does, once all members do: a hash that is missing is refused', () => {
    const valid = (level: number): string[] =>
      ['u:h', 'u:', ':', ':h', 'u:h:', 'u::h'].filter(
        (id) => resolveAcl(acl(31, 'digest', id), [], level) !== null,
      );
    assert.deepEqual(valid(10), ['u:h', ':h', 'u:h:']);
    assert.deepEqual(valid(9), ['u:h', 'u:', ':', ':h']);
  });

  it('is told in the event of a create by the list that is stored, which watchers have asked about before', () => {
    for (const path of ['/a', '/b']) client.create(path, 'persistent', acl(31, 'ip', '10.0.0.0/8'));
    const [event] = driver.events;
    assert.equal(event?.kind === 'tree-changed' && event.acl, driver.stateMachine.tree.acl('/a'));
  });

  it('drops repetitions in a list', () => {
    const twice = [...acl(1, 'ip', '::1'), ...acl(2, 'ip', '::1'), ...acl(1, 'ip', '::1')];
    assert.deepEqual(resolveAcl(twice, [], COMMAND_LEVEL), twice.slice(0, 2));
  });

  it('may be all 32 bits of a permission, and stays what it was when the state is loaded', () => {
    const list = acl(-1, 'world', 'anyone');
    client.create('/n', 'persistent', list);
    assert.deepEqual(driver.stateMachine.tree.acl('/n'), list);
    const durable = new FlushedState();
    durable.take(wholeFlush(driver.stateMachine, driver.index, 1));
    assert.deepEqual(durable.load().tree.acl('/n'), list);
  });

  it('keeps each list once, as long as a node has it', () => {
    const before = driver.stateMachine.usage().records;
    for (const path of ['/a', '/b']) client.create(path, 'persistent', acl(31, 'ip', '10.0.0.0/8'));
    assert.equal(driver.stateMachine.usage().records, before + 3);
    client.done(remove('/a'));
    client.done(remove('/b'));
    assert.equal(driver.stateMachine.usage().records, before);
  });

  it('counts against the budget about what it takes of the heap, and nothing once it is gone', () => {
    client.create('/n');
    const before = driver.stateMachine.usage().bytes;
    const counted = (entries: number): number => {
      const list = Array.from({ length: entries - 1 }, (_, i) => acl(1, 'ip', `10.0.${i >> 8}.${i & 255}`));
      client.done(setAcl('/n', [...list.flat(), ...acl(PERMISSION.admin, 'world', 'anyone')]));
      return driver.stateMachine.usage().bytes - before;
    };
    // Node 20 takes 0.8 and 137 kB for lists like these.
    assert.deepEqual([counted(1) >= 800, counted(1000) >= 125_000], [true, true]);
    client.done(setAcl('/n', acl(31, 'world', 'anyone')));
    assert.equal(driver.stateMachine.usage().bytes, before);
  });

  it('counts as its record alone, and logins are no growth, while a member does not know better', () => {
    client.create('/n', 'persistent', acl(31, 'ip', '10.1.2.3'));
    const tell = (commandLevel: number, memoryBudgetBytes: number): number => {
      driver.done({ ...SAMPLES['member-info'], commandLevel, memoryBudgetBytes });
      return driver.stateMachine.usage().bytes;
    };
    assert(tell(9, 1) - tell(8, 1) > 600);
    client.authenticate('digest', `${'x'.repeat(2000)}:hash`);
  });

  it('takes the usual logins when the state may not grow, and no long or many ones', () => {
    driver.done({ ...SAMPLES['member-info'], commandLevel: 9, memoryBudgetBytes: 1 });
    const { session, attachment } = client;
    const refused = (id: string) =>
      driver.refused({
        kind: 'coordination-authenticate',
        session,
        attachment,
        identity: { scheme: 'digest', id },
      });
    assert.equal(refused(`${'x'.repeat(2000)}:hash`), 'GROWTH_REFUSED');
    for (const user of [1, 2, 3, 4, 5, 6, 7, 7]) client.authenticate('digest', `${user}:hash`);
    assert.equal(refused('8:hash'), 'GROWTH_REFUSED');
  });

  it('is gone through once for each of those who ask in turns, be it long or they have many identities', () => {
    for (const [entries, logins] of [
      [20, 1],
      [2, 20],
    ] as const) {
      let looks = 0;
      const entry = {
        permissions: 1,
        scheme: 'digest',
        get id() {
          return `${looks++}:hash`;
        },
      };
      const list = Array.from({ length: entries }, () => entry);
      const askers = ['a', 'b'].map((id) => Array.from({ length: logins }, () => ({ scheme: 'digest', id })));
      const round = (): number => {
        for (const identities of askers) allows(list, PERMISSION.read, identities);
        return looks;
      };
      assert.equal(round(), round());
    }
  });

  it('is gone through once when a multi is taken back that deleted many nodes with one long list', () => {
    const nets = Array.from({ length: 99 }, (_, i) => acl(31, 'ip', `172.0.${i}.0/24`));
    const paths = Array.from({ length: 50 }, (_, i) => `/${i}`);
    for (const path of paths) client.create(path, 'persistent', nets.flat());
    const [first] = driver.stateMachine.tree.acl('/0')!;
    const { id } = first!;
    let looks = 0;
    Object.defineProperty(first, 'id', { enumerable: true, get: () => (looks++, id) });
    assert.equal(client.multi(...paths.map((path) => remove(path)), check('/absent', -1)).at(-1), 'NO_NODE');
    assert(looks < 5, `${looks} times`);
  });

  it('is looked up once in a multi, however long the list of the node is', () => {
    const nets = Array.from({ length: 999 }, (_, i) => acl(31, 'ip', `172.${i >> 8}.${i & 255}.0/24`));
    client.create('/n', 'persistent', [...nets.flat(), ...acl(1, 'world', 'anyone')]);
    const outcomes = client.multi(...Array.from({ length: 50_000 }, () => check('/n', -1)));
    assert.equal(outcomes.length, 50_000);
    assert.deepEqual(client.multi(set('/n')), ['NO_AUTH']);
    client.authenticate('ip', '172.1.2.3');
    assert.equal(typeof client.multi(set('/n'))[0], 'object');
  });

  it('is not given to all that a client proved when that makes a list far longer than what it sent', () => {
    for (let i = 0; i < 4; i++) client.authenticate('digest', `${i}${'x'.repeat(2000)}:hash`);
    const auth = (permissions: number) => acl(permissions, 'auth', '');
    client.create('/n', 'persistent', auth(31));
    assert.equal(client.refused(create('/m', 'persistent', [...auth(1), ...auth(2)])), 'INVALID_ACL');
  });
  it('is not given to them in a multi when its lists would make far more state than was sent', () => {
    client.authenticate('digest', `${'x'.repeat(4000)}:hash`);
    const ops = (count: number) =>
      Array.from({ length: count }, (_, i) => create(`/${i}`, 'persistent', acl(i, 'auth', '')));
    assert.equal(driver.refused(client.command(ops(1000), true)), 'INVALID_ACL');
    assert.equal(typeof client.multi(...ops(100)).at(-1), 'object');
  });
});
