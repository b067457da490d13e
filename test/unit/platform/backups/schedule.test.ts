import assert from 'node:assert/strict';
import { repositoryFindings } from '../../../../lib/platform/observe/doctor/backups.js';
import { withRunBegun, withRunCancelled, withRunEnded } from '../../../../lib/platform/backups/history.js';
import { chooseBatches, type BackupBatch, type BackupTurns } from '../../../../lib/platform/backups/plan.js';
import type {
  BackupHistory,
  BackupSettings,
} from '../../../../lib/platform/orchestrator/volumes/backups/records.js';
import {
  dueMs,
  subjectStatus,
  type BackupItem,
} from '../../../../lib/platform/orchestrator/volumes/backups/subjects.js';
import type { WorkloadVolume } from '../../../../lib/platform/orchestrator/volumes/volume.js';
import type { api } from '../../../../lib/protocol/wire/index.js';

const at = (time: string): number => Date.parse(`2030-01-${time}Z`);
const SETTINGS = { schedule: '0 3 * * *', timeZone: 'UTC' } as BackupSettings;
const SAVED = { last: { startedMs: at('02T03:00'), bytes: 1 }, lastConsistentMs: at('02T03:00') };

function volume(
  name: string,
  history: Partial<BackupHistory> = {},
  more: { role?: string; agentId?: string; backup?: WorkloadVolume['backup'] } = {},
): BackupItem {
  const { role = 'a', agentId = name, backup } = more;
  return {
    kind: 'volume',
    key: name,
    name,
    role,
    history: { name, role, sinceMs: at('01T12:00'), ...history },
    volume: { place: { agentId }, backup } as WorkloadVolume,
  };
}

function other(kind: BackupItem['kind'], role: string, history: Partial<BackupHistory> = {}): BackupItem {
  return { ...volume(kind, history, { role }), kind, volume: undefined };
}

function chosen(
  due: BackupItem[],
  running: BackupBatch[] = [],
  together: string[] = [],
  more: Partial<BackupTurns> = {},
): string[] {
  const companions = ({ name }: BackupItem) => new Set(together.includes(name) ? together : [name]);
  const turns = { slow: new Set<string>(), isStateLate: false, subjects: due, ...more };
  return chooseBatches(due, running, companions, turns).map((batch) =>
    batch.map(({ name }) => name).join('+'),
  );
}

describe('a prune that fails', () => {
  function isReported(failures: readonly (readonly [minute: number, isLocked: boolean])[]): boolean {
    let history = other('prune', 'a').history!;
    for (const [minute, isLocked] of failures)
      history = withRunEnded(
        withRunBegun(history, { id: 'r', startedMs: 0 }),
        { failure: 'no', isLocked },
        minute * 60_000,
      );
    const repositories = [subjectStatus(other('prune', 'a', history), SETTINGS, 0)];
    const status = { enabled: true, subjects: [], repositories } as unknown as api.BackupStatus;
    return repositoryFindings(status, 0).length > 0;
  }

  it("is reported only once a dead host's lock would have expired", () => {
    assert.equal(
      isReported([
        [0, true],
        [29, true],
      ]),
      false,
    );
    assert.equal(
      isReported([
        [0, true],
        [29, true],
        [31, true],
      ]),
      true,
    );
  });

  it('is reported at once for any other cause', () => {
    assert.equal(
      isReported([
        [0, true],
        [1, false],
      ]),
      true,
    );
  });
});

