import { nameOf, type RanTest } from './record.js';

interface Entry {
  readonly name: string;
  readonly reason: string;
}

/** Parses the page of allowed skips. Each third-level heading names a test or suite, and its text gives the reason. */
function entriesOf(page: string): Entry[] {
  return page
    .split(/^### /m)
    .slice(1)
    .map((part) => {
      const [heading = '', ...rest] = part.split('\n');
      const reason = rest.join('\n').replace(/^#.*/ms, '').trim();
      return { name: heading.trim().replace(/^(`+) ?(.*?) ?\1$/, '$2'), reason };
    });
}

/**
 * Returns the mismatches between the page of allowed skips and the tests that ran. A `partial` run left some tests out,
 * so an entry may then name a test that did not run.
 */
export function checkSkips(page: string, ran: readonly RanTest[], partial = false): string[] {
  if (ran.length === 0) return ['no test was reported: the run did not go through the reporter'];
  const entries = entriesOf(page);
  const names = [...new Set(ran.map(({ titles }) => nameOf(titles)))];
  const skipped = new Set(ran.filter((test) => test.skipped).map(({ titles }) => nameOf(titles)));
  return [
    ...[...skipped]
      .filter((name) => !entries.some((entry) => holdsFor(entry, name)))
      .map((name) => `skipped without a reason: ${name}`),
    ...entries
      .filter((entry) => !partial && !names.some((name) => holdsFor(entry, name)))
      .map(({ name }) => `listed, but no such test: ${name}`),
    ...entries.filter(({ reason }) => reason === '').map(({ name }) => `listed without a reason: ${name}`),
    ...entries
      .filter(({ name }, i) => entries.findIndex((one) => one.name === name) < i)
      .map(({ name }) => `listed twice: ${name}`),
  ];
}

/** Returns whether an entry covers a test. An entry that names a suite covers all its tests. */
function holdsFor(entry: Entry, test: string): boolean {
  return test === entry.name || test.startsWith(nameOf([entry.name, '']));
}
