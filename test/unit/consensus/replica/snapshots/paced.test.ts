import assert from 'node:assert/strict';
import type { Clock, SnapshotChunk, Timers } from '../../../../../lib/base/primitives/index.js';
import { paced } from '../../../../../lib/consensus/replica/snapshots/paced.js';

const SECOND = 1000;

/** A clock that only timers move; each comes `lateMs` late and finds a sync of the log that took `syncMs`. */
class PacedHost implements Clock, Timers {
  now = 0;
  lateMs = 0;
  syncMs = 0;
  hurry = false;
  private syncs = 0;

  monotonicMs(): number {
    return this.now;
  }

  wallMs(): number {
    return this.now;
  }

  after(delayMs: number, callback: () => void): { cancel(): void } {
    this.now += delayMs + this.lateMs;
    this.syncs++;
    callback();
    return { cancel: () => undefined };
  }

  soon(callback: () => void): void {
    callback();
  }

  host(bytesPerSecond: number): Parameters<typeof paced>[1] {
    const logSyncs = () => ({ count: this.syncs, lastMs: this.syncMs });
    return { bytesPerSecond, hurry: () => this.hurry, clock: this, timers: this, logSyncs };
  }
}

async function* chunksOf(...sizes: number[]): AsyncGenerator<SnapshotChunk> {
  for (const [number, size] of sizes.entries()) {
    yield { number, bytes: new Uint8Array(size), crc: 0, last: null };
  }
}

const RATE = 16 << 20;

async function* chunksWithoutEnd(): AsyncGenerator<SnapshotChunk> {
  const bytes = new Uint8Array(256 << 10);
  for (let number = 0; ; number++) yield { number, bytes, crc: 0, last: null };
}

/** Which part of the rate is sent from `fromMs` to `toMs`. */
async function partSent(host: PacedHost, fromMs: number, toMs: number): Promise<number> {
  let bytes = 0;
  for await (const chunk of paced(chunksWithoutEnd(), host.host(RATE))) {
    if (host.now >= toMs) break;
    if (host.now >= fromMs) bytes += chunk.bytes.length;
  }
  return bytes / RATE / ((toMs - fromMs) / SECOND);
}

describe('a paced transfer', () => {
  it('hands out each chunk when the ones before have taken their time at the rate', async () => {
    const host = new PacedHost();
    const at: number[] = [];
    for await (const _ of paced(chunksOf(1000, 500, 2000, 1), host.host(10_000))) at.push(host.now);
    assert.deepEqual(at, [0, 100, 150, 350]);
  });

  it('does not make up for a receiver that was slow', async () => {
    const host = new PacedHost();
    const at: number[] = [];
    for await (const _ of paced(chunksOf(1000, 1000, 1000), host.host(10_000))) {
      at.push(host.now);
      if (at.length === 1) host.now += 10_000;
    }
    // A millisecond is waited in any case: else nothing would be felt.
    assert.deepEqual(at, [0, 10_001, 10_101]);
  });

  it('goes at its full rate, less its pauses for measuring, while event loop and disk are quick', async () => {
    const part = await partSent(new PacedHost(), 0, 30 * SECOND);
    assert.ok(part > 0.94 && part <= 1, `${part} of the rate`);
  });

  for (const signal of ['lateMs', 'syncMs'] as const) {
    it(`falls to a quarter of the rate, and no further, when ${signal} rises above what is usual`, async () => {
      const host = new PacedHost();
      host.after = function (delayMs, callback) {
        // The strain of the transfer itself: none while it listens, which it does in steps of 10 ms.
        this[signal] = delayMs === 10 ? 0 : 20;
        return PacedHost.prototype.after.call(this, delayMs, callback);
      };
      const part = await partSent(host, 5 * SECOND, 35 * SECOND);
      assert.ok(part > 0.7 / 4 && part < 1.1 / 4, `${part} of the rate`);
    });
  }

  it('does not slow down for strain that is there without it', async () => {
    const host = new PacedHost();
    host.syncMs = 40;
    const part = await partSent(host, 5 * SECOND, 35 * SECOND);
    assert.ok(part > 0.9, `${part} of the rate`);
  });

  it('goes at twice its rate in a hurry, whatever the strain', async () => {
    const host = new PacedHost();
    host.after = function (delayMs, callback) {
      this.syncMs = delayMs === 10 ? 0 : 20;
      return PacedHost.prototype.after.call(this, delayMs, callback);
    };
    host.hurry = true;
    const part = await partSent(host, 0, 30 * SECOND);
    assert.ok(part > 1.8 && part <= 2, `${part} of the rate`);
  });

  it('returns to its rate when the strain is over', async () => {
    const host = new PacedHost();
    host.after = function (delayMs, callback) {
      this.lateMs = delayMs !== 10 && this.now < 20 * SECOND ? 20 : 0;
      return PacedHost.prototype.after.call(this, delayMs, callback);
    };
    const part = await partSent(host, 25 * SECOND, 55 * SECOND);
    assert.ok(part > 0.9, `${part} of the rate`);
  });
});
