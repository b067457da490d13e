import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkHistory } from '../../../chaos/checkers/check.js';
import type { Evidence } from '../../../chaos/history/evidence.js';
import type { HistoryEvent } from '../../../chaos/history/history.js';
import {
  ALLOWED_GROWTH,
  type ClientAttempt,
  type NoticeEvidence,
  type StepRecord,
} from '../../../chaos/operations/evidence.js';
import { KIND_NAMES, STREAM_NAMES, type EventKindName } from '../../../chaos/operations/kinds.js';
import { drawSteps, formatSteps, readSteps } from '../../../chaos/operations/plan.js';
import { commandsFor } from '../../../chaos/operations/remedies.js';
import { oldestStoredRun } from '../../../chaos/operations/job-output-check.js';
import { pageOf } from '../../../chaos/report/page.js';
import { reportOf } from '../../../chaos/report/report.js';
import { formatDuration } from '../../../lib/base/primitives/index.js';
import { describeRemedy } from '../../../lib/platform/orchestrator/index.js';
import { tempDirectory } from '../../support/temp-directory.js';

const S = 1e9;
/** Each stream serves two clients in each of 100 seconds. */
const SERVED: ClientAttempt[] = STREAM_NAMES.flatMap((stream) =>
  ['host1', 'host2'].flatMap((client) =>
    Array.from({ length: 100 }, (_, i) => ({
      kind: 'attempt' as const,
      stream,
      client,
      fromNs: i * S,
      toNs: i * S + 1,
    })),
  ),
);

function step(event: EventKindName, more: Partial<StepRecord> = {}): StepRecord {
  return {
    kind: 'step',
    number: 1,
    events: [{ event }],
    fromNs: 0,
    toNs: 100 * S,
    victims: [],
    lostNs: {},
    remedies: [],
    problems: [],
    ...more,
  };
}

function notice(code: string, summary: string, more: Partial<NoticeEvidence> = {}): NoticeEvidence {
  return { kind: 'notice', id: code, code, subject: '', summary, sinceNs: 20 * S, endedNs: null, ...more };
}

/** The volume's clients on these hosts fail from second 10 on. */
function failing(seconds: number, ...clients: string[]): ClientAttempt[] {
  const fails = ({ stream, client, fromNs }: ClientAttempt) =>
    stream === 'volume' && clients.includes(client) && fromNs >= 10 * S && fromNs < (10 + seconds) * S;
  return SERVED.map((one) => (fails(one) ? { ...one, error: 'refused' } : one));
}

const history = (all: readonly Evidence[]): HistoryEvent[] =>
  all.map((data) => ({ ns: 0, type: 'evidence', data }));
const check = (...all: Evidence[]): string => checkHistory(history(all)).violations.join('\n');

