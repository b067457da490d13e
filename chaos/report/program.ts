import { countReconnections } from '../checkers/reconnections.js';
import { evidenceOf } from '../history/evidence.js';
import type { HistoryEvent } from '../history/history.js';
import { faultsOf } from '../history/windows.js';
import type { ProgramCall, ProgramState, ReplicaEvent } from '../workloads/program/evidence.js';
import { shortenedText } from '../workloads/program/journal.js';
import { roundedMs } from './parts.js';

/** What the user's program did during a run. */
export interface ProgramReport {
  readonly replicas: readonly string[];
  /** The state in which the program was checked. Null if it crashed, or if the cluster did not recover. */
  readonly state: ProgramState | null;
  /** The tasks that the masters launched for the program. */
  readonly launchedTasks: number;
  /** How often a running replica reconnected after a fault. */
  readonly reconnections: number;
  /** How often a deposed replica of a `Scheduler` exited with an error, which is no violation. */
  readonly deposedExits: number;
  /** This field and the next count only what the timeline has. `omitted` is the number of events that it lacks. */
  readonly writes: number;
  readonly unknownCalls: number;
  readonly omitted: number;
  /** The commands that several tasks ran. That is a bug only if the program meant to run each command once. */
  readonly repeatedCommands: readonly { readonly command: string; readonly tasks: readonly string[] }[];
  readonly timeline: readonly ProgramTimelineEntry[];
}

export interface ProgramTimelineEntry {
  readonly atMs: number;
  /** A replica's name, `harness`, `masters` or `check`. */
  readonly source: string;
  readonly kind:
    'fault' | 'process' | 'connection' | 'launch' | 'write' | 'call' | 'update' | 'output' | 'note';
  readonly text: string;
  /** `unknown` marks a call whose outcome the replica did not learn, and `repeated` a task that repeated a command. */
  readonly mark: 'unknown' | 'repeated' | 'error' | null;
}

type Description = Pick<ProgramTimelineEntry, 'kind' | 'text' | 'mark'>;

/** One launch of one task, as the masters saw it. */
interface TaskRun {
  readonly task: string;
  readonly launchedNs: number;
  /** When the task was first seen to have run, or null if it never was. */
  ranNs: number | null;
  command: string | null;
}

const PROTOCOL_NAMES: Readonly<Record<string, string>> = {
  grpc: 'gRPC',
  zookeeper: 'ZooKeeper',
  http: 'HTTP',
};
const HAS_RUN = new Set(['TASK_RUNNING', 'TASK_FINISHED']);
const STATES: Readonly<Record<ProgramState, string>> = {
  finished: 'the program has finished',
  idle: 'the program is idle',
  busy: 'the program has neither finished nor become idle',
};

/** Returns the report on the workload `framework`, or null if the run did not have that workload. */
export function programReport(events: readonly HistoryEvent[]): ProgramReport | null {
  const [program] = evidenceOf(events, 'program');
  if (program === undefined) return null;
  const own = evidenceOf(events, 'replica');
  const calls = own.flatMap(({ event }) => (event.kind === 'call' ? [event] : []));
  const runs = taskRuns(events);
  const repeats = runsOfRepeatedCommands(runs);
  const launchedNs = new Map(runs.map((run) => [run.task, run.launchedNs]));
  const timeline = [
    ...faultEntries(events),
    ...own.map(({ replica, atNs, event }) =>
      entry(
        atNs,
        replica,
        describeEvent(event, (task) => (launchedNs.get(task) ?? -1) >= atNs),
      ),
    ),
    ...taskEntries(events),
    ...repeats.flatMap(([first, ...later]) =>
      later.map(({ task, ranNs }) => {
        const text = `task ${task} runs the same command as task ${first!.task} did`;
        return entry(ranNs!, 'masters', { kind: 'update', text, mark: 'repeated' });
      }),
    ),
    ...finalEntries(events),
  ];
  return {
    replicas: program.replicas,
    state: evidenceOf(events, 'program-settled')[0]?.state ?? null,
    launchedTasks: runs.length,
    reconnections: countReconnections(events),
    deposedExits: own.filter(({ event }) => event.kind === 'exited' && event.deposed).length,
    writes: calls.filter(({ call, outcome }) => call.kind === 'write' && outcome.kind === 'done').length,
    unknownCalls: calls.filter(({ outcome }) => outcome.kind === 'unknown').length,
    omitted: own.reduce((sum, { event }) => sum + (event.kind === 'omitted' ? event.count : 0), 0),
    repeatedCommands: repeats.map((same) => ({
      command: same[0]!.command!,
      tasks: same.map(({ task }) => task),
    })),
    timeline: timeline.sort((a, b) => a.atMs - b.atMs),
  };
}

