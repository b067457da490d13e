import assert from 'node:assert/strict';
import { checkProgram, programWarnings } from '../../../../chaos/checkers/program.js';
import type { HistoryEvent } from '../../../../chaos/history/history.js';
import { describeWork, pageOf } from '../../../../chaos/report/page.js';
import { reportOf } from '../../../../chaos/report/report.js';
import type { ReplicaEvent } from '../../../../chaos/workloads/program/evidence.js';
import { evidence, fault } from '../planted-histories.js';

const replica = (ms: number, event: ReplicaEvent) =>
  evidence(900, { kind: 'replica', replica: 'r1', atNs: ms * 1e6, event });

function task(ms: number, id: string, state: string, command: string): HistoryEvent[] {
  const launch = `f ${ms}`;
  return [
    evidence(ms, { kind: 'task', task: id, launch, state: 'TASK_STAGING', reason: '' }),
    evidence(ms, { kind: 'task-command', task: id, launch, command }),
    evidence(ms + 1, { kind: 'task', task: id, launch, state, reason: '' }),
  ];
}

function report(...events: HistoryEvent[]) {
  const history = [
    evidence(0, { kind: 'program', command: 'mine', replicas: ['r1'], check: null, expectProgress: false }),
    ...events,
    evidence(1000, { kind: 'end', fromNs: 0, toNs: 1e9, failures: [] }),
  ];
  return reportOf(history, { violations: [], undecided: [] }, { title: '', repeat: '', notes: [] });
}

describe('a framework that subscribes under a new id after a fault', () => {
  const framework = (ms: number, id: string, state: string) => evidence(ms, { kind: 'framework', id, state });
  function findings(expectProgress: boolean, taskState: string, ...later: HistoryEvent[]): string[] {
    const events = [
      evidence(0, { kind: 'program', command: 'mine', replicas: ['r1'], check: null, expectProgress }),
      framework(1, 'f', 'connected'),
      ...task(10, 't1', taskState, 'work'),
      ...fault('kill-framework', 100, 300),
      framework(110, 'f', 'disconnected'),
      framework(400, 'g', 'connected'),
      ...later,
    ];
    return [checkProgram(events).join(), programWarnings(events).join()];
  }

  it('is a violation in a run that tests the program, and otherwise a warning', () => {
    const [violation, warning] = findings(true, 'TASK_RUNNING');
    assert.match(violation!, /g replaced f, whose unfinished tasks were orphaned \(1, such as t1\)/);
    assert.deepEqual(findings(false, 'TASK_RUNNING'), [warning, violation]);
  });

  it('is only a warning if the masters have removed the old framework', () => {
    assert.match(
      findings(true, 'TASK_RUNNING', framework(500, 'f', 'removed')).join('|'),
      /^\|.*were killed/,
    );
  });

  it('is no finding if its tasks had ended, or if it returns to the old id', () => {
    assert.deepEqual(findings(true, 'TASK_FINISHED'), ['', '']);
    assert.deepEqual(findings(true, 'TASK_RUNNING', framework(500, 'f', 'connected')), ['', '']);
  });
});

