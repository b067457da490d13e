import path from 'node:path';
import { Command } from 'commander';
import { LoopbackCluster } from '../../test/support/loopback-cluster.js';
import { tempDirectory } from '../../test/support/temp-directory.js';
import { someOf } from '../support/flags.js';
import { report } from '../support/report.js';
import { copyBuild } from './build-copy.js';
import { LOADS, type Figures, type LoadName } from './loads.js';
import { SETTINGS, type Edit, type Setting } from './settings.js';

const LOAD_NAMES = Object.keys(LOADS);

/** Parses `a,b+c` into groups of settings. Settings that cover for each other show their gain only as a group. */
function groupsOf(text: string): Setting[][] {
  const check = someOf(SETTINGS.map(({ name }) => name));
  return text.split(',').map((group) => {
    const names = check(group.replaceAll('+', ','));
    return SETTINGS.filter(({ name }) => names.includes(name));
  });
}

const options = new Command('npm run bench -- tuning')
  .description("What each of Tepui's V8 flags and other settings of the runtime gains, on this Node")
  .option('--loads <names>', `only these of ${LOAD_NAMES.join(',')}`, someOf(LOAD_NAMES), LOAD_NAMES)
  .option('--without <names>', 'only these settings; those joined with + are taken out together', groupsOf)
  .option('--json', 'one JSON line for each load', false)
  .parse()
  .opts<{ loads: readonly LoadName[]; without?: Setting[][]; json: boolean }>();

/** Returns the figures of each variant of the build. Null if the load has no chosen setting. The two variants without an edit show the noise. */
async function measure(load: LoadName): Promise<Record<string, Figures> | null> {
  const groups = (options.without ?? SETTINGS.map((setting) => [setting])).filter((group) =>
    group.every(({ loads }) => loads.includes(load)),
  );
  if (groups.length === 0) return null;
  const variants: [name: string, edits: Edit[]][] = [
    ['as built', []],
    ...groups.map((group): [string, Edit[]] => [
      `without ${group.map(({ name }) => name).join(', ')}`,
      group.map(({ edit }) => edit),
    ]),
    ['as built, again', []],
  ];
  const directory = tempDirectory();
  const cluster = new LoopbackCluster();
  try {
    const copies = variants.map((_, i) => path.join(directory.path, String(i)));
    for (const [i, [, edits]] of variants.entries()) copyBuild(copies[i]!, edits);
    const figures = await LOADS[load](copies, cluster);
    return Object.fromEntries(variants.map(([name], i) => [name, figures[i]!]));
  } finally {
    await cluster.stop();
    directory.remove();
  }
}

function table(load: string, rows: Record<string, Figures>): string[] {
  const line = (name: string, cells: string[]): string =>
    `${cells.map((cell) => cell.padStart(15)).join('')}  ${name}`;
  const lines = Object.entries(rows).map(([name, figures]) =>
    line(
      name,
      Object.values(figures).map((figure) => figure.toFixed(1)),
    ),
  );
  return [line(load, Object.keys(rows['as built']!)), ...lines, ''];
}

for (const load of options.loads) {
  const rows = await measure(load);
  if (rows !== null) report(table(load, rows), { load, rows }, options.json);
}
