// A small framework for `tepui chaos`, which runs each item once until the faults are over. Its replicas elect a leader
// through a znode, and keep a log in the shared directory. The argument plants one classic bug; see `PlantedBug`.
import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { Framework, TepuiError, hasEnded, taskInfo, type Offer } from '../../../../lib/client/index.js';
import { OPEN_ACL, ZooKeeper, socketWires } from '../../../../lib/client/zookeeper/index.js';
import { SYSTEM } from '../../../../lib/base/tools/system/index.js';

export type PlantedBug =
  | 'none'
  | 'relaunches-after-unknown-outcome'
  | 'stalls-after-reconnection'
  | 'forgets-unreachable-task'
  | 'acknowledges-before-recording'
  | 'never-reconciles'
  | 'acts-without-lock';

const bug = process.argv[2] as PlantedBug;
const variable = (name: string): string => process.env[name]!;
const DIR = variable('TEPUI_CHAOS_DIR');
const MAX_RUNNING = 3;
const SIZE = { cpus: 0.1, memMb: 32 };

/** A launch ends as `done`, as `refused` if it certainly did not run, or as `lost` if it may have run. */
type LogWord = 'launch' | 'done' | 'refused' | 'lost';

/** The item of each launch that has not ended, by task id. */
const open = new Map<string, number>();
const done = new Set<number>();
/** The tasks whose ACCEPT has no answer yet. Reconciliation would report them as unknown. */
const inFlight = new Set<string>();
let itemCount = Infinity;
let isStalled = false;
let hasReadLog = false;

function apply(word: LogWord, item: number, task: string): void {
  if (word === 'launch') open.set(task, item);
  else open.delete(task);
  if (word === 'done') done.add(item);
}

function record(word: LogWord, item: number, task: string): void {
  const write = () => appendFileSync(`${DIR}/log`, `${word} ${item} ${task}\n`);
  // With this bug, the update is acknowledged long before the result is in the log.
  if (word === 'done' && bug === 'acknowledges-before-recording') setTimeout(write, 2000);
  else write();
  apply(word, item, task);
  if (word === 'refused' || word === 'lost') console.log(`item ${item} will run again: ${task} was ${word}`);
}

/**
 * The former leader can launch until this replica has subscribed, even if it has lost the lock. So only a log that is read
 * after the subscription has all of its launches.
 */
function readLogOnce(): void {
  if (hasReadLog) return;
  hasReadLog = true;
  const log = existsSync(`${DIR}/log`) ? readFileSync(`${DIR}/log`, 'utf8') : '';
  for (const [, word, item, task] of log.matchAll(/^(\w+) (\d+) (\S+)$/gm))
    apply(word as LogWord, Number(item), task!);
}

function nextItem(): number {
  const running = new Set(open.values());
  let item = 0;
  while (done.has(item) || running.has(item)) item++;
  return item;
}

async function becomeLeader(): Promise<void> {
  const zookeeper = new ZooKeeper(
    {
      servers: variable('TEPUI_ZK_SERVERS').split(','),
      sessionTimeoutMs: 4000,
      timeoutMs: 4000,
      credentials: [],
    },
    { connect: socketWires(null), world: SYSTEM },
    { event() {}, interrupted() {}, resumed() {}, ended: () => stepDown('the lock is lost') },
  );
  const id = randomUUID();
  const node = { path: '/leader', data: Buffer.from(id), acl: OPEN_ACL };
  for (; ; await pause(300)) {
    // Read the owner, because the outcome of a create may be unknown.
    const owner = await zookeeper.get('/leader').then(
      ({ data }) => Buffer.from(data!).toString(),
      () => null,
    );
    if (owner === id) return console.log('this replica leads');
    if (owner === null)
      await zookeeper.create({ ...node, kind: { kind: 'ephemeral', sequential: false } }).catch(() => {});
  }
}

/** The exit code 75 makes the shell loop around this program start it again. */
function stepDown(reason: string): void {
  console.log(reason);
  if (bug !== 'acts-without-lock') process.exit(75);
}

async function launch(framework: Framework, offer: Offer): Promise<unknown> {
  const item = nextItem();
  if (isStalled || item >= itemCount || open.size >= MAX_RUNNING)
    return framework.decline([offer.id.value], { refuse_seconds: 0.3 }).catch(() => {});
  const id = `item-${item}-${randomUUID().slice(0, 8)}`;
  const task = taskInfo(offer, { id, command: `echo ${item} >> '${DIR}/ran'; sleep 2`, ...SIZE });
  record('launch', item, id);
  inFlight.add(id);
  try {
    return await framework.accept([offer.id.value], [task], { refuse_seconds: 0.3 });
  } catch (error) {
    const isRefused = error instanceof TepuiError && error.certainty === 'not-done';
    if (isRefused || bug === 'relaunches-after-unknown-outcome') record('refused', item, id);
    return undefined;
  } finally {
    inFlight.delete(id);
  }
}

function update(task: string, state: string): void {
  const item = open.get(task);
  if (item === undefined) return;
  if (state === 'TASK_FINISHED') record('done', item, task);
  else if (state === 'TASK_UNKNOWN') record('refused', item, task);
  else if (state === 'TASK_UNREACHABLE' && bug === 'forgets-unreachable-task') return;
  else if (state === 'TASK_UNREACHABLE' || hasEnded(state as never)) record('lost', item, task);
}

async function schedule(): Promise<void> {
  const framework: Framework = new Framework({
    addresses: variable('TEPUI_MASTERS').split(','),
    name: 'items',
    id: 'items',
    failoverTimeoutMs: 600_000,
    handlers: {
      subscribed: () => {
        readLogOnce();
        isStalled = bug === 'stalls-after-reconnection' && done.size > 0;
      },
      offers: async (offers) => void (await Promise.all(offers.map((offer) => launch(framework, offer)))),
      update: ({ task_id: task, state }) => update(task.value, state),
    },
  });
  const reconciler = setInterval(() => {
    if (!hasReadLog) return;
    // One more item after the faults shows that the framework still works.
    if (existsSync(variable('TEPUI_CHAOS_STOP'))) itemCount = Math.min(itemCount, nextItem() + 1);
    if (open.size === 0 && nextItem() >= itemCount) finish();
    const tasks = [...open.keys()].filter((task) => !inFlight.has(task));
    // With those bugs, the program trusts that each launch arrives, and that each update arrives until it is acknowledged.
    if (tasks.length > 0 && bug !== 'acknowledges-before-recording' && bug !== 'never-reconciles')
      framework.reconcile(tasks).catch(() => {});
  }, 1000);
  await framework.start().catch(() => {});
  await framework.whenEnded();
  clearInterval(reconciler);
}

function finish(): void {
  console.log(`all ${done.size} items are done`);
  // The delay lets the results reach the log, even with the bug that writes them late.
  setTimeout(() => process.exit(0), bug === 'acknowledges-before-recording' ? 2000 : 0);
}

await becomeLeader();
for (; ; await pause(1000)) {
  await schedule();
  stepDown('another replica has subscribed');
}