describe("a volume's backup", () => {
  it("is due five minutes after the volume appears, and then by the cluster's schedule or its own", () => {
    assert.equal(dueMs(volume('v'), SETTINGS), at('01T12:05'));
    assert.equal(dueMs(volume('v', SAVED), SETTINGS), at('03T03:00'));
    assert.equal(
      dueMs(volume('v', SAVED, { backup: { schedule: '0 9 * * *', timeZone: 'Europe/Paris' } }), SETTINGS),
      at('02T08:00'),
    );
    assert.equal(dueMs(volume('v', { requested: true }, { backup: false }), SETTINGS), Infinity);
  });

  it('is overdue, with the cause, if its stored schedule has ended or begins in a far year', () => {
    for (const schedule of [
      '2030-01-01T00:00:00',
      'R2/2029-01-01T00:00:00/P1D',
      'R/2050-01-01T00:00:00/P1D',
    ]) {
      const { state, message } = subjectStatus(
        volume('v', SAVED, { backup: { schedule } }),
        SETTINGS,
        at('02T04:00'),
      );
      assert.match(`${state}: ${message}`, /^overdue: its schedule has no further time/);
    }
    assert.equal(
      subjectStatus(volume('v', SAVED), { ...SETTINGS, schedule: '@yearly' }, at('02T04:00')).state,
      'ok',
    );
  });

  it('is tried again after 30 s, and then at least every 30 minutes', () => {
    const delay = (count: number) =>
      dueMs(volume('v', { failure: { atMs: 0, count, message: '' } }), SETTINGS) / 1000;
    assert.deepEqual([1, 2, 7, 5000].map(delay), [30, 60, 1800, 1800]);
  });

  it('waits for its schedule after it was cancelled', () => {
    const running = withRunBegun(volume('v', { requested: true }).history!, {
      id: 'r',
      startedMs: at('03T03:00'),
    });
    assert.equal(dueMs(volume('v', withRunCancelled(running, at('03T04:00'))), SETTINGS), at('04T03:00'));
  });

  it('is overdue an hour after its time, or twelve hours if it runs', () => {
    const state = (time: string, more = {}) =>
      subjectStatus(volume('v', { ...SAVED, ...more }), SETTINGS, at(time)).state;
    const running = { id: 'r', startedMs: at('03T03:00') };
    assert.deepEqual(
      [state('03T03:59'), state('03T04:01'), state('03T14:59', { running }), state('03T15:01', { running })],
      ['ok', 'overdue', 'ok', 'overdue'],
    );
  });

  it('keeps the age of the last consistent one through a failed, an inconsistent and an empty one', () => {
    const running = withRunBegun(volume('v', SAVED).history!, { id: 'r', startedMs: at('03T03:00') });
    for (const outcome of [
      { failure: 'full' },
      { saved: { bytes: 1, inconsistency: 'slow' } },
      { saved: { bytes: 0, empty: true as const } },
    ])
      assert.equal(withRunEnded(running, outcome, 0).lastConsistentMs, SAVED.lastConsistentMs);
    assert.equal(withRunEnded(running, { saved: { bytes: 1 } }, 0).lastConsistentMs, at('03T03:00'));
  });

  it('does not answer a request that came after it began, also under the next leader', () => {
    const run = { id: 'r', startedMs: 1 };
    const requested = { ...withRunBegun(volume('v').history!, run), requested: true as const };
    assert.equal(withRunEnded(withRunBegun(requested, run), { saved: { bytes: 1 } }, 2).requested, true);
  });
});

describe('the choice of backups to begin', () => {
  const on = (name: string, role = 'a', history = {}) => volume(name, history, { role, agentId: 'one' });

  it('joins volumes that are mounted together, and lets no role take a whole agent', () => {
    assert.deepEqual(
      chosen([on('data'), on('x'), on('wal'), on('y', 'b'), on('z', 'c')], [], ['data', 'wal']),
      ['data+wal', 'y'],
    );
  });

  it('adds no volume to a run that a former leader began', () => {
    assert.deepEqual(
      chosen([on('data', 'a', { running: { id: 'r', startedMs: 1 } }), on('wal')], [], ['data', 'wal']),
      ['data'],
    );
  });

  it('gives maintenance its repository alone, and keeps later backups from overtaking it', () => {
    assert.deepEqual(chosen([other('prune', 'a'), volume('w'), on('y', 'b')], [[volume('v')]]), ['y']);
    assert.deepEqual(chosen([volume('w'), on('y', 'b')], [[other('check', 'a')]]), ['y']);
  });

  it('saves the state after the volumes that were requested with it', () => {
    const state = other('cluster', '', { requested: true });
    assert.deepEqual(chosen([state, volume('v', { requested: true })]), ['v']);
    assert.deepEqual(chosen([state, volume('v')]), ['cluster', 'v']);
    assert.deepEqual(chosen([state, volume('v', { requested: true })], [], [], { isStateLate: true }), [
      'cluster',
      'v',
    ]);
  });

  it('takes turns between teams, and begins with the team that has waited longest', () => {
    assert.deepEqual(chosen([on('x', 'a/x'), on('y', 'a/y'), on('z', 'b')]), ['x', 'z']);
    assert.deepEqual(chosen([on('x', 'a', SAVED), on('y', 'b', SAVED), on('z', 'c')]), ['z', 'x']);
  });

  it('lets another team pass slow backups, however many roles or agents the slow team has', () => {
    const onOneAgent = ['1', '2', '3'].map((name) => on(name, `a/${name}`));
    const onEightAgents = Array.from({ length: 8 }, (_, i) => volume(`v${i}`, {}, { role: 'a/4' }));
    for (const subjects of [onOneAgent, onEightAgents]) {
      const [due, running] = [
        [on('own', 'a/4'), on('other', 'b')],
        subjects.map((one): BackupBatch => [one]),
      ];
      assert.deepEqual(chosen(due, running), []);
      assert.deepEqual(chosen(due, running, [], { slow: new Set(subjects.map(({ key }) => key)) }), [
        'other',
      ]);
    }
  });

  it("goes on with all of a former leader's runs before it begins any", () => {
    const resumed = ['a', 'b', 'c'].map((id) => on(id, id, { running: { id, startedMs: 1 } }));
    assert.deepEqual(chosen([on('new', 'd'), ...resumed]), ['a', 'b', 'c']);
  });
});