describe("the report on a user's program", () => {
  it('shows a launch without a reply, and the task that then repeated its command', () => {
    const launch = (id: string) =>
      ({ kind: 'call', call: { kind: 'launch', tasks: [id] }, resent: false }) as const;
    const whole = report(
      ...fault('kill-leader', 100, 300),
      replica(200, { ...launch('a1'), outcome: { kind: 'unknown', reason: 'no reply' } }),
      ...task(210, 'a1', 'TASK_RUNNING', 'work a'),
      replica(400, { ...launch('a2'), outcome: { kind: 'done' } }),
      ...task(410, 'a2', 'TASK_RUNNING', 'work a'),
      replica(420, { kind: 'update', task: 'a2', state: 'TASK_RUNNING' }),
    );
    assert.deepEqual(
      whole.program!.timeline.map(({ source, text, mark }) => [source, text, mark]),
      [
        ['harness', 'fault 1 begins: kill-leader of m1', null],
        ['r1', 'launch a1: no reply; the masters did launch it', 'unknown'],
        ['masters', 'task a1 is TASK_RUNNING', null],
        ['harness', 'fault 1 ends: it showed', null],
        ['r1', 'launch a2', null],
        ['masters', 'task a2 runs the same command as task a1 did', 'repeated'],
        ['r1', 'gets TASK_RUNNING for task a2', null],
      ],
    );
    assert.equal(
      describeWork(whole),
      'Program: 2 tasks launched, 0 writes, 0 reconnections, 1 call with an unknown outcome, 1 command run more than once.',
    );
  });

  const started = { kind: 'started', pid: 1 } as const;
  const subscribed = { kind: 'subscribed' } as const;
  const link = { master: 'm1', protocol: 'grpc' };
  const [connected, disconnected] = [
    { kind: 'connected', ...link },
    { kind: 'disconnected', ...link },
  ] as const;
  /** The events follow a first connection, and happen during one fault. */
  const afterFault = (first: ReplicaEvent, ...later: ReplicaEvent[]) =>
    report(
      replica(1, started),
      replica(2, first),
      ...fault('kill-leader', 100, 300),
      ...later.map((event, i) => replica(110 + i, event)),
    );

  it('counts a new subscription of a running framework as a reconnection, but not one after a restart', () => {
    const count = (...later: ReplicaEvent[]) => afterFault(subscribed, ...later).program!.reconnections;
    assert.deepEqual(
      [count(subscribed), count(started, subscribed), count(disconnected, connected)],
      [1, 0, 0],
    );
  });

  it('counts the replaced connections of another program once for each fault', () => {
    const count = (...later: ReplicaEvent[]) => afterFault(connected, ...later).program!.reconnections;
    assert.deepEqual([count(connected), count(disconnected, started, connected)], [0, 0]);
    assert.equal(count(disconnected, connected, disconnected, connected), 1);
  });

  it('says so if no fault made the program reconnect', () => {
    assert.match(afterFault(subscribed).notShown.join(), /works after a reconnection/);
    assert.doesNotMatch(afterFault(subscribed, subscribed).notShown.join(), /reconnection/);
  });

  it('does not count a command as repeated if its first task never ran', () => {
    const { program } = report(
      ...task(1, 'a1', 'TASK_DROPPED', 'work'),
      ...task(5, 'a2', 'TASK_FINISHED', 'work'),
    );
    assert.deepEqual(program!.repeatedCommands, []);
  });

  it("keeps the user's output, task ids and commands as text in the page", () => {
    const text = '<img src="x">';
    const page = pageOf(
      report(
        replica(1, { kind: 'output', line: text }),
        ...task(2, text, 'TASK_RUNNING', text),
        ...task(5, text, 'TASK_RUNNING', text),
      ),
    );
    assert.doesNotMatch(page, /<img/);
    assert.match(page, /<span>&#60;img src=&#34;x&#34;&#62;<\/span>/);
  });

  it('keeps colours, control characters and changes of the direction of text out of the whole page', () => {
    const text = 'a\u001b[31mb\0c\u202ed';
    const whole = report(
      replica(1, { kind: 'output', line: text }),
      ...task(2, text, 'TASK_RUNNING', text),
      ...task(5, text, 'TASK_RUNNING', text),
    );
    const page = pageOf({ ...whole, violations: [text] });
    assert.doesNotMatch(page, /[^\P{Cc}\n]|\p{Bidi_Control}|\[31m/u);
    assert.match(page, /<li>ab c d<\/li>/);
  });

  it('shortens a huge call, and keeps its outcome', () => {
    const call = { kind: 'launch', tasks: Array.from({ length: 500 }, (_, i) => `task-${i}`) } as const;
    const outcome = { kind: 'unknown', reason: 'no reply' } as const;
    const [entry] = report(replica(1, { kind: 'call', call, outcome, resent: false })).program!.timeline;
    assert.match(entry!.text, /^launch task-0, .{985}…: no reply$/);
  });

  it('limits the rows of the page, and says where the others are', () => {
    const lines = Array.from({ length: 2060 }, (_, i) => replica(i, { kind: 'output', line: 'more' }));
    assert.match(pageOf(report(...lines)), /<summary>2000 more<\/summary>[^]*and 1000 more in result.json/);
  });
});
