import { Scheduler, connectionFromEnv } from 'tepui';

const [output = 'model.json', pause = '0'] = process.argv.slice(2);
const scheduler = await Scheduler.start({ ...connectionFromEnv(), name: 'search', maxRunning: 4 });
const upload = (name) => scheduler.upload(`${import.meta.dirname}/${name}`);
const task = { cpus: 0.5, memMb: 64, retries: 3 };

const data = await scheduler.run({
  ...task,
  command: 'python3 prepare.py',
  inputs: { 'prepare.py': await upload('prepare.py') },
  outputs: ['data.json'],
});

const inputs = { 'train.py': await upload('train.py'), 'data.json': data.outputs['data.json'] };
async function train(degree, rate) {
  const command = `sleep ${pause}; python3 train.py ${degree} ${rate}`;
  const { value, outputs } = await scheduler.run({ ...task, command, inputs, outputs: ['model.json'] });
  return { degree, rate, error: value.json().error, model: outputs['model.json'] };
}
const trials = [1, 2, 3, 5, 7, 9].flatMap((degree) => [0.01, 0.03, 0.1].map((rate) => train(degree, rate)));

const [best] = (await Promise.all(trials)).sort((a, b) => a.error - b.error);
await scheduler.download(best.model, output);
console.log(`best: degree ${best.degree}, rate ${best.rate}, error ${best.error.toFixed(4)}`);
await scheduler.finish();
