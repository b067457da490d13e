import { Scheduler, connectionFromEnv } from 'tepui';

const scheduler = await Scheduler.start({ ...connectionFromEnv(), name: 'steps', user: 'nobody' });
const env = { DIR: process.env.TEPUI_CHAOS_DIR ?? '.' };
for (let step = 1; step <= 30; step++) {
  const command = `echo ${step} >> "$DIR/steps"; sleep 1`;
  const { state } = await scheduler.run({ id: `step-${step}`, command, env, cpus: 0.1, memMb: 32 });
  console.log(step, state);
}
await scheduler.finish();