export function describeProgram(report: ProgramReport): string {
  const { launchedTasks, reconnections, writes, unknownCalls, repeatedCommands, omitted, deposedExits } =
    report;
  const count = (n: number, noun: string) => `${n} ${noun}${n === 1 ? '' : 's'}`;
  return (
    `Program: ${count(launchedTasks, 'task')} launched, ${omitted > 0 ? 'at least ' : ''}${count(writes, 'write')}, ` +
    `${count(reconnections, 'reconnection')}, ${count(unknownCalls, 'call')} with an unknown outcome, ${count(repeatedCommands.length, 'command')} run more than once.` +
    (deposedExits === 0
      ? ''
      : ` A deposed replica exited with an error and was started again ${count(deposedExits, 'time')}.`)
  );
}

function entry(ns: number, source: string, description: Description): ProgramTimelineEntry {
  return { atMs: roundedMs(ns), source, ...description };
}

function plain(kind: Description['kind'], text: string): Description {
  return { kind, text, mark: null };
}

function taskRuns(events: readonly HistoryEvent[]): TaskRun[] {
  const runs = new Map<string, TaskRun>();
  for (const { task, launch, state, ns } of evidenceOf(events, 'task')) {
    const run = runs.get(`${launch} ${task}`) ?? { task, launchedNs: ns, ranNs: null, command: null };
    runs.set(`${launch} ${task}`, run);
    if (HAS_RUN.has(state)) run.ranNs ??= ns;
  }
  for (const { task, launch, command } of evidenceOf(events, 'task-command')) {
    const run = runs.get(`${launch} ${task}`);
    if (run !== undefined) run.command = command;
  }
  return [...runs.values()];
}

function runsOfRepeatedCommands(runs: readonly TaskRun[]): TaskRun[][] {
  const byCommand = new Map<string, TaskRun[]>();
  for (const run of runs) {
    if (run.command === null || run.ranNs === null) continue;
    if (!byCommand.has(run.command)) byCommand.set(run.command, []);
    byCommand.get(run.command)!.push(run);
  }
  return [...byCommand.values()].filter((same) => same.length > 1);
}

function faultEntries(events: readonly HistoryEvent[]): ProgramTimelineEntry[] {
  return faultsOf(events).flatMap(({ number, kind, victims, beginNs, healedNs, confirmed }) => [
    entry(beginNs, 'harness', plain('fault', `fault ${number} begins: ${kind} of ${victims.join(', ')}`)),
    ...(confirmed === null
      ? []
      : [entry(healedNs, 'harness', plain('fault', `fault ${number} ends: ${confirmed}`))]),
  ]);
}

