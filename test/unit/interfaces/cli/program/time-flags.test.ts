import assert from 'node:assert/strict';
import { pastTimeFlag, spanFlags } from '../../../../../lib/interfaces/cli/durations.js';

describe('times in flags', () => {
  const at = (day: number, hour: number, minute = 0): number =>
    new Date(2030, 0, day, hour, minute).getTime();
  const nowMs = at(10, 9);

  it('are read as people type them', () => {
    const expected = {
      '02:00': at(10, 2),
      '23:30': at(9, 23, 30),
      'Yesterday 2:05': at(9, 2, 5),
      today: at(10, 0),
      '3600': at(10, 8),
      '2030-01-03': Date.UTC(2030, 0, 3),
      '2030-01-03T24:00': at(4, 0),
      '2031-01-03T04:00+01:00': Date.UTC(2031, 0, 3, 3),
      '2h': at(10, 7),
      '2h ago': at(10, 7),
      '2030-01-03 04:00': at(3, 4),
      '2030-01-03T04:00:00Z': Date.UTC(2030, 0, 3, 4),
    };
    for (const [text, ms] of Object.entries(expected))
      assert.equal(pastTimeFlag('--since', text, nowMs), ms, text);
    for (const text of ['', '25:00', 'yesterday noon', 'soon'])
      assert.throws(() => pastTimeFlag('--since', text, nowMs), { code: 'USAGE' });
  });

  it('end a span at the next such time of day, and never before its start', () => {
    assert.deepEqual(spanFlags('2030-01-03 23:00', '02:00', nowMs), {
      sinceMs: at(3, 23),
      untilMs: at(4, 2),
    });
    assert.throws(() => spanFlags('1h', '2h', nowMs), /must be later than --since/);
  });
});
