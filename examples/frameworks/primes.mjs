import { Scheduler, connectionFromEnv } from 'tepui';

const scheduler = await Scheduler.start({ ...connectionFromEnv(), name: 'primes' });
const code = await scheduler.upload(`${import.meta.dirname}/primes.awk`);
const task = { outputs: ['primes'], cpus: 0.1, memMb: 32 };
let result;
for (let limit = 40_000; limit <= 1_000_000; limit += 40_000) {
  const command = `sleep 1; awk -v limit=${limit} -f code`;
  result = await scheduler.run({ ...task, command, inputs: { code, ...result?.outputs } });
}
console.log(result.value.text());
await scheduler.finish();
