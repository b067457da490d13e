// A workload for the chaos harness. `steady` runs one task after another until the faults are over, `waiting`
// waits for one task that ends with the faults, and `stuck` fills the queue and hangs.
import { existsSync } from 'node:fs';
import { Scheduler, connectionFromEnv } from '../../../../lib/client/index.js';

const task = (number: number) => ({
  id: `task-${number}`,
  command: 'sleep 0.3',
  cpus: 0.1,
  memMb: 32,
  retries: 1,
});
const options = {
  ...connectionFromEnv(),
  name: 'queue',
  maxRunning: 1,
  sessionTimeoutMs: 4000,
  lostAfterMs: 2000,
};
const scheduler = await Scheduler.start(options);
if (process.argv[2] === 'stuck')
  await Promise.all(Array.from({ length: 500 }, (_, i) => scheduler.submit(task(i))));
else if (process.argv[2] === 'waiting') {
  const command = `until [ -e ${process.env['TEPUI_CHAOS_STOP']!} ]; do sleep 0.2; done`;
  await scheduler.run({ ...task(0), command });
  await scheduler.finish();
} else {
  for (let i = 0; !existsSync(process.env['TEPUI_CHAOS_STOP']!); i++) await scheduler.run(task(i));
  await scheduler.finish();
}
