// The manual's table of differences from Docker.
import fs from 'node:fs';
import type { Facts } from './probe.js';

export interface Difference {
  readonly caseName: string;
  readonly fact: string;
  readonly docker: string | undefined;
  readonly tepui: string | undefined;
}

/** One name of a fact in a row, with one of the row's cases. */
export interface Listed {
  /** `*` stands for any text. */
  readonly pattern: string;
  /** Undefined: any case. */
  readonly caseName: string | undefined;
}

/** Reads the table under the heading "Differences from Docker…" of `page`, a file in docs/reference. */
export function readListed(page = 'containers.md'): Listed[] {
  const quoted = (cell = ''): string[] => [...cell.matchAll(/`(.+?)`/g)].map(([, text]) => text!);
  const rows = fs
    .readFileSync(new URL(`../../../../docs/reference/${page}`, import.meta.url), 'utf8')
    .split(/^## /m)
    .find((section) => section.startsWith('Differences from Docker'))!
    .match(/^\|.*/gm)!
    .slice(2);
  return rows.flatMap((row) => {
    const [facts, cases] = row.split('|').at(-2)!.split(' in ');
    if (quoted(facts).length === 0) throw new Error(`this row names no fact: ${row}`);
    const names = cases === undefined ? [undefined] : quoted(cases);
    return quoted(facts).flatMap((pattern) => names.map((caseName) => ({ pattern, caseName })));
  });
}

export function compareFacts(caseName: string, docker: Facts, tepui: Facts): Difference[] {
  return Object.keys({ ...docker, ...tepui })
    .filter((fact) => docker[fact] !== tepui[fact])
    .map((fact) => ({ caseName, fact, docker: docker[fact], tepui: tepui[fact] }));
}

export function covers({ pattern, caseName }: Listed, difference: Difference): boolean {
  const expression = new RegExp(`^${pattern.replaceAll('.', '\\.').replaceAll('*', '.*')}$`);
  return (caseName === undefined || caseName === difference.caseName) && expression.test(difference.fact);
}