describe('the scenario operations', () => {
  describe('draws a plan that', () => {
    it('depends only on the seed', () => {
      assert.deepEqual(drawSteps(7, 1200), drawSteps(7, 1200));
      assert.notDeepEqual(drawSteps(7, 1200), drawSteps(8, 1200));
    });

    it('replaces three hosts in 20 minutes, and has every event and some pairs in an hour', () => {
      for (let seed = 1; seed <= 20; seed++) {
        assert.equal(
          drawSteps(seed, 1200)
            .flat()
            .filter(({ event }) => event === 'replace-host').length,
          3,
        );
        const steps = drawSteps(seed, 3600);
        assert.deepEqual(new Set(steps.flat().map(({ event }) => event)), new Set(KIND_NAMES));
        assert.ok(steps.some(({ length }) => length === 2));
      }
    });

    it('can be shortened by deleting lines of its file', () => {
      const [directory, steps] = [tempDirectory(), drawSteps(1, 3600)];
      const file = path.join(directory.path, 'events.yaml');
      try {
        writeFileSync(file, `\ufeff${formatSteps(steps).split('\n').toSpliced(1, 2).join('\r\n')}`);
        assert.deepEqual(readSteps(file), steps.slice(2));
      } finally {
        directory.remove();
      }
    });
  });

  it('allows a deployment no failure, and a reboot only a short pause on the other hosts', () => {
    assert.equal(check(step('deploy'), ...SERVED), '');
    assert.match(check(step('deploy'), ...failing(1, 'host1')), /volume had 1 failures/);
    const reboot = step('reboot', { victims: ['host2'] });
    assert.equal(check(reboot, ...failing(10, 'host1')), '');
    assert.equal(check(reboot, ...failing(40, 'host2')), '');
    assert.match(check(reboot, ...failing(40, 'host1')), /volume paused for 41000 ms/);
  });

  it("allows a loss only of the volume, after an unplanned event, and within Tepui's report", () => {
    const lost = [10 * S, 12 * S, 14 * S];
    const after = (event: EventKindName, stream: string, reported: string) => {
      const failover = notice('failover', `up to ${reported} of writes may be lost`);
      return check(step(event, { lostNs: { [stream]: lost } }), failover, failover, ...SERVED);
    };
    assert.equal(after('power-cut', 'volume', '4 s'), '');
    assert.equal(after('power-cut', 'volume', formatDuration(77_000)), '');
    assert.match(after('power-cut', 'volume', '3 s'), /lost 3 .* the reported 3000 ms/);
    assert.match(after('power-cut', 'package', '4 s'), /package lost 3 .* none/);
    assert.match(after('reboot', 'volume', '4 s'), /volume lost 3 .* none/);
  });

  it('finds a "resolved" while the fault lasts, or while the database is down', () => {
    const fault = { kind: 'notified', ids: ['low-disk'], fromNs: 30 * S, toNs: 50 * S } as const;
    assert.equal(check(fault, notice('low-disk', 'full', { endedNs: 51 * S })), '');
    assert.match(
      check(fault, notice('low-disk', 'full', { endedNs: 40 * S })),
      /"full" was reported as resolved/,
    );
    const ended = notice('service-degraded', 'down', { subject: 'shop/db', endedNs: 40 * S });
    assert.equal(check(ended, ...SERVED), '');
    assert.match(check(ended, ...failing(60, 'host1', 'host2')), /"down" was reported as resolved/);
  });

  it('finds a pile that lasts for three steps or until the end', () => {
    const mounts = (...counts: number[]) =>
      check(...counts.map((n) => ({ kind: 'usage' as const, levels: { ...ALLOWED_GROWTH, mounts: n } })));
    assert.equal(mounts(10, 90, 90, 11), '');
    assert.match(mounts(10, 90, 90, 90, 11), /^mounts pile up/);
    assert.match(mounts(10, 11, 90), /^mounts pile up/);
  });

  it('finds a task that ran twice or never', () => {
    assert.equal(
      check({ kind: 'runs', of: 'job', started: ['a', 'b', 'a'], succeeded: ['b', 'c'] }),
      'job: a ran twice\njob: c succeeded, but never ran',
    );
  });

  it('follows a remedy only if its conditions hold, and gives up no data', () => {
    const agent = { id: 'f00d', name: 'host1' };
    const remedy = describeRemedy([
      { given: [{ kind: 'data-given-up', volume: 'db' }], steps: [{ kind: 'replace-volume', volume: 'db' }] },
      { given: [{ kind: 'host-gone', agent }], steps: [{ kind: 'remove-agent', agent }] },
    ]);
    const finding = { summary: '', remedy, command: 'tepui members remove host1' };
    assert.deepEqual(commandsFor(finding, ['host1']), ['tepui agents remove f00d']);
    assert.deepEqual(commandsFor(finding, ['host12']), []);
  });

  it("reports each step's pause and loss, with a chart of each stream", () => {
    const events = history([
      step('partition', { lostNs: { volume: [8 * S, 9 * S] }, remedies: ['tepui <b>'] }),
      ...failing(20, 'host1'),
      { kind: 'end', fromNs: 0, toNs: 100 * S, failures: [] },
    ]);
    const page = pageOf(reportOf(events, checkHistory(events), { title: '', repeat: '', notes: [] }));
    assert.match(page, /1 partition<.*<td>21\.00 s<.*2 writes of 1\.00 s/);
    assert.equal(page.match(/<svg/g)!.length, STREAM_NAMES.length);
    assert.doesNotMatch(page, /tepui <b>/);
  });
});

describe('the oldest run that history must have', () => {
  const [first, early, late] = ['2027-01-01T10:00:00Z', '2027-01-01T10:10:00Z', '2027-01-01T10:20:00Z'];

  it('is the first run while either store has its first disk', () => {
    assert.equal(oldestStoredRun(first, new Map()), first);
    for (const ordinal of [0, 1]) assert.equal(oldestStoredRun(first, new Map([[ordinal, late]])), first);
  });

  it('is the first run of the older store once both disks have died', () => {
    const firstRuns = new Map([late, early].entries());
    assert.equal(oldestStoredRun(first, firstRuns), early);
  });
});