/** Returns the changes of tasks that no replica was seen to receive, for example because it was down. */
function taskEntries(events: readonly HistoryEvent[]): ProgramTimelineEntry[] {
  const received = new Set(
    evidenceOf(events, 'replica').flatMap(({ event }) => {
      if (event.kind === 'update') return [`${event.state} ${event.task}`];
      const tasks = event.kind === 'call' && event.call.kind === 'launch' ? event.call.tasks : [];
      return tasks.map((task) => `TASK_STAGING ${task}`);
    }),
  );
  const states = new Map<string, string>();
  return evidenceOf(events, 'task').flatMap(({ task, launch, state, ns }) => {
    const isNew = states.get(`${launch} ${task}`) !== state && !received.has(`${state} ${task}`);
    states.set(`${launch} ${task}`, state);
    if (!isNew) return [];
    return [
      entry(ns, 'masters', plain(state === 'TASK_STAGING' ? 'launch' : 'update', `task ${task} is ${state}`)),
    ];
  });
}

function finalEntries(events: readonly HistoryEvent[]): ProgramTimelineEntry[] {
  return [
    ...evidenceOf(events, 'program-settled').map(({ ns, state }) =>
      entry(ns, 'harness', plain('note', STATES[state])),
    ),
    ...evidenceOf(events, 'check').flatMap(({ ns, how, output }) => [
      ...output.map((line) => entry(ns, 'check', plain('output', line))),
      entry(ns, 'check', {
        kind: 'process',
        text: how === null ? 'times out' : `exits with ${how}`,
        mark: how === '0' ? null : 'error',
      }),
    ]),
  ];
}

/** `isLaunchedLater` returns whether the masters launched a task with that id after the event. */
function describeEvent(event: ReplicaEvent, isLaunchedLater: (task: string) => boolean): Description {
  switch (event.kind) {
    case 'started':
      return plain('process', `starts as pid ${event.pid}`);
    case 'exited':
      if (event.killed) return plain('process', 'is killed by the harness');
      if (event.deposed)
        return plain('process', `exits with ${event.how}, since another replica has deposed it`);
      return { kind: 'process', text: `exits with ${event.how}`, mark: event.how === '0' ? null : 'error' };
    case 'output':
      return plain('output', event.line);
    case 'connected':
      return plain('connection', `connects to ${event.master} (${PROTOCOL_NAMES[event.protocol]})`);
    case 'disconnected':
      return plain('connection', `disconnects from ${event.master} (${PROTOCOL_NAMES[event.protocol]})`);
    case 'subscribed':
      return plain('connection', 'is subscribed');
    case 'lock':
      return plain('connection', `${event.isHeld ? 'is granted' : 'loses'} the lock ${event.contender}`);
    case 'update':
      return plain('update', `gets ${event.state} for task ${event.task}`);
    case 'error':
      return { kind: 'connection', text: `gets an error: ${event.message}`, mark: 'error' };
    case 'omitted':
      return plain('note', `${event.count} earlier ${event.what} were not recorded`);
    case 'call':
      return describeCall(event, isLaunchedLater);
  }
}

const CALL_KINDS = {
  launch: 'launch',
  submit: 'launch',
  write: 'write',
  kill: 'call',
  teardown: 'call',
} as const;

function describeCall(
  { call, outcome, resent }: Extract<ReplicaEvent, { kind: 'call' }>,
  isLaunchedLater: (task: string) => boolean,
): Description {
  const kind = CALL_KINDS[call.kind];
  const text = `${callText(call)}${resent ? ' (resent, so it runs at most once)' : ''}`;
  if (outcome.kind === 'done') return plain(kind, text);
  if (outcome.kind === 'refused') return plain('call', `${text}: refused with ${outcome.reason}`);
  const isLaunched = call.kind === 'launch' && call.tasks.every(isLaunchedLater);
  return {
    kind,
    text: `${text}: ${outcome.reason}${isLaunched ? '; the masters did launch it' : ''}`,
    mark: 'unknown',
  };
}

function callText(call: ProgramCall): string {
  if (call.kind === 'launch') return shortenedText(`launch ${call.tasks.join(', ')}`);
  if (call.kind === 'submit') return shortenedText(`submit ${call.task || 'a task without an id'}`);
  if (call.kind === 'kill') return shortenedText(`kill ${call.task}`);
  return call.kind === 'write' ? call.text : 'tear the framework down';
}
