import { paint, paintState } from './colours.js';
import { widthOf } from './width.js';

export interface Column {
  readonly title: string;
  /** Numbers stand to the right. */
  readonly right?: boolean;
  /** Left out when all of its cells are empty; otherwise an empty cell shows a dash. */
  readonly optional?: boolean;
  /** Holds states, which a terminal shows in colour (default: by the title). */
  readonly state?: boolean;
}

/** Names of frameworks and hosts are anybody's: one with a line break or an escape sequence could pass for other rows. */
export function printable(cell: string): string {
  return cell.replaceAll(/\p{Cc}/gu, '\u{fffd}');
}

/** Aligned columns under their titles, two spaces apart; no trailing spaces. */
export function table(columns: readonly Column[], rows: readonly (readonly string[])[]): string {
  const shown = [...columns.entries()].filter(
    ([i, { optional }]) => optional !== true || rows.some((row) => row[i] !== ''),
  );
  const cells = (row: readonly string[]): string[] =>
    shown.map(([i, { optional }]) => (optional === true && row[i] === '' ? '-' : (row[i] ?? '')));
  return aligned(
    shown.map(([, column]) => column),
    rows.map(cells),
  );
}

/** On a terminal, the cells of these columns are coloured by what they say. */
const STATE_TITLES: ReadonlySet<string> = new Set(['STATE', 'STATUS', 'MODE', 'HEALTH', 'RESULT']);

function aligned(columns: readonly Column[], rows: readonly (readonly string[])[]): string {
  const lines = [columns.map(({ title }) => title), ...rows].map((row) => row.map(printable));
  const widths = columns.map((_, i) => lines.reduce((most, row) => Math.max(most, widthOf(row[i]!)), 0));
  const line = (cells: readonly string[], number: number): string =>
    columns
      .map(({ title, right, state = STATE_TITLES.has(title) }, i) => {
        const cell = cells[i]!;
        const padding = ' '.repeat(widths[i]! - widthOf(cell));
        const painted = number === 0 ? paint('bold', cell) : state ? paintState(cell) : cell;
        return right === true ? padding + painted : painted + padding;
      })
      .join('  ')
      .trimEnd();
  return `${lines.map(line).join('\n')}\n`;
}

let numberFormat: Intl.NumberFormat | undefined;

/** 1234567 as 1,234,567. */
export function count(value: number): string {
  // With options, `toLocaleString` would set up a format for each call, which takes far longer than using one.
  numberFormat ??= new Intl.NumberFormat('en-US', { maximumFractionDigits: 2 });
  return numberFormat.format(value);
}

/** "1.5 / 4": used of total. */
export function share(used: number, total: number): string {
  return `${count(used)} / ${count(total)}`;
}
