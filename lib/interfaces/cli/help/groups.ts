import type { Command } from 'commander';

/** The sections of `tepui --help`, in order. */
export const GROUPS = {
  daily: { title: 'Run services and jobs', example: 'tepui apply -f shop/' },
  programs: { title: 'Queue tasks and take locks', example: 'tepui schedulers tasks render --failed' },
  inspect: { title: 'Find out what is going on', example: 'tepui explain web' },
  data: { title: 'Store and back up data', example: 'tepui backups run shop' },
  packages: { title: 'Install data services', example: 'tepui install kafka' },
  setup: { title: 'Set up a cluster', example: 'tepui init --host' },
  hosts: { title: 'Operate masters and agents', example: 'tepui agents drain a1 --deadline 1h' },
  resources: { title: 'Share resources', example: "tepui quota set batch --limit 'cpus:8;mem:16G'" },
  access: { title: 'Control access', example: 'tepui tokens create alice --policy admin --ttl 30d' },
  compatibility: { title: 'Work with Mesos and ZooKeeper', example: 'tepui zk ls /' },
  recovery: { title: 'Recover masters, and test with faults', example: 'tepui chaos run smoke --report out' },
} as const;

/** In a command's help, the heading of the flags that say how to reach the cluster. */
export const CONNECTION_HEADING = 'Connection options:';

export type HelpGroup = keyof typeof GROUPS;

export const GROUP_ORDER: readonly string[] = [...Object.keys(GROUPS), 'hidden'];

type Listed = readonly [name: string, group: string, summary: string, ...rest: unknown[]];

export function groupedHelp(program: Command, rows: readonly Listed[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  const line = (term: string, text: string): string => `  ${term.padEnd(width)}  ${text}`;
  const sections = Object.entries(GROUPS).flatMap(([group, { title, example }]) => {
    const lines = rows.filter((row) => row[1] === group).map(([name, , summary]) => line(name, summary));
    return lines.length === 0 ? [] : [[`${title}:`, ...lines, `  $ ${example}`].join('\n')];
  });
  const help = program.createHelp();
  const options = help.visibleOptions(program).map(({ flags, description }) => line(flags, description));
  return [
    'Usage: tepui [options] [command]',
    help.boxWrap(program.description(), 80),
    ...sections,
    ['Options:', ...options].join('\n'),
    '`tepui COMMAND --help` shows the verbs, flags and examples of a command.\n',
  ].join('\n\n');
}
