import assert from 'node:assert/strict';
import { HOUR_MS, WEEK_MS } from '../../../../lib/base/primitives/index.js';
import {
  isSpent,
  withAttempt,
  withCertificate,
  withFailure,
  type HostRecord,
} from '../../../../lib/platform/orchestrator/acme/history.js';
import { Schedule, nextOrder, type PlannedCertificate } from '../../../../lib/platform/acme/schedule.js';
import { ACCOUNT } from './samples.js';

const DAY_MS = 24 * HOUR_MS;

/** The records of a cluster. Each question is answered from them alone, as by a new leader. */
class Ledger {
  readonly zones = [];
  readonly records: Map<string, HostRecord> = new Map();
  readonly isRehearsal = false;
  account = ACCOUNT;
  nowMs = 1e12;

  record(host: string): HostRecord {
    return this.records.get(host) ?? { announcedMs: 0 };
  }

  plan(host: string, team = 'a'): PlannedCertificate {
    this.records.set(host, this.record(host));
    return new Schedule(this).plan({ host, team, roles: [team] });
  }

  waitMs(host: string, team = 'a'): number {
    return Math.max(0, this.plan(host, team).orderMs - this.nowMs);
  }

  begin(host: string, team = 'a'): HostRecord {
    this.records.set(host, withAttempt(this.record(host), this.account.directory, team, this.nowMs));
    return this.record(host);
  }

  fail(host: string, team = 'a', notBeforeMs = 0): void {
    this.records.set(host, withFailure(this.begin(host, team), this.nowMs, { message: 'no', notBeforeMs }));
  }

  issue(host: string, lifetimeMs = 90 * DAY_MS): void {
    const certificate = {
      directory: this.account.directory,
      issuedMs: this.nowMs,
      expiresMs: this.nowMs + lifetimeMs,
    };
    this.records.set(host, withCertificate(this.begin(host), this.nowMs, certificate));
  }

  request(host: string): void {
    this.records.set(host, { ...this.record(host), requested: true });
  }
}

describe('the schedule of ACME orders', () => {
  let ledger: Ledger;
  beforeEach(() => {
    ledger = new Ledger();
  });

  it('renews after two thirds of any lifetime, and at once for another CA', () => {
    ledger.issue('long');
    ledger.issue('short', 6 * DAY_MS);
    assert.deepEqual([ledger.waitMs('long'), ledger.waitMs('short')], [60 * DAY_MS, 4 * DAY_MS]);
    ledger.account = { ...ACCOUNT, directory: 'https://other.test/' };
    assert.equal(ledger.waitMs('long'), 0);
  });

  for (const [what, attempt] of [
    ['fail', 'fail'],
    ['lose their leader', 'begin'],
  ] as const)
    it(`backs off from orders that ${what}`, () => {
      const minutes: number[] = [];
      while (minutes.length < 7) {
        ledger[attempt]('shop');
        minutes.push(ledger.waitMs('shop') / 60_000);
        ledger.nowMs += ledger.waitMs('shop');
      }
      assert.deepEqual(minutes, [1, 4, 16, 64, 256, 360, 360]);
    });

  it('lets a request skip the back-off, but neither the hourly limit nor Retry-After', () => {
    const waits = [1, 2, 3, 4].map(() => {
      ledger.fail('shop');
      ledger.request('shop');
      return ledger.waitMs('shop');
    });
    ledger.fail('busy', 'a', ledger.nowMs + DAY_MS);
    ledger.request('busy');
    assert.deepEqual([...waits, ledger.waitMs('busy')], [0, 0, 0, HOUR_MS, DAY_MS]);
  });

  it('does not count an order that the CA never accepted towards the hourly limit', () => {
    for (let i = 0; i < 4; i++, ledger.nowMs++)
      ledger.records.set(
        'shop',
        withFailure(ledger.begin('shop'), ledger.nowMs, { message: 'no', notBeforeMs: 0 }, true),
      );
    ledger.fail('shop');
    assert.equal(ledger.waitMs('shop'), 256 * 60_000);
    ledger.request('shop');
    assert.equal(ledger.waitMs('shop'), 0);
  });

  it("stops a team's new names before they delay another team, and all new names before a renewal", () => {
    ledger.issue('old');
    ledger.nowMs += 60 * DAY_MS;
    const waits = (): number[] => [ledger.waitMs('new'), ledger.waitMs('other', 'b'), ledger.waitMs('old')];
    for (let i = 0; i < 60; i++) ledger.fail(`a${i}`);
    assert.deepEqual(waits(), [3 * HOUR_MS, 0, 0]);
    for (let i = 0; i < 140; i++) ledger.fail(`c${i}`, `c${i % 3}`);
    assert.deepEqual(waits(), [3 * HOUR_MS, 3 * HOUR_MS, 0]);
  });

  it("limits a team's new certificates in a week, and names the flag", () => {
    for (let i = 0; i < ACCOUNT.hostsPerWeek; i++) ledger.issue(`a${i}`);
    assert.deepEqual([ledger.waitMs('new'), ledger.waitMs('other', 'b')], [WEEK_MS, 0]);
    assert.match(ledger.plan('new').reason, /--hosts-per-week/);
  });

  it('orders names that have failed last, and leaves a place for another team', () => {
    ledger.fail('failed', 'b');
    ledger.nowMs += HOUR_MS;
    const plans = [ledger.plan('failed', 'b'), ...['a1', 'a2', 'a3'].map((host) => ledger.plan(host))];
    const running = new Map<string, string>();
    for (const _ of plans) {
      const next = nextOrder(plans, running, ledger.nowMs);
      if (next !== undefined) running.set(next.host, next.team);
    }
    assert.deepEqual([...running.keys()], ['a1', 'a2', 'failed']);
  });

  it('keeps the record of a removed name while it has a certificate or counts against a limit', () => {
    ledger.fail('failed');
    ledger.fail('busy', 'a', ledger.nowMs + WEEK_MS);
    ledger.issue('valid');
    const kept = (afterMs: number): string[] =>
      [...ledger.records].flatMap(([host, record]) => (isSpent(record, ledger.nowMs + afterMs) ? [] : host));
    assert.deepEqual([HOUR_MS, DAY_MS, 2 * WEEK_MS, 91 * DAY_MS].map(kept), [
      ['failed', 'busy', 'valid'],
      ['busy', 'valid'],
      ['valid'],
      [],
    ]);
  });
});
