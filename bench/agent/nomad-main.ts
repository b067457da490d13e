// Run by main.ts in a network namespace of its own: `nomad-main.js NOMAD TASKS`. Prints the milliseconds that the tasks took.
import { setTimeout as pause } from 'node:timers/promises';
import { call, withNomad } from '../support/nomad.js';

const [nomad = '', tasks] = process.argv.slice(2);
const LIMIT_MS = 600_000;
const POLL_MS = 100;

async function runJob(id: string, count: number): Promise<number> {
  const task = {
    Name: 'true',
    Driver: 'raw_exec',
    Config: { command: '/bin/true' },
    Resources: { CPU: 100, MemoryMB: 32 },
    // Collecting the output would start one more process for each task.
    LogConfig: { Disabled: true, MaxFiles: 1, MaxFileSizeMB: 1 },
  };
  const group = { Name: 'g', Count: count, Tasks: [task], EphemeralDisk: { SizeMB: 10 } };
  const startedMs = performance.now();
  await call('jobs', { Job: { ID: id, Type: 'batch', Datacenters: ['dc1'], TaskGroups: [group] } });
  while (performance.now() - startedMs < LIMIT_MS) {
    const { Summary } = await call<{ Summary: { g: { Complete: number; Failed: number } } }>(
      `job/${id}/summary`,
    );
    if (Summary.g.Failed > 0) throw new Error('a task of Nomad failed');
    if (Summary.g.Complete >= count) return performance.now() - startedMs;
    await pause(POLL_MS);
  }
  throw new Error(`Nomad did not run ${count} tasks within ${LIMIT_MS} ms`);
}

await withNomad(nomad, async () => {
  await runJob('warm-up', 4);
  console.log(await runJob('measured', Number(tasks)));
});
