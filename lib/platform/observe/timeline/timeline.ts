import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { HistoryStore } from '../../../workloads/history/index.js';
import type { MasterContext } from '../../../cluster/master/index.js';
import { TASK_STATE, isTerminal, type StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { ORCHESTRATOR, agentName, frameworkName } from '../names.js';
import type { PeerQueries } from '../peers.js';
import type { PeerQuestion } from '../questions.js';
import { eventKey, type TimelineEntry } from './event.js';
import { inOrder } from './history.js';
import { withoutRepeatedReports } from './master-events.js';
import { matchesQuery, passesFilters, type TimelineQuery } from './query.js';
import type { Recorder } from './recorder.js';
import { NO_STORE_ANSWERED, awaitsDoubtful } from '../search/logsql.js';
import { SUBJECT_KINDS, lookUp, storedEventsOfTasksNamed, type SubjectKind } from './subjects.js';
import { stateWord } from './task-events.js';
import { visibleTo, withVisibleRoles } from './visibility.js';

export interface RecalledEvents {
  readonly events: readonly TimelineEntry[];
  readonly completeSinceMs: number;
}

const [DEFAULT_LIMIT, MAX_LIMIT] = [100, 1000];
const UNKNOWN = {
  task: 'UNKNOWN_TASK',
  service: 'UNKNOWN_SERVICE',
  job: 'UNKNOWN_SERVICE',
  agent: 'UNKNOWN_AGENT',
  framework: 'UNKNOWN_FRAMEWORK',
} as const;
const PEER_MS = 500;
const CATCH_UP_MS = 1000;
/** Other masters are asked for events up to this long after this master's start, since events carry the leader's time. */
const OVERLAP_MS = 10_000;
const ENDS: ReadonlySet<string> = new Set(Object.values(TASK_STATE).filter(isTerminal).map(stateWord));

/** Answers timeline requests from this master's history, masters that have run for longer, the log stores and the state. */
export class Timeline {
  private readonly context: MasterContext;
  private readonly recorder: Recorder;
  private readonly peers: PeerQueries<PeerQuestion>;

  constructor(context: MasterContext, recorder: Recorder, peers: PeerQueries<PeerQuestion>) {
    this.context = context;
    this.recorder = recorder;
    this.peers = peers;
  }

  async answer(
    request: api.TimelineRequest,
    access: Access,
    history?: { readonly stores: readonly HistoryStore[]; readonly signal: AbortSignal },
  ): Promise<api.TimelineReply> {
    const kinds = kindsOf(request);
    const limit = request.limit === 0 ? DEFAULT_LIMIT : request.limit;
    if (limit > MAX_LIMIT)
      throw new TepuiError('INVALID_ARGUMENT', `limit must be at most ${MAX_LIMIT} events, not ${limit}`);
    await this.catchUp();
    const { stateMachine } = this.context.replica;
    const visible = visibleTo(access, stateMachine);
    const filters = {
      sinceMs: request.since_ms,
      untilMs: request.until_ms || undefined,
      troubles: request.troubles,
    };
    const stores = new Set(history?.stores);
    const gaps: api.LogGap[] = [];
    let hasStoreAnswered = false;
    const find = async (
      subjects: TimelineQuery,
      stored: readonly TimelineEntry[],
    ): Promise<RecalledEvents> => {
      const query = { ...subjects, ...filters };
      const wanted = (event: TimelineEntry): boolean => passesFilters(query, event) && visible(event);
      let { events, completeSinceMs } = await this.gather(query, limit + 1, wanted);
      const neededMs =
        events.at(-limit - 1)?.timeMs ?? ('fromMs' in query ? query.fromMs : (query.sinceMs ?? 0));
      // Ask the stores too. Other masters supply only events from before this master started, not those that its buffers
      // have dropped.
      if (history !== undefined && neededMs <= this.recorder.history.completeSinceMs) {
        const { storedEvents } = await import('../search/events.js');
        const kept = await storedEvents(stores, {
          query,
          limit: limit + 1,
          visible,
          access,
          signal: history.signal,
          awaitsDoubtful: awaitsDoubtful(history.stores, request.timeout_ms),
          gaps,
        });
        hasStoreAnswered ||= stores.size > 0;
        if (!hasStoreAnswered) gaps.push(NO_STORE_ANSWERED);
        events = merged(events, kept.events);
        completeSinceMs = Math.min(completeSinceMs, kept.completeSinceMs);
      }
      const older = stored.filter((event) => event.timeMs < completeSinceMs && wanted(event));
      return { events: merged(events, older), completeSinceMs };
    };
    const reply = (kind: string, found: RecalledEvents): api.TimelineReply => ({
      ...replyOf(stateMachine, access, kind, found, limit),
      gaps: [...new Map(gaps.map((gap) => [gap.message, gap])).values()],
    });
    const withContext = async (
      kind: SubjectKind | 'group',
      found: RecalledEvents,
    ): Promise<api.TimelineReply> => {
      const around =
        found.events.length === 0
          ? []
          : (await find(contextOf(kind, found.events.slice(-limit), request.since_ms), [])).events;
      return reply(kind, { ...found, events: merged(found.events, around) });
    };
    const { name, notable } = request;
    if (name === '') return reply('', await find({ of: 'cluster', notable }, []));
    if (name.endsWith('/') && request.kind === '')
      return withContext('group', await find({ of: 'group', name, notable }, []));
    for (const kind of kinds) {
      const { query, stored } = lookUp(stateMachine, kind, request, this.recorder.agentTimeoutMs);
      let found = await find(query, stored);
      if (kind === 'task' && !found.events.some(({ event }) => event === 'launched'))
        found = await find(query, await storedEventsOfTasksNamed(stateMachine, request));
      // Require an event of this kind itself, since a job's tasks would also match a query for a service of that name.
      if (!found.events.some((event) => event.kind === kind) && !stored.some(visible)) continue;
      return withContext(kind, found);
    }
    // The name may be known only to a store that is down, so report the gap instead of an unknown name.
    if (gaps.length > 0 && (filters.sinceMs ?? filters.untilMs) !== undefined)
      return reply('', { events: [], completeSinceMs: this.recorder.history.completeSinceMs });
    const what = kinds.length === 1 ? kinds[0] : 'task, service, job, agent or framework';
    throw new TepuiError(
      UNKNOWN[kinds.length === 1 ? kinds[0]! : 'task'],
      `no ${what} is called ${JSON.stringify(request.name.slice(0, 200))}${(filters.sinceMs ?? filters.untilMs) === undefined ? '' : ' in that time'}`,
    );
  }

  /** Answers another master's question for the events before `beforeMs`. */
  recall({ query, beforeMs, limit }: Extract<PeerQuestion, { kind: 'history' }>): RecalledEvents {
    const { history } = this.recorder;
    const events = history.newest((event) => event.timeMs < beforeMs && matchesQuery(query, event), limit);
    return { events, completeSinceMs: history.completeSinceMs };
  }

  /** Returns the newest matching events. The other masters supply those from before this master started. */
  async gather(
    query: TimelineQuery,
    limit: number,
    visible: (event: TimelineEntry) => boolean,
    masters = this.peers.connected(),
  ): Promise<RecalledEvents> {
    const { history } = this.recorder;
    const own = history.newest((event) => matchesQuery(query, event) && visible(event), limit);
    const beforeMs = history.beganMs + OVERLAP_MS;
    const fromMs = own.length === limit ? own[0]!.timeMs : 'fromMs' in query ? query.fromMs : 0;
    const asked = fromMs >= beforeMs ? [] : masters.filter((id) => id !== this.context.replica.memberId);
    const answers = await Promise.all(
      asked.map((member) =>
        this.peers
          .ask<RecalledEvents>(member, { kind: 'history', query, beforeMs, limit }, PEER_MS)
          .catch(() => null),
      ),
    );
    const others = answers.filter((answer) => answer !== null);
    return {
      events: merged(
        own,
        others.flatMap(({ events }) => events.filter(visible)),
      ),
      completeSinceMs: Math.min(
        history.completeSinceMs,
        ...others.map(({ completeSinceMs }) => completeSinceMs),
      ),
    };
  }

  /**
   * Waits briefly until this master has applied all committed entries, since the caller may have seen a change at another
   * master. Without a leader, it returns at once.
   */
  private catchUp(): Promise<void> {
    const { replica, timers } = this.context;
    return new Promise((resolve) => {
      if (replica.leadership().kind === 'none') return resolve();
      const timer = timers.after(CATCH_UP_MS, resolve);
      replica.read(() => {
        timer.cancel();
        resolve();
      });
    });
  }
}

function kindsOf({ kind }: api.TimelineRequest): readonly SubjectKind[] {
  const kinds = SUBJECT_KINDS.filter((one) => kind === '' || kind === one);
  if (kinds.length > 0) return kinds;
  throw new TepuiError('INVALID_ARGUMENT', `kind must be one of ${SUBJECT_KINDS.join(', ')}, or empty`);
}

/** Merges two lists of events in order. Of two reports of one event, the earlier is kept. */
function merged(some: readonly TimelineEntry[], others: readonly TimelineEntry[]): TimelineEntry[] {
  const byKey = new Map<string, TimelineEntry>();
  for (const event of inOrder([...some, ...others]))
    if (!byKey.has(eventKey(event))) byKey.set(eventKey(event), event);
  return withoutRepeatedReports([...byKey.values()]);
}

/**
 * Returns the query for events that may explain a subject's events: elections, and those of its tasks' agents and
 * frameworks.
 */
function contextOf(
  kind: SubjectKind | 'group',
  events: readonly TimelineEntry[],
  sinceMs: number | undefined,
): TimelineQuery {
  const last = events.at(-1)!;
  const isOver =
    kind === 'task' ? ENDS.has(last.event) : last.event === 'removed' || last.event === 'deleted';
  const related =
    kind === 'agent' || kind === 'framework'
      ? []
      : events.flatMap(({ agentId = '', frameworkId = '' }) => [agentId, frameworkId]);
  const ids = [...new Set(related)].filter((id) => id !== ORCHESTRATOR);
  return {
    of: 'context',
    ids,
    fromMs: sinceMs ?? events[0]!.timeMs,
    toMs: isOver && kind !== 'group' ? last.timeMs : Number.MAX_SAFE_INTEGER,
  };
}

function replyOf(
  stateMachine: StateMachine,
  access: Access,
  kind: string,
  { events, completeSinceMs }: RecalledEvents,
  limit: number,
): Omit<api.TimelineReply, 'gaps'> {
  return {
    kind,
    events: events.slice(-limit).map((one) => {
      const { timeMs, revision, kind, id, name, event, severity, frameworkId = '', agentId = '' } = one;
      const by =
        frameworkId === ORCHESTRATOR ? '' : ` by framework ${frameworkName(stateMachine, frameworkId)}`;
      const detail =
        event === 'launched'
          ? `on agent ${agentName(stateMachine, agentId)}${by}, in role ${one.role}`
          : withVisibleRoles(access, stateMachine, one).detail;
      return {
        time_ms: timeMs,
        revision,
        kind,
        id,
        name,
        event,
        detail,
        severity,
        framework_id: frameworkId,
        agent_id: agentId,
        ...(one.owner && { owner: one.owner }),
      };
    }),
    truncated: events.length > limit,
    complete_since_ms: completeSinceMs,
  };
}
