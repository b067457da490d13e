import type { RateFigures } from '../parts.js';
import type { LoadFigures } from './measure.js';

const HEADER = ['row', 'client', 'a second', '÷ etcd', "servers' µs", "client's µs"];
const TEXT_COLUMNS = 2;

function ratio(one: RateFigures, other: RateFigures | undefined): string {
  return other === undefined || other === one ? '' : (one.perSecond / other.perSecond).toFixed(2);
}

/** Returns one line for each row and client, with the CPU time for one operation. Empty columns are left out. */
export function loadTable(figures: LoadFigures): string[] {
  const rows = Object.entries(figures).flatMap(([row, sides]) =>
    Object.entries(sides).map(([side, one]) => [
      row,
      side,
      one.perSecond.toFixed(0),
      ratio(one, sides.etcd),
      (one.serversMs * 1000).toFixed(1),
      (one.clientsMs * 1000).toFixed(1),
    ]),
  );
  const table = [HEADER, ...rows];
  const columns = [...HEADER.keys()]
    .filter((column) => rows.some((cells) => cells[column] !== ''))
    .map((column) => ({ column, width: Math.max(...table.map((cells) => cells[column]!.length)) }));
  return table.map((cells) =>
    columns
      .map(({ column, width }) => cells[column]![column < TEXT_COLUMNS ? 'padEnd' : 'padStart'](width))
      .join('  '),
  );
}
