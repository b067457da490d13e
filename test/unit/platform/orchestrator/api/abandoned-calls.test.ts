import assert from 'node:assert/strict';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import type { Caller } from '../../../../../lib/protocol/net/index.js';
import type { api as wire } from '../../../../../lib/protocol/wire/index.js';
import { Events } from '../../../../sim/services/events.js';
import { Masters } from '../../../../sim/services/masters.js';
import { Time } from '../../../../sim/services/time.js';

const WAITING: Caller = { peer: '', certificate: null, access: FULL_ACCESS, metadata: () => null };

describe('a call that its client has given up and repeated', () => {
  it('reports what its first attempt has changed', async () => {
    const time = new Time(1, {});
    await time.run(async () => {
      const masters = new Masters(time, new Events((error) => time.fail(error)), 1);
      masters.elect();
      await time.sleep(1000);
      const send = async (request_id: string, more: object) => {
        const flags = { prune: false, dry_run: false, strict: false, abandon_volumes: false };
        const request = { specs: [], remove: [], manager: '', ...flags, request_id, ...more };
        const reply = (await masters.leader!.api.apply(request, WAITING)) as wire.ApplyReply;
        return reply.changes.map(({ action }) => action).join();
      };
      const create = { specs: [{ json: JSON.stringify({ name: 'db', command: 'db' }) }] };
      const remove = { remove: [{ kind: 'service', name: 'db' }] };
      const actions = [];
      for (const id of ['a', 'a', 'b']) actions.push(await send(id, create));
      for (const id of ['c', 'c', 'd']) actions.push(await send(id, remove));
      assert.deepEqual(actions, ['create', 'create', 'none', 'delete', 'delete', '']);
    });
    assert.ifError(time.violation);
  });

  it('reports that at another master too', async () => {
    const time = new Time(1, {});
    await time.run(async () => {
      const masters = new Masters(time, new Events((error) => time.fail(error)), 1);
      const flags = { prune: false, dry_run: false, strict: false, abandon_volumes: false };
      masters.elect();
      const sendToNewLeader = async (request_id: string, more: object) => {
        masters.failOver('crash', 100);
        await time.sleep(1000);
        const specs = [{ json: JSON.stringify({ name: 'db', command: 'db', ...more }), keep_manager: false }];
        const request = { specs, remove: [], manager: '', ...flags, request_id };
        return ((await masters.leader!.api.apply(request, WAITING)) as wire.ApplyReply).changes[0]!;
      };
      for (const [id, more] of Object.entries({
        create: {},
        scale: { instances: 2 },
        update: { command: 'v2' },
      })) {
        const first = await sendToNewLeader(id, more);
        assert.equal(first.action, id);
        assert.deepEqual(await sendToNewLeader(id, more), first);
        assert.equal((await sendToNewLeader('other', more)).action, 'none');
      }
    });
    assert.ifError(time.violation);
  });

  it('does not conflict with the version that its first attempt has made', async () => {
    const time = new Time(1, {});
    await time.run(async () => {
      const masters = new Masters(time, new Events((error) => time.fail(error)), 1);
      const flags = { prune: false, dry_run: false, strict: false, abandon_volumes: false };
      masters.elect();
      await time.sleep(1000);
      const send = async (request_id: string, spec: object, expected_version: number): Promise<string> => {
        const specs = [{ json: JSON.stringify(spec), keep_manager: false, expected_version }];
        const request = { specs, remove: [], manager: '', ...flags, request_id };
        return ((await masters.leader!.api.apply(request, WAITING)) as wire.ApplyReply).changes[0]!.action;
      };
      for (const kind of ['job', 'service'])
        for (const [version, action] of ['create', 'update'].entries()) {
          const [id, spec] = [`${action} ${kind}`, { kind, name: kind, command: action }];
          assert.equal(await send(id, spec, version), action);
          assert.equal(await send(id, spec, version), action);
          await assert.rejects(send('other', spec, version), { code: 'BAD_VERSION' });
          await assert.rejects(send(id, { ...spec, command: 'other' }, version), { code: 'BAD_VERSION' });
        }
    });
    assert.ifError(time.violation);
  });

  it('does not bring back a service that the client has removed since', async () => {
    const time = new Time(1, {});
    await time.run(async () => {
      const masters = new Masters(time, new Events((error) => time.fail(error)), 1);
      masters.elect();
      await time.sleep(1000);
      const { api, view } = masters.leader!;
      const request = {
        specs: [{ json: JSON.stringify({ name: 'db', command: 'db' }), keep_manager: false }],
        remove: [],
        manager: '',
        prune: false,
        dry_run: false,
        strict: false,
        abandon_volumes: false,
      };
      await api.apply(request, WAITING);
      await api.deleteService({ name: 'db', delete_volumes: true }, WAITING);
      await assert.rejects(async () => api.apply(request, { ...WAITING, isGone: () => true }), {
        code: 'DEADLINE',
      });
      await time.sleep(10_000);
      assert.deepEqual(view.world().owners(), []);
    });
    assert.ifError(time.violation);
  });
});
