import assert from 'node:assert/strict';
import fc from 'fast-check';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import { Endpoints, type MasterConnection } from '../../../../lib/client/internal/index.js';
import { FakeGroup } from '../fake-group.js';
import { VirtualWorld } from '../world.js';

const REFUSED = new TepuiError('UNREACHABLE', 'a: refused', { fields: { reason: 'refused' } });

function make(addresses: readonly string[]): { endpoints: Endpoints; world: VirtualWorld; group: FakeGroup } {
  const world = new VirtualWorld();
  const group = new FakeGroup();
  return { endpoints: new Endpoints(addresses, group.network.dial, world), world, group };
}

describe('the addresses of a group', () => {
  it('are tried without delay until each has failed once', () => {
    const { endpoints } = make(['a:1', 'b:2', 'c:3']);
    assert.equal(endpoints.failed(endpoints.current(), REFUSED), 0);
    assert.equal(endpoints.failed(endpoints.current(), REFUSED), 0);
    const delayMs = endpoints.failed(endpoints.current(), REFUSED);
    assert.ok(delayMs > 0 && delayMs <= 50, `the first pause is ${delayMs} ms`);
  });

  it('are never given up, and never waited for longer than 500 ms', () => {
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 5 }), fc.integer({ min: 1, max: 100 }), (count, attempts) => {
        const { endpoints } = make(Array.from({ length: count }, (_, i) => `h${i}:1`));
        for (let i = 0; i < attempts; i++) {
          const delayMs = endpoints.failed(endpoints.current(), REFUSED);
          assert.ok(delayMs >= 0 && delayMs <= 500, `${delayMs} ms`);
        }
      }),
    );
  });

  it('give a connection 300 ms at first, and more with every lap', () => {
    const { endpoints } = make(['a:1', 'b:2']);
    const given: number[] = [];
    for (let i = 0; i < 10; i++) {
      given.push(endpoints.connectTimeoutMs());
      endpoints.failed(endpoints.current(), REFUSED);
    }
    assert.deepEqual(given, [300, 300, 600, 600, 1200, 1200, 2400, 2400, 3000, 3000]);
  });

  it('start counting anew after a connection that served for a second', async () => {
    const { endpoints, world } = make(['a:1']);
    for (let i = 0; i < 10; i++) endpoints.failed(endpoints.current(), REFUSED);
    endpoints.markServing(endpoints.current());
    await world.advance(1000);
    assert.ok(endpoints.failed(endpoints.current(), REFUSED) <= 50);
  });

  it('do not start counting anew after a connection that broke at once', () => {
    const { endpoints } = make(['a:1']);
    for (let i = 0; i < 10; i++) {
      endpoints.markServing(endpoints.current());
      endpoints.failed(endpoints.current(), REFUSED);
    }
    endpoints.markServing(endpoints.current());
    assert.ok(endpoints.failed(endpoints.current(), REFUSED) > 100);
  });

  it('move on once, however many users of a connection report that it failed', () => {
    const { endpoints } = make(['a:1', 'b:2', 'c:3']);
    const connection = endpoints.current();
    endpoints.failed(connection, REFUSED);
    endpoints.failed(connection, REFUSED);
    assert.equal(endpoints.current().address, 'b:2');
  });

  it('keep the connection of a member that answered but has no leader', () => {
    const { endpoints, group } = make(['a:1', 'b:2']);
    const first = endpoints.current();
    endpoints.failed(first, new TepuiError('NO_LEADER', 'as told'), true);
    endpoints.failed(endpoints.current(), REFUSED);
    assert.equal(endpoints.current(), first);
    assert.deepEqual(group.network.dialled, ['a:1', 'b:2']);
  });

  it('dial a member anew whose connection broke', () => {
    const { endpoints } = make(['a:1']);
    const broken = endpoints.current();
    endpoints.failed(broken, REFUSED);
    assert.notEqual(endpoints.current(), broken);
  });

  it('are UNREACHABLE if none answered, NO_LEADER if one did: nothing was done in both cases', () => {
    const { endpoints } = make(['a:1', 'b:2']);
    endpoints.failed(endpoints.current(), REFUSED);
    assert.equal(endpoints.outageError().code, 'UNREACHABLE');
    assert.equal(endpoints.outageError().certainty, 'not-done');
    endpoints.failed(endpoints.current(), new TepuiError('NO_LEADER', 'as told'), true);
    assert.equal(endpoints.outageError().code, 'NO_LEADER');
    assert.equal(endpoints.outageError().certainty, 'not-done');
  });
});

describe('a name with several addresses', () => {
  let ips: string[];
  let endpoints: Endpoints;
  let world: VirtualWorld;

  beforeEach(() => {
    ips = ['1', '2', '3'];
    world = new VirtualWorld();
    const { network } = new FakeGroup();
    const dial = (address: string, ip?: string): MasterConnection => network.dial(ip ?? address);
    const resolve = (address: string): Promise<string[]> => Promise.resolve(address === 'name:1' ? ips : []);
    endpoints = new Endpoints(['name:1', 'other:1'], Object.assign(dial, { resolve }), world);
  });

  /** Lets so many attempts fail, and returns where they went. */
  async function attempts(count: number, keep = false, error = REFUSED): Promise<string> {
    const dialled: string[] = [];
    for (let i = 0; i < count; i++) {
      const connection = endpoints.current();
      dialled.push(connection.address);
      await world.settle();
      endpoints.failed(connection, error, keep);
    }
    return dialled.join(' ');
  }

  it('counts as that many masters', async () => {
    assert.equal(await attempts(9), 'name:1 2 3 1 other:1 2 3 1 other:1');
    assert.equal(endpoints.masterCount, 4);
    assert.match(endpoints.describeOutage(), /name:1 \(2\) refused; name:1 \(3\) refused/);
  });

  it('leads to the next master also if the first one only refuses requests', async () => {
    assert.equal(await attempts(6, true), 'name:1 2 3 1 other:1 name:1');
  });

  it('is resolved again in each round', async () => {
    await attempts(4);
    ips = ['3', '4'];
    assert.equal(await attempts(7), 'other:1 2 3 4 other:1 3 4');
    ips = ['5'];
    assert.equal(await attempts(5), 'other:1 3 name:1 other:1 name:1');
  });

  it('keeps its masters while the lookup fails', async () => {
    await attempts(4);
    ips = [];
    assert.equal(await attempts(5), 'other:1 2 3 1 other:1');
  });

  it('keeps the cause of the failure at its first address', async () => {
    await attempts(1, false, new TepuiError('TLS', 'another CA'));
    assert.equal(endpoints.outageError().code, 'TLS');
  });
});
