import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { findFile } from '../../../../lib/cluster/master/index.js';
import { COMMAND_LEVEL, encodeCommand, type RecordWrite } from '../../../../lib/consensus/state/index.js';
import {
  checkFilesOutlive,
  fileFault,
  referenceWrites,
  teamFileFault,
} from '../../../../lib/platform/store/index.js';
import { FileLedger } from '../../../../lib/platform/store/tasks/ledger.js';
import { recordMissingFiles } from '../../../../lib/platform/store/tasks/missing.js';
import { fileWrite } from '../../../../lib/platform/store/tasks/records.js';
import { FULL_ACCESS } from '../../../../lib/protocol/auth/index.js';
import { quiet } from '../../../support/quiet.js';
import { FakeGroup } from '../../cluster/master/fake-group.js';

const MIB = 2 ** 20;
const GRACE_MS = 600_000;
const CONFIG = { maxFileMb: 9, maxMb: 3, maxMbPerTeam: 2, minFreeMb: 0, leaseMs: 0, graceMs: GRACE_MS };
const fileNamed = (digit: string) => ({ sha256: digit.repeat(64), size: MIB });
const [A, B, C] = [fileNamed('a'), fileNamed('b'), fileNamed('c')];

describe("the records of tasks' files", () => {
  let group: FakeGroup;
  let ledgers: FileLedger[];
  const state = () => group.member(3).stateMachine;
  const phaseOf = ({ sha256 }: typeof A): string => {
    const file = findFile(state(), sha256);
    return file === null ? 'deleted' : file.collecting ? 'marked' : 'kept';
  };

  function write(writes: RecordWrite[]): void {
    group.member(3).propose(encodeCommand({ kind: 'records-write', term: 0, writes }), () => {});
    group.settle();
  }

  function store({ sha256, size }: typeof A, team = 'team:a', leaseMs = 0): void {
    const lease_until_ms = group.time.wallMs() + leaseMs;
    write([
      fileWrite(state(), sha256, {
        size,
        teams: [team],
        lease_until_ms,
        collecting: false,
        data: new Uint8Array(0),
      }),
    ]);
  }

  async function pass(ms: number): Promise<void> {
    for (let turn = 0; turn < 40; turn++) {
      group.time.advance(ms / 40);
      await setImmediate();
      group.settle();
    }
  }

  async function passUntilMarked(file: typeof A): Promise<void> {
    for (let step = 0; step < 100 && phaseOf(file) === 'kept'; step++) await pass(20_000);
    assert.equal(phaseOf(file), 'marked');
  }

  async function settled(work: Promise<void>): Promise<void> {
    await Promise.all([work, pass(40)]);
  }

  const reserve = (sender: string): Promise<void> =>
    settled(ledgers[2]!.reserve({ ...fileNamed('d'), sender }, () => []));

  beforeEach(() => {
    group = new FakeGroup(3);
    ledgers = group.members.map(
      (replica) => new FileLedger({ replica, clock: group.time, timers: group.time, logger: quiet }, CONFIG),
    );
    for (const ledger of ledgers) ledger.start();
    group.elect(1);
    for (const { node, memberId: member } of group.members) {
      const listeners = { http: '', grpc: '', peer: '', zookeeper: '' };
      const info = {
        node,
        member,
        listeners,
        release: '1',
        commandLevel: COMMAND_LEVEL,
        memoryBudgetBytes: 2 ** 30,
      };
      group.member(1).propose(encodeCommand({ kind: 'member-info', ...info }), () => {});
    }
    group.settle();
  });

  it('stay while a task names them or their lease lasts, and for the grace after the last reference', async () => {
    store(A);
    store(B, 'team:a', 10 * GRACE_MS);
    write([...referenceWrites('one', [A], []), ...referenceWrites('two', [A], [])]);
    write(referenceWrites('one', [], [A]));
    write(referenceWrites('two', [A], [A]));
    await pass(3 * GRACE_MS);
    write(referenceWrites('two', [], [A]));
    group.kill(1);
    group.elect(2);
    await pass(0.9 * GRACE_MS);
    assert.deepEqual([A, B].map(phaseOf), ['kept', 'kept']);
    await pass(GRACE_MS);
    assert.deepEqual([A, B].map(phaseOf), ['deleted', 'kept']);
    await pass(7 * GRACE_MS);
    assert.equal(phaseOf(B), 'deleted');
  });

  it('get a new grace when the state is replaced', async () => {
    store(A);
    await pass(0.9 * GRACE_MS);
    for (const member of group.members) member.reset();
    await pass(0.9 * GRACE_MS);
    assert.equal(phaseOf(A), 'kept');
    await passUntilMarked(A);
  });

  it('take no new reference once they are marked, but stay for one that was checked before', async () => {
    store(A);
    assert.equal(fileFault(state(), FULL_ACCESS, A), null);
    await passUntilMarked(A);
    assert.equal(fileFault(state(), FULL_ACCESS, A)?.code, 'FILE_MISSING');
    await pass(90_000);
    write(referenceWrites('late', [A], []));
    await pass(3 * GRACE_MS);
    assert.equal(phaseOf(A), 'kept');
  });

  it("are usable by each of a caller's teams, and another team's look like missing ones", () => {
    const memberOf = (...teams: string[]) => ({
      ...FULL_ACCESS,
      allows: () => false,
      uidOwnerIn: () => teams[0],
      teamsAllowing: () => teams,
    });
    const missing = fileFault(state(), memberOf('team:b'), A)!.message;
    store(A);
    assert.equal(fileFault(state(), memberOf('team:b'), { ...A, size: 1 })?.message, missing);
    assert.equal(fileFault(state(), memberOf('team:b', 'team:a'), A), null);
    assert.match(
      fileFault(state(), memberOf('team:a'), { ...A, size: 1 })!.message,
      /the reference says 1\./,
    );
  });

  it("count as a task's output only if the task's team holds them", () => {
    store(A);
    assert.equal(teamFileFault(state(), 'team:a', A), null);
    for (const team of ['team:b', '']) assert.equal(teamFileFault(state(), team, A)?.code, 'FILE_MISSING');
  });

  it('share the quotas with the files that are still arriving', async () => {
    store(A);
    const beside = (...senders: string[]): Promise<void> =>
      settled(
        ledgers[2]!.reserve({ ...B, sender: 'team:a' }, () => senders.map((sender) => ({ ...C, sender }))),
      );
    await beside('team:b');
    await assert.rejects(beside('team:a'), /raise files.maxMbPerTeam/);
    await assert.rejects(beside('team:b', 'team:c'), /raise files.maxMb /);
  });

  it('fill a quota, which then takes back the files whose tasks are gone, but no fresh upload', async () => {
    for (const file of [A, B]) store(file, 'team:a', 10 * GRACE_MS);
    write(referenceWrites('one', [A], []));
    await assert.rejects(reserve('team:a'), /raise files.maxMbPerTeam/);
    await reserve('team:b');
    store(C, 'team:b');
    await assert.rejects(reserve('team:b'), /raise files.maxMb /);
    write(referenceWrites('one', [], [A]));
    await assert.rejects(reserve('team:b'), { code: 'FILES_FULL' });
    await reserve('team:a');
    assert.deepEqual([A, B, C].map(phaseOf), ['marked', 'kept', 'kept']);
  });

  it('keep a master in the cluster while all others lack files that it has', async () => {
    store(A);
    const report = (n: number, count: number) => settled(recordMissingFiles(group.member(n), count, true));
    const remove = () => checkFilesOutlive(group.member(1), group.member(1).memberId);
    await report(1, 0);
    await report(2, 1);
    assert.throws(remove, /may have the only copy/);
    await report(2, 0);
    remove();
  });
});
