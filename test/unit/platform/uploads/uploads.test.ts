import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { UploadStore } from '../../../../lib/platform/uploads/index.js';
import { COMMAND_LEVEL, encodeCommand } from '../../../../lib/consensus/state/index.js';
import { holdsFile } from '../../../../lib/cluster/master/index.js';
import { FULL_ACCESS } from '../../../../lib/protocol/auth/index.js';
import { UPLOAD_LIMITS, type StoredFile } from '../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../support/quiet.js';
import { FakeGroup } from '../../cluster/master/fake-group.js';

const { partBytes, leaseMs, bytes: MOST } = UPLOAD_LIMITS;
const idOf = (n: number): string => n.toString(16).padStart(32, '0');

describe('uploads on the masters', () => {
  let group: FakeGroup;
  let stores: UploadStore[];
  let named: Set<string>;

  beforeEach(() => {
    group = new FakeGroup(3);
    named = new Set();
    stores = group.members.map(
      (replica) => new UploadStore({ replica, clock: group.time, timers: group.time, logger: quiet }),
    );
    for (const store of stores) store.start(() => named);
    group.elect(1);
    for (const { node, memberId: member } of group.members) {
      const info = {
        node,
        member,
        listeners: { http: '', grpc: '', peer: '', zookeeper: '' },
        release: '1',
        commandLevel: COMMAND_LEVEL,
        memoryBudgetBytes: 2 ** 30,
      };
      group.member(1).propose(encodeCommand({ kind: 'member-info', ...info }), () => {});
    }
    group.settle();
  });

  async function pass(ms: number): Promise<void> {
    for (let turn = 0; turn < 20; turn++) {
      group.time.advance(ms / 20);
      await setImmediate();
    }
  }

  async function settled<T>(work: Promise<T>): Promise<T> {
    return (await Promise.all([work, pass(20)]))[0];
  }

  function write(n: number, size: number, offset = 0, { principal = 'ann', fill = 1 } = {}): Promise<void> {
    const data = Buffer.alloc(Math.min(partBytes, size - offset), fill);
    return stores[1]!.write({ id: idOf(n), size, offset, data }, principal);
  }

  function records(): string[] {
    const { store } = group.member(3).stateMachine;
    return [...store.list('uploads'), ...store.list('upload-parts')].map(({ key }) => key);
  }

  it('are read from any master, and a repeated part changes nothing', async () => {
    await settled(write(1, partBytes + 2));
    assert.throws(() => stores[2]!.read(idOf(1), partBytes), { code: 'UNKNOWN_UPLOAD' });
    await settled(write(1, partBytes + 2, partBytes));
    await settled(write(1, partBytes + 2, partBytes, { fill: 9 }));
    assert.deepEqual([...stores[2]!.read(idOf(1), partBytes)], [1, 1]);
    assert.equal(stores[2]!.read(idOf(1), partBytes + 2).length, 0);
  });

  it('are deleted by the next leader once they are neither renewed nor named by a job', async () => {
    for (const n of [1, 2, 3]) await settled(write(n, 5));
    named.add(idOf(2));
    group.kill(1);
    group.elect(2);
    await pass(leaseMs * 0.7);
    await settled(write(3, 5, 5));
    await pass(leaseMs * 0.7);
    assert.deepEqual(records(), [idOf(2), idOf(3), `${idOf(2)}/0`, `${idOf(3)}/0`]);
    named.clear();
    await pass(leaseMs);
    assert.deepEqual(records(), []);
  });

  it('are changed only by their sender', async () => {
    await settled(write(1, 5));
    await assert.rejects(settled(write(1, 5, 5, { principal: 'bob' })), { code: 'PERMISSION_DENIED' });
    await assert.rejects(settled(stores[0]!.delete(idOf(1), 'bob')), { code: 'PERMISSION_DENIED' });
    await settled(stores[0]!.delete(idOf(1), 'ann'));
    assert.deepEqual(records(), []);
  });

  it('stay within 256 MiB, also when they begin at the same time', async () => {
    await assert.rejects(settled(write(0, MOST + 1)), { code: 'TOO_LARGE' });
    for (let n = 1; n <= 7; n++) await settled(write(n, MOST));
    await settled(Promise.allSettled([write(8, MOST), write(9, MOST), write(10, MOST)]));
    assert.ok(group.member(3).stateMachine.store.list('uploads').length <= 8);
    await settled(write(11, MOST).catch(() => undefined));
    await assert.rejects(settled(write(12, 1)), { code: 'UPLOADS_FULL' });
  });

  it('take parts only in order', async () => {
    await assert.rejects(settled(write(1, MOST, partBytes)), { code: 'UNKNOWN_UPLOAD' });
    await settled(write(1, MOST));
    for (const offset of [7, 2 * partBytes])
      await assert.rejects(settled(write(1, MOST, offset)), { code: 'INVALID_ARGUMENT' });
  });

  it('and archives that release 0.5.0 stored are held by the principal that sent them', () => {
    const records = [
      { kind: 'software', namespace: 'software', id: 'a'.repeat(64), hex: '08401203616e6e180122026d31' },
      { kind: 'upload', namespace: 'uploads', id: idOf(1), hex: '0804100418012203616e6e' },
    ] as const;
    const writes = records.map(({ namespace, id, hex }) => ({
      namespace,
      key: id,
      expectedVersion: 0,
      value: Buffer.from(hex, 'hex'),
    }));
    group.member(1).propose(encodeCommand({ kind: 'records-write', term: 0, writes }), () => {});
    group.settle();
    const holds = (name: string, file: StoredFile): boolean =>
      holdsFile(
        group.member(1).stateMachine,
        {
          ...FULL_ACCESS,
          principal: { name, kind: 'token', groups: [] },
          allows: () => false,
          uidOwnerIn: () => `principal:${name}`,
        },
        file,
      );
    for (const file of records) assert.deepEqual([holds('ann', file), holds('bob', file)], [true, false]);
  });
});
