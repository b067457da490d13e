import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { diskIo, type FileIo } from '../../../../../lib/agent/tasks/checkpoint/file-io.js';
import { encodeFrame } from '../../../../../lib/agent/tasks/checkpoint/frames.js';
import { RecordLog } from '../../../../../lib/agent/tasks/checkpoint/record-log.js';
import type { TepuiError } from '../../../../../lib/base/primitives/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('record log', () => {
  const directory = tempDirectory();
  const file = path.join(directory.path, 'log');
  const nothing = (): readonly unknown[] => [];
  afterEach(() => fs.rmSync(file, { force: true }));
  after(() => directory.remove());

  const open = (snapshot = nothing, more: { io?: FileIo; compactBytes?: number } = {}) =>
    RecordLog.open({ file, kind: 'test', format: 1, snapshot, ...more });

  const append = (log: RecordLog, record: unknown): Promise<void> =>
    new Promise((resolve, reject) => {
      log.append(record, (error) => (error === null ? resolve() : reject(error)));
    });

  it('gives back, in order, every record whose append was answered', async () => {
    const { log } = open();
    await Promise.all(['a', { b: 'ü' }, 3].map((record) => append(log, record)));
    await append(log, 'last');
    await log.close();
    const again = open();
    assert.deepEqual(again.records, ['a', { b: 'ü' }, 3, 'last']);
    assert.equal(again.tornBytes, 0);
    await again.log.close();
  });

  it('is rewritten although it is opened again before it has grown fourfold', async () => {
    for (let start = 0; start < 20; start++) {
      const { log } = open(nothing, { compactBytes: 1000 });
      await append(log, 'x'.repeat(500));
      await log.close();
    }
    assert.ok(fs.statSync(file).size < 2000);
  });

  it('syncs once for everything that was appended in one turn of the event loop', async () => {
    let syncs = 0;
    const io: FileIo = { ...diskIo, sync: (fd, done) => (syncs++, diskIo.sync(fd, done)) };
    const { log } = open(nothing, { io });
    await Promise.all(Array.from({ length: 500 }, (_, i) => append(log, i)));
    assert.equal(syncs, 1);
    await log.close();
  });

  it('lets a record that can wait share the sync of the next record, in order', async () => {
    let syncs = 0;
    const io: FileIo = { ...diskIo, sync: (fd, done) => (syncs++, diskIo.sync(fd, done)) };
    const { log } = open(nothing, { io });
    await new Promise((resolve) =>
      log.append('first', () => {
        log.append('waits', () => {}, 'with-next');
        setImmediate(() => log.append('last', resolve));
      }),
    );
    await log.close();
    assert.deepEqual([syncs, open().records], [2, ['first', 'waits', 'last']]);
  });

  it('writes a record that can wait when no other follows, and before it closes', async () => {
    const { log } = open();
    await new Promise((resolve) => log.append('alone', resolve, 'with-next'));
    log.append('at the end', () => {}, 'with-next');
    await log.close();
    assert.deepEqual(open().records, ['alone', 'at the end']);
  });

  it('recovers exactly the whole batches before any tear, and appends after them', async () => {
    const { log } = open();
    for (const record of ['one', 'two', 'three']) await append(log, record);
    await log.close();
    const whole = fs.readFileSync(file);
    const header = encodeFrame([{ kind: 'test', format: 1 }]).length;
    for (let end = header; end < whole.length; end++) {
      fs.writeFileSync(file, whole.subarray(0, end));
      const torn = open();
      const expected = ['one', 'two', 'three'].slice(0, torn.records.length);
      assert.deepEqual(torn.records, expected, `cut at ${end}`);
      assert.equal(torn.records.length < 3, true);
      await append(torn.log, 'new');
      await torn.log.close();
      const after = open();
      assert.deepEqual(after.records, [...expected, 'new']);
      await after.log.close();
    }
  });

  it('takes a last frame of which any part was not written for torn', async () => {
    const { log } = open();
    await append(log, 'kept');
    const keptBytes = fs.statSync(file).size;
    await append(log, 'x'.repeat(200));
    await log.close();
    const whole = fs.readFileSync(file);
    fc.assert(
      fc.property(fc.integer({ min: keptBytes + 4, max: whole.length - 1 }), fc.nat(100), (from, size) => {
        const damaged = Buffer.from(whole);
        damaged.fill(0, from, Math.min(whole.length, from + size + 1));
        fs.writeFileSync(file, damaged);
        const { records, log: reopened } = open();
        void reopened.close();
        assert.deepEqual(records, ['kept']);
      }),
    );
    fs.writeFileSync(file, Buffer.concat([whole.subarray(0, keptBytes), Buffer.alloc(4096)]));
    assert.deepEqual(open().records, ['kept']);
  });

  it('truncates a torn frame, so that nothing of it can follow what is appended', async () => {
    const { log } = open();
    await append(log, 'kept');
    await log.close();
    const torn = Buffer.alloc(600, Buffer.from([5, 0, 0, 0]));
    torn.writeUInt32LE(10_000, 0);
    fs.appendFileSync(file, torn);
    const end = open();
    assert.equal(end.tornBytes, 600);
    // Its frame is 16 bytes long: what would follow it looks like a short frame with a wrong checksum.
    await append(end.log, 'new!');
    await end.log.close();
    assert.deepEqual(open().records, ['kept', 'new!']);
  });

  it('refuses a file in which a frame that had a successor is damaged', async () => {
    const { log } = open();
    await append(log, 'first');
    const firstEnd = fs.statSync(file).size;
    await append(log, 'second');
    await log.close();
    const bytes = fs.readFileSync(file);
    bytes[firstEnd - 2]! ^= 1;
    fs.writeFileSync(file, bytes);
    assert.throws(() => open(), { code: 'DAMAGED', message: /damaged at byte/ });
    assert.deepEqual(fs.readFileSync(file), bytes);
  });

  it('refuses it whichever bit of the frame is wrong, those of its size included', async () => {
    const { log } = open();
    const from = fs.statSync(file).size;
    await append(log, 'first');
    const to = fs.statSync(file).size;
    await append(log, 'second');
    await log.close();
    const whole = fs.readFileSync(file);
    for (let bit = 8 * from; bit < 8 * to; bit++) {
      const damaged = Buffer.from(whole);
      damaged[bit >> 3]! ^= 1 << (bit & 7);
      fs.writeFileSync(file, damaged);
      assert.throws(() => open(), { code: 'DAMAGED' }, `bit ${bit & 7} of byte ${(bit >> 3) - from}`);
    }
  });

  it('refuses a newer format and a file of another kind, and leaves them as they are', () => {
    fs.writeFileSync(file, encodeFrame([{ kind: 'test', format: 2 }]));
    assert.throws(() => open(), { code: 'NEWER_FORMAT', message: /format 2.*up to 1/ });
    fs.writeFileSync(file, encodeFrame([{ kind: 'other', format: 1 }]));
    assert.throws(() => open(), { code: 'DAMAGED' });
  });

  it('is rewritten to its present state when it has grown, without losing what is being appended', async () => {
    const state = new Map<string, number>();
    const snapshot = (): readonly unknown[] => [...state].map(([key, n]) => ({ key, n }));
    const { log } = open(snapshot, { compactBytes: 2000 });
    for (let i = 0; i < 300; i++) {
      const record = { key: `k${i % 3}`, n: i };
      state.set(record.key, i);
      await append(log, record);
    }
    await log.close();
    assert.ok(fs.statSync(file).size < 3000, `${fs.statSync(file).size} bytes`);
    const rebuilt = new Map<string, number>();
    for (const record of open(snapshot).records as { key: string; n: number }[])
      rebuilt.set(record.key, record.n);
    assert.deepEqual(
      rebuilt,
      new Map([
        ['k0', 297],
        ['k1', 298],
        ['k2', 299],
      ]),
    );
  });

  it('answers a failed write or sync with STORAGE, and is whole again as soon as the disk is', async () => {
    for (const failing of ['write', 'sync'] as const) {
      fs.rmSync(file, { force: true });
      let broken = false;
      const refuse = (done: (error: Error) => void): void => void setImmediate(done, new Error('ENOSPC'));
      const io: FileIo = {
        ...diskIo,
        write: (fd, bytes, at, done) =>
          broken && failing === 'write' ? refuse(done) : diskIo.write(fd, bytes, at, done),
        sync: (fd, done) => (broken && failing === 'sync' ? refuse(done) : diskIo.sync(fd, done)),
        replace: (name, bytes) =>
          broken ? Promise.reject(new Error('ENOSPC')) : diskIo.replace(name, bytes),
      };
      const state: string[] = [];
      const add = (log: RecordLog, record: string): Promise<void> => {
        state.push(record);
        return append(log, record);
      };
      const { log } = open(() => state, { io });
      await add(log, 'a');
      broken = true;
      const isStorage = (error: TepuiError): boolean =>
        error.code === 'STORAGE' && /ENOSPC/.test(error.message);
      await assert.rejects(add(log, 'b'), isStorage);
      await assert.rejects(add(log, 'c'), isStorage);
      broken = false;
      await add(log, 'd');
      await log.close();
      assert.deepEqual(open().records, ['a', 'b', 'c', 'd']);
    }
  });
});
