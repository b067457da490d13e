import assert from 'node:assert/strict';
import { checkHistory } from '../../chaos/checkers/check.js';
import type { Evidence } from '../../chaos/history/evidence.js';
import type { HistoryEvent } from '../../chaos/history/history.js';
import { pageOf } from '../../chaos/report/page.js';
import { reportOf, type Report } from '../../chaos/report/report.js';

function request(route: string, atSeconds: number, tookMs: number, error?: string): Evidence {
  const outcome = error === undefined ? { server: 'host2/web-1' } : { error };
  return { kind: 'request', client: 'host1', route, fromNs: atSeconds * 1e9, tookMs, outcome };
}

/** A host dies at 10 s, and requests to `web` may fail until 15 s. */
function reportOn(...seen: Evidence[]): Report {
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
