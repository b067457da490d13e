// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { AgentJson, TaskJson } from '../../../lib/interfaces/cli/shapes.js';
import { eventually } from '../../support/eventually.js';
import { LoneMaster } from '../../support/lone-master.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, tepui } from '../../support/tepui-process.js';

describe('an agent with ports and named resources', () => {
  it('gives them to tasks of tepui run, and the listings show who holds what', async () => {
    const directory = tempDirectory();
    const master = await LoneMaster.in(directory.path);
    const started: TepuiProcess[] = [];
    const start = (command: string, ...args: string[]): number =>
      started.push(new TepuiProcess([command, '--masters', master.address, ...args]));
    const list = async (...args: string[]): Promise<string> =>
      (await tepui([...args, '--masters', master.address])).stdout;
    try {
      await master.start();
      const resources = 'cpus:1;mem:1024;disk:0;ports:[8000-8009];gpus:2;cards:{a,b}';
      start('agent', '--id', 'a1', '--data-dir', path.join(directory.path, 'a1'), '--resources', resources);
      const seen = path.join(directory.path, 'seen');
      const wants = [
        '--mem',
        '204.8',
        '--ports',
        '2',
        '--resource',
        'gpus=1',
        '--role',
        'web',
        '--env',
        `SEEN=${seen}`,
      ];
      start('run', '--name', 'web', ...wants, '--', 'sh', '-c', 'echo $PORTS > "$SEEN"; exec sleep 600');
      const exited = (): TepuiProcess | undefined => started.find(({ hasEnded }) => hasEnded);
      await eventually(() => exited() ?? fs.readFileSync(seen, 'utf8').endsWith('\n'), 60_000);
      assert.equal(exited()?.stderr, undefined, exited()?.stdout);
      assert.equal(fs.readFileSync(seen, 'utf8'), '8000,8001\n');

      const [agents, tasks, agentTable, taskTable] = await Promise.all([
        list('agents', '--json'),
        list('tasks', '--json'),
        list('agents'),
        list('tasks'),
      ]);
      const agent = (JSON.parse(agents) as { items: AgentJson[] }).items[0]!;
      assert.deepEqual(agent.total, { cpus: 1, mem: 1024, disk: 0, gpus: 2 });
      assert.deepEqual(agent.totalNonScalar, { cards: '{a,b}', ports: '[8000-8009]' });
      assert.deepEqual(agent.usedNonScalar, { ports: '[8000-8001]' });
      const task = (JSON.parse(tasks) as { items: TaskJson[] }).items[0]!;
      assert.deepEqual(task.resources, { cpus: 0.1, mem: 204.8, disk: 0, gpus: 1 });
      assert.deepEqual(task.nonScalar, { ports: '[8000-8001]' });
      assert.match(agentTable, /PORTS +OTHER[^]* 2 \/ 10 +gpus 1 \/ 2, cards 0 \/ 2 /);
      assert.match(taskTable, /PORTS +OTHER[^]* 8000-8001 +gpus:1 /);
    } finally {
      for (const process of started.toReversed()) await process.end('SIGINT');
      await master.end();
      directory.remove();
    }
  });
});
