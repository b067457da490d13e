const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
  ['ms', 1],
] as const;

/** "250 ms", "4.2 s", "36 h". */
export function duration(ms: number): string {
  const [unit, size] = UNITS.find(([name, one]) => ms >= (name === 's' ? one : 2 * one)) ?? UNITS[4];
  return `${rounded(ms / size)} ${unit}`;
}

export function size(bytes: number): string {
  return bytes >= 2 ** 30 ? `${rounded(bytes / 2 ** 30)} GB` : `${rounded(bytes / 2 ** 20)} MB`;
}

function rounded(value: number): number {
  return value < 10 ? Math.round(value * 10) / 10 : Math.round(value);
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

const LISTED = 8;

export function listed(names: readonly string[]): string {
  const more = names.length > LISTED ? ` and ${names.length - LISTED} more` : '';
  return names.slice(0, LISTED).join(', ') + more;
}

/** One word for a POSIX shell. Names are anybody's, and people paste the doctor's commands. */
export function shellWord(text: string): string {
  return /^[\w./:=@+,-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** The last argument of a `tepui` command. */
export function argument(text: string): string {
  return `${text.startsWith('-') ? '-- ' : ''}${shellWord(text)}`;
}
