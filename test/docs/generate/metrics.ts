import { HttpWorld } from '../../api/http/http-world.js';
import { DoorWorld } from '../../api/zookeeper/door-world.js';
import { code, prose, table } from './markdown.js';

/** Scrapes the leader of three in-memory masters, since a leader has every metric. */
async function scrape(): Promise<string> {
  const world = await DoorWorld.atLeader(3);
  const http = await HttpWorld.open(world);
  try {
    return (await http.get('/metrics')).text;
  } finally {
    await http.close();
    await world.close();
  }
}

export async function metricReference(): Promise<string> {
  const metrics = Array.from(
    (await scrape()).matchAll(/^# HELP (\w+) (.*)\n# TYPE \1 (\w+)$/gm),
    ([, name = '', help = '', type = '']) => ({
      name,
      help,
      type,
      own: /^(tepui|process|nodejs)_/.test(name),
    }),
  );
  const rows = metrics
    .filter(({ own }) => own)
    .map(({ name, type, help }) => [code(name), type, prose(help)]);
  const zookeeper = metrics.filter(({ own }) => !own).map(({ name }) => code(name));
  return `${table(['Name', 'Type', 'Meaning'], rows)}\n\nWith ZooKeeper's names: ${zookeeper.sort().join(', ')}.`;
}
