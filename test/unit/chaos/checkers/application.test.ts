import assert from 'node:assert/strict';
import { checkHistory } from '../../../../chaos/checkers/check.js';
import type { Evidence } from '../../../../chaos/history/evidence.js';
import type { HistoryEvent } from '../../../../chaos/history/history.js';
import type { FailoverEvidence } from '../../../../chaos/host-loss/evidence.js';
import { pageOf } from '../../../../chaos/report/page.js';
import { reportOf, type ChaosReport } from '../../../../chaos/report/report.js';

function request(route: string, atSeconds: number, tookMs: number, error?: string): Evidence {
  const outcome = error === undefined ? { server: 'host2/web-1' } : { error };
  return { kind: 'request', client: 'host1', route, fromNs: atSeconds * 1e9, tookMs, outcome };
}

/** A host dies at 10 s, and requests to `web` may fail until 15 s. */
function reportOn(...seen: Evidence[]): ChaosReport {
  const evidence: Evidence[] = [
    ...seen,
    { kind: 'excuse', routes: ['web'], fromNs: 10e9, toNs: 15e9 },
    { kind: 'end', fromNs: 0, toNs: 30e9, failures: [] },
  ];
  const events: HistoryEvent[] = [
    { ns: 10e9, type: 'fault', data: { number: 1, kind: 'silent-death', victims: ['host3'] } },
    ...evidence.map((data) => ({ ns: 30e9, type: 'evidence' as const, data })),
  ];
  return reportOf(events, checkHistory(events), { title: 'host-loss', repeat: '', notes: [] });
}

describe("the checker of an application's clients", () => {
  it('excuses the requests that were open while a death was unknown, and counts and plots them', () => {
    const report = reportOn(
      request('web', 9.9, 10_000, 'timed out'),
      request('web', 11.5, 1003),
      request('web', 11.7, 3),
    );
    assert.equal(report.verdict, 'passed');
    const { cases, routes } = report.application!;
    assert.deepEqual(cases, [
      {
        number: 1,
        name: 'silent-death',
        prompt: 1,
        slow: 1,
        failed: 1,
        excused: 1,
        disturbedMs: 1500,
        expectations: [],
      },
    ]);
    assert.deepEqual(routes[0]!.series[11], { atMs: 11_000, prompt: 1, slow: 1, failed: 0 });
    assert.equal(pageOf(report).match(/<path class="failed" d="M/g)?.length, 1);
  });

  it('finds a request that fails earlier, later, or on another route', () => {
    const { violations } = reportOn(
      request('web', 9, 5, 'refused'),
      request('db', 12, 5, 'no such name'),
      request('web', 15.1, 5, 'reset'),
      request('web', 16, 5, 'refused'),
    );
    assert.deepEqual(violations, [
      'before any fault: requests from host1 to web: 1 failed, the first at 9.0 s (refused)',
      'silent-death: requests from host1 to db: 1 failed, the first at 12.0 s (no such name)',
      'silent-death: requests from host1 to web: 2 failed, the first at 15.1 s (reset)',
    ]);
  });

  it('finds an expectation that was not met', () => {
    const { violations } = reportOn(
      { kind: 'expectation', case: 'drain', claim: 'the port closes', problem: null, afterMs: 9 },
      { kind: 'expectation', case: 'drain', claim: 'a request is answered', problem: 'reset', afterMs: null },
    );
    assert.deepEqual(violations, ['drain: expected that a request is answered, but: reset']);
  });
});

describe('the checker of failovers', () => {
  const reportWith = (change: Partial<FailoverEvidence>): ChaosReport =>
    reportOn(
      { kind: 'expectation', case: 'database-partition', claim: 'it serves', problem: null, afterMs: 9 },
      {
        kind: 'failover',
        number: 1,
        case: 'database-partition',
        database: 'volume',
        from: 'host3',
        to: 'host1',
        pauseMs: 23_400,
        resumedMs: 23_000,
        lostAtMs: [-2000, 0, 14_000],
        window: { fromMs: -3000, toMs: 17_000 },
        ...change,
      },
    );
  const violationsWith = (change: Partial<FailoverEvidence>): string => reportWith(change).violations.join();

  it('accepts a loss within the window, and reports the pause and the lost time', () => {
    const report = reportWith({});
    assert.equal(report.verdict, 'passed');
    assert.match(pageOf(report).replace(/(<[^>]*>)+/g, '|'), /host3 to host1\|23.40* s\|3\|16.0+ s\|20.0+ s/);
  });

  it('finds lost rows before and after the window', () => {
    assert.match(violationsWith({ lostAtMs: [-3001, 0, 17_001] }), /lacks 2 of the rows .* at -3001 ms/);
  });

  it('allows the package no loss', () => {
    assert.match(
      violationsWith({ database: 'package', window: null, lostAtMs: [0] }),
      /package's database lacks 1 /,
    );
  });

  it('finds two primaries at once', () => {
    assert.match(violationsWith({ resumedMs: 13_000 }), /the new primary already served/);
  });

  it('finds a database that has not failed over', () => {
    assert.match(violationsWith({ to: 'host3' }), /has stayed on that host/);
  });
});
