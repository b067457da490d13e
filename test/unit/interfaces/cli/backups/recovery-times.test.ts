import assert from 'node:assert/strict';
import { exactTimeFlag, pastTimeFlag } from '../../../../../lib/interfaces/cli/durations.js';
import { formatLocalTime } from '../../../../../lib/interfaces/cli/times.js';

describe('the time of a recovery', () => {
  const nowMs = Date.parse('2030-12-01T13:00:00Z');
  const zone = process.env['TZ'];
  before(() => (process.env['TZ'] = 'Europe/Berlin'));
  after(() => (zone === undefined ? delete process.env['TZ'] : (process.env['TZ'] = zone)));

  for (const [typed, shown] of [
    ['9:05', '2030-12-01 09:05:00 +01:00'],
    ['yesterday 23:30 UTC', '2030-12-01 00:30:00 +01:00'],
    ['10m ago', '2030-12-01 13:50:00 +01:00'],
    ['2030-07-01 12:00', '2030-07-01 12:00:00 +02:00'],
    ['2030-07-01 12:00:01.123999-05', '2030-07-01 19:00:01.123 +02:00'],
  ] as const)
    it(`is shown as ${shown} for ${typed}`, () => {
      for (const text of [typed, shown])
        for (const parse of [exactTimeFlag, pastTimeFlag])
          assert.equal(formatLocalTime(parse('--at', text, nowMs)), shown);
    });

  for (const [typed, error] of [
    ['14:05', /in the future/],
    ['1405', /is not a time/],
    ['2030-07-01', /is not a time/],
    ['2030-02-30 12:00', /does not exist/],
    ['2030-10-27 02:30', /change of the clocks/],
  ] as const)
    it(`cannot be ${typed}`, () => assert.throws(() => exactTimeFlag('--at', typed, nowMs), error));
});
