import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { TEAM_SHARES, type TeamShare } from '../../../lib/base/primitives/index.js';

const PAGE = new URL('../../../../docs/reference/limits.md', import.meta.url);

function cell(value: number | null, unit: TeamShare['unit']): string {
  if (value === null) return '';
  if (unit === 'fraction') return `${value * 100} %`;
  return `${value.toLocaleString('en-US')}${unit === 'MiB' ? ' MiB' : ''}`;
}

describe('the reference of limits', () => {
  it('has the table of shares as the code has it', () => {
    const section = readFileSync(PAGE, 'utf8')
      .split('\n## ')
      .find((text) => text.startsWith('What teams share'))!;
    const rows = section
      .split('\n')
      .filter((line) => line.startsWith('|'))
      .slice(2);
    assert.deepEqual(
      rows.map((row) =>
        row
          .split('|')
          .slice(1, 4)
          .map((text) => text.trim()),
      ),
      Object.values(TEAM_SHARES).map(({ what, unit, total, team }) => [
        what,
        cell(team, unit),
        cell(total, unit),
      ]),
    );
  });
});
