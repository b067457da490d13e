import { existsSync } from 'node:fs';
import path from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { TEPUI } from '../../chaos/hosts/site.js';

export interface Settings {
  readonly hosts: number;
  readonly containers: number;
  readonly only?: 'tepui' | 'swarm';
  readonly history?: true;
  readonly masters?: number;
  readonly after: number;
  readonly seconds: number;
  readonly programs: readonly string[];
  readonly json: boolean;
}

const WITH_CONTAINERS = ['hosts', 'containers', 'only', 'history'];

function count(text: string): number {
  if (!/^[1-9]\d{0,2}$/.test(text)) throw new InvalidArgumentError('a number from 1 to 999 is needed');
  return Number(text);
}

export function parseSettings(): Settings {
  const command = new Command('npm run bench -- idle')
    .description(
      'Measures the CPU time and memory of hosts with idle containers, in Tepui and in Docker Swarm. ' +
        'That needs root on Debian; otherwise the default is --masters 1.',
    )
    .option('--hosts <n>', 'number of hosts, at most 7', count, 3)
    .option('--containers <n>', 'number of containers on all hosts together', count, 30)
    .addOption(new Option('--only <system>', 'measure one system').choices(['tepui', 'swarm']))
    .addOption(
      new Option('--masters <n>', 'instead, measure this many masters and two agents without tasks')
        .argParser(count)
        .conflicts(WITH_CONTAINERS),
    )
    .option('--history', 'also measure a cluster with the package history, at the same time; needs Go')
    .option('--after <seconds>', 'how long to wait first, while the systems settle', count, 60)
    .option('--seconds <n>', 'how long to measure', count, 60)
    .option('--compare <program>', "also measure another release's bin/tepui, at the same time")
    .option('--json', 'one JSON line', false)
    .parse();
  const { compare, ...flags } = command.opts<Omit<Settings, 'programs'> & { compare?: string }>();
  const programs = compare === undefined ? [TEPUI] : [TEPUI, path.resolve(compare)];
  if (flags.hosts > 7) command.error('error: each host has a master, so --hosts can be at most 7');
  if (process.getuid?.() === 0 && existsSync('/etc/debian_version')) return { ...flags, programs };
  const given = WITH_CONTAINERS.find((name) => command.getOptionValueSource(name) === 'cli');
  if (given !== undefined) command.error(`error: --${given} needs root on Debian`);
  return { masters: 1, ...flags, programs };
}
