// Runs two graphs of 300 tasks with one `Scheduler`: `once` has no retries, and `again` has some. Usage: graph-main.js DIRECTORY
// Each attempt appends its task id to DIRECTORY/starts. Each replica that reaches the end writes a `GraphOutcome` there.
import { renameSync, writeFileSync } from 'node:fs';
import { Scheduler, TepuiError, connectionFromEnv, type TaskResult } from '../../../../lib/client/index.js';

export interface GraphOutcome {
  readonly results: readonly TaskResult[];
  /** What `withResult` has committed, as `ID STATE`. */
  readonly written: readonly string[];
}

const [LAYERS, WIDTH] = [30, 10];
const directory = process.argv[2]!;
const scheduler = await Scheduler.start({ ...connectionFromEnv(), name: 'graph', lostAfterMs: 5_000 });
const { tree, dataPath } = scheduler;

async function run(graph: 'once' | 'again', layer: number, column: number): Promise<TaskResult> {
  const id = `${graph}-${layer}-${column}`;
  // The tasks are slow while there are faults, and the last layer outlasts them.
  const work = layer === LAYERS - 1 ? 'until [ -e "$STOP" ]; do sleep 1; done' : '[ -e "$STOP" ] || sleep 2';
  const status = graph === 'once' && column === 0 ? 3 : 0;
  const command = `echo "$MESOS_TASK_ID" >> "$STARTS"; ${work}; exit ${status}`;
  const env = { STARTS: `${directory}/starts`, STOP: process.env['TEPUI_CHAOS_STOP']! };
  try {
    return await scheduler.run(
      { id, command, env, cpus: 0.5, memMb: 32, retries: graph === 'once' ? 0 : 3 },
      // A sequential znode would show a second commit.
      {
        withResult: ({ state }) => [{ op: 'create', path: `${dataPath}/${id} ${state} `, sequential: true }],
      },
    );
  } catch (error) {
    if (error instanceof TepuiError && error.code === 'TASK_FAILED')
      return error.fields as unknown as TaskResult;
    throw error;
  }
}

/** Each task follows two tasks of the layer before, whatever their results are. */
function runGraph(graph: 'once' | 'again'): Promise<TaskResult>[] {
  const tasks: Promise<TaskResult>[] = [];
  for (let layer = 0; layer < LAYERS; layer++) {
    const before = tasks.slice(-WIDTH);
    for (let column = 0; column < WIDTH; column++) {
      const parents = Promise.all([before[column], before[(column + 1) % WIDTH]]);
      tasks.push(parents.then(() => run(graph, layer, column)));
    }
  }
  return tasks;
}

const results = await Promise.all([...runGraph('once'), ...runGraph('again')]);
const { children } = await tree.children(dataPath);
await scheduler.finish();
const outcome: GraphOutcome = { results, written: children.map((name) => name.replace(/ \d+$/, '')) };
writeFileSync(`${directory}/writing-${process.pid}`, JSON.stringify(outcome));
renameSync(
  `${directory}/writing-${process.pid}`,
  `${directory}/outcome-${process.env['TEPUI_CHAOS_REPLICA']}`,
);
