import { Command } from 'commander';
import { sizeHeapFor } from '../../lib/programs/node/engine.js';
import { report } from '../support/report.js';
import { sessionEnds } from './session-ends.js';
import { writeCosts } from './settings.js';

function line(name: string, ...cells: readonly string[]): string {
  return name.padEnd(26) + cells.map((cell) => cell.padStart(9)).join('');
}

const { json } = new Command('npm run bench -- apply')
  .description('What writes of ZooKeeper clients cost each master: apply alone, without log or network')
  .option('--json', 'one JSON line', false)
  .parse()
  .opts<{ json: boolean }>();

sizeHeapFor(0);
const writes = writeCosts();
const ends = sessionEnds();
const human = [
  line('µs for one', 'create', 'set', 'delete'),
  ...writes.map(({ name, us }) => line(name, ...us.map((one) => one.toFixed(2)))),
  '',
  line('end of a full session', 'nodes', 'ms'),
  ...ends.map(({ name, nodes, ms }) => line(name, String(nodes), ms.toFixed(0))),
];
report(human, { writes, session_ends: ends }, json);
