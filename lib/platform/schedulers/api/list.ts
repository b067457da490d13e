// Lists the schedulers, and the tasks of one scheduler.
import type { FrameworkId } from '../../../base/primitives/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import { schedulersService, type api } from '../../../protocol/wire/index.js';
import { listZnodeSchedulers } from '../compat/list.js';
import { seesContent, seesScheduler } from '../directory.js';
import {
  HEAD_NAMESPACE,
  PHASES,
  headsNamed,
  idsIn,
  readHead,
  readTask,
  type SchedulerHead,
} from '../records.js';
import { replicasOf, summarize } from '../summary.js';
import { taskInfo } from '../task-info.js';

const LISTED = 1_000;
/** The size at which a listing is cut off. A client accepts up to 4 MiB, and users decide how large the items are. */
const REPLY_BYTES = 3 << 20;
const IDS_PER_YIELD = 2_000;

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

export function* listSchedulers(
  state: StateMachine,
  access: Access,
  request: api.ListSchedulersRequest,
): Generator<void, api.ListSchedulersReply> {
  const index = state.revision;
  const found: api.SchedulerSummary[] = [];
  let isTruncated = false;
  const trim = (): void => {
    found.sort((a, b) => compare(a.principal, b.principal) || compare(a.name, b.name));
    isTruncated ||= found.splice(LISTED).length > 0;
  };
  for (const summaries of [
    summariesOf(state, access, request),
    listZnodeSchedulers(state, access, request),
  ]) {
    for (const summary of summaries) {
      if (summary !== null && found.push(summary) === 2 * LISTED) trim();
      yield;
    }
  }
  trim();
  const items: api.SchedulerSummary[] = [];
  let bytes = 0;
  for (const summary of found) {
    if (bytes > REPLY_BYTES) break;
    const item = { ...summary, replicas: replicasOf(state.tree, summary.path) };
    items.push(item);
    bytes += schedulersService.methods.listSchedulers.response.encode({
      index,
      items: [item],
      truncated: false,
    }).length;
    yield;
  }
  return { index, items, truncated: isTruncated || items.length < found.length };
}

function* summariesOf(
  state: StateMachine,
  access: Access,
  { framework_id: frameworkId, name }: api.ListSchedulersRequest,
): Generator<api.SchedulerSummary | null> {
  const known = name || state.frameworks.get(frameworkId as FrameworkId)?.name;
  const keys = known === undefined ? state.store.keysOf(HEAD_NAMESPACE) : [];
  const summaryOf = (head: SchedulerHead | null): api.SchedulerSummary | null =>
    head !== null && (frameworkId === '' || head.framework_id === frameworkId) && seesScheduler(access, head)
      ? summarize(state, head)
      : null;
  for (const head of known === undefined ? [] : headsNamed(state, known)) yield summaryOf(head);
  for (const key of keys) yield summaryOf(readHead(state, key));
}

export function* listTasks(
  state: StateMachine,
  access: Access,
  head: SchedulerHead,
  request: api.ListScheduledTasksRequest,
): Generator<void, api.ListScheduledTasksReply> {
  const phases = PHASES.filter((phase) => request.phases.length === 0 || request.phases.includes(phase));
  const limit = Math.min(request.limit || LISTED, LISTED);
  // The lowest ids so far, one more than the page holds. Each time the list has doubled, its upper half is dropped.
  let ids: string[] = [];
  let highest: string | undefined;
  const trim = (): void => {
    ids = [...new Set(ids)].sort().slice(0, limit + 1);
    highest = ids[limit];
  };
  let visited = 0;
  for (const phase of phases) {
    for (const id of idsIn(state, head.id, phase)) {
      if (id > request.after && (highest === undefined || id < highest) && ids.push(id) > 2 * limit + 2)
        trim();
      if (++visited % IDS_PER_YIELD === 0) yield;
    }
  }
  trim();
  const options = { seesContent: seesContent(access, head) };
  const items: api.ScheduledTaskInfo[] = [];
  let [bytes, last] = [0, ''];
  for (const id of ids.slice(0, limit)) {
    if (bytes > REPLY_BYTES) break;
    const task = readTask(state, head.id, id, phases);
    if (task !== null) bytes += JSON.stringify(items[items.push(taskInfo(task, options)) - 1]).length;
    last = id;
    yield;
  }
  return { index: state.revision, items, next: last === (ids.at(-1) ?? '') ? '' : last };
}
