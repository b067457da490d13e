import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import { genericPlatform } from '../../../../lib/agent/common/platform/generic.js';
import { thisPlatform, type Platform } from '../../../../lib/agent/common/platform/index.js';
import { eventually } from '../../../support/eventually.js';

const PLATFORMS: [string, () => Platform][] = [['of this system', thisPlatform]];
// The ps of a small container may not know start times; then nothing but Linux's own way works there.
if (genericPlatform().startTime(process.pid) !== undefined)
  PLATFORMS.push(['made of ps alone', genericPlatform]);

for (const [name, make] of PLATFORMS) {
  describe(`the platform ${name}`, () => {
    const platform = make();
    let child: ChildProcess;
    let pid: number;

    beforeEach(async () => {
      const env = { PATH: process.env['PATH'], MARK: 'mine' };
      child = spawn('sleep', ['1000'], { detached: true, stdio: 'ignore', env });
      await new Promise((resolve) => child.once('spawn', resolve));
      pid = child.pid!;
    });
    afterEach(() => child.kill('SIGKILL'));

    const members = (startTime: string, leaderIsOurs = false, variable = 'MARK=other'): number[] =>
      platform.membersOf([{ leader: { pid, startTime }, leaderIsOurs, variable }]);

    it('knows a process by pid and start time, which stays the same', () => {
      const startTime = platform.startTime(pid);
      assert.equal(typeof startTime, 'string');
      assert.equal(platform.startTime(pid), startTime);
      assert.deepEqual(members(startTime!), [pid]);
    });

    it('takes a process with the right pid and another start time for a stranger', () => {
      assert.deepEqual(members('12345'), []);
    });

    it('does not ask for the start time of a leader that cannot have been replaced', () => {
      assert.deepEqual(members('12345', true), [pid]);
    });

    it('does not take a dead process for a live one', async () => {
      const startTime = platform.startTime(pid)!;
      const ended = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGKILL');
      await ended;
      assert.equal(platform.startTime(pid), undefined);
      assert.deepEqual(members(startTime), []);
    });

    it('has a boot id that does not change', () => {
      assert.equal(make().bootId, platform.bootId);
      assert.notEqual(platform.bootId, '');
    });
  });
}

describe('Linux', () => {
  it('finds a process of a task by a variable of its environment, whatever its group', async () => {
    if (process.platform !== 'linux') return;
    const env = { PATH: process.env['PATH'], MARK: 'me=1', OTHER: 'MARK=you' };
    const child = spawn('sleep', ['1000'], { stdio: 'ignore', env });
    try {
      const find = (variable: string): number[] =>
        thisPlatform().membersOf([{ leaderIsOurs: false, variable }]);
      // `spawn` returns a moment before the kernel shows the new environment.
      await eventually(() => find('MARK=me=1').length > 0, 10_000);
      assert.deepEqual(find('MARK=me=1'), [child.pid]);
      assert.deepEqual(find('MARK=me'), []);
      assert.deepEqual(find('MARK=you'), []);
      // The first process of another task had ended before its start time could be read.
      const gone = { pid: 2 ** 30, startTime: 'unknown' };
      const other = { leader: gone, leaderIsOurs: false, variable: 'MARK=other' };
      const marks = [{ leaderIsOurs: false, variable: 'MARK=me=1' }, other];
      assert.deepEqual(thisPlatform().membersOf(marks), [child.pid]);
    } finally {
      child.kill('SIGKILL');
    }
  });

  it("looks for a recent task's processes only among those that started after its leader", async () => {
    const lastPid = '/proc/sys/kernel/ns_last_pid';
    if (!fs.existsSync(lastPid)) return;
    const variable = `MARK=recent-${process.pid}`;
    const env = { PATH: process.env['PATH'], MARK: `recent-${process.pid}` };
    // Five processes have three in a row with rising pids, even if the pids wrap around among them.
    const children = Array.from({ length: 5 }, () => spawn('sleep', ['1000'], { stdio: 'ignore', env }));
    try {
      const pids = children.map(({ pid }) => pid!);
      const [older, leader, later] = pids[2]! < pids[4]! ? pids.slice(2) : pids;
      const find = (isRecent: boolean): number[] =>
        thisPlatform().membersOf([
          { leader: { pid: leader!, startTime: 'unknown' }, leaderIsOurs: false, isRecent, variable },
        ]);
      await eventually(() => find(false).length === 5, 10_000);
      const found = find(true);
      const hasWrapped = Number(fs.readFileSync(lastPid, 'utf8')) < later!;
      assert.deepEqual([found.includes(later!), found.includes(older!) && !hasWrapped], [true, false]);
    } finally {
      for (const child of children) child.kill('SIGKILL');
    }
  });
});
