import assert from 'node:assert/strict';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { processState } from '../../../../chaos/cluster/process-state.js';
import { WALL_CLOCK, waitFor } from '../../../../chaos/cluster/wait.js';
import { evidenceOf } from '../../../../chaos/history/evidence.js';
import { History } from '../../../../chaos/history/history.js';
import { Activations } from '../../../../chaos/workloads/program/activations.js';
import { ReplicaJournal, KEPT_EVENTS } from '../../../../chaos/workloads/program/journal.js';
import { ProgramReplica } from '../../../../chaos/workloads/program/replica.js';
import { MAX_POLL_LINES, ShellProcess } from '../../../../chaos/workloads/program/shell-process.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe("a replica of the user's program", function () {
  this.timeout(30_000);
  let directory: ReturnType<typeof tempDirectory>;
  let history: History;
  let replica: ProgramReplica | undefined;
  let crashes: [string, readonly string[]][];
  beforeEach(() => {
    directory = tempDirectory();
    history = new History(path.join(directory.path, 'history.jsonl'));
    crashes = [];
  });
  afterEach(async () => {
    await replica?.stop();
    history.close();
    directory.remove();
  });

  const events = () => evidenceOf(history.events, 'replica').map(({ event }) => event);
  const until = (holds: () => boolean) =>
    waitFor(WALL_CLOCK, 'the condition holds', 20_000, () => holds() || null);
  function launch(command: string, activations = new Activations()): ProgramReplica {
    const shell = { command, env: process.env, log: path.join(directory.path, 'log') };
    replica = new ProgramReplica('r1', shell, history, activations, (...crash) => void crashes.push(crash));
    replica.launch();
    return replica;
  }

  it('reports an exit with an error together with its last lines, which are shortened', async () => {
    launch('echo one; printf "%02000d\\n" 0; printf two >&2; exit 3');
    await until(() => crashes.length > 0);
    assert.deepEqual(crashes, [['3', ['one', `${'0'.repeat(1000)}…`, 'two']]]);
  });

  it('is started again after an error if it was deposed, but not after the next error', async () => {
    const activations = new Activations();
    activations.add('r1', '/s/lock', 5);
    activations.add('r2', '/s/lock', 7);
    launch('exit 3', activations).stopRestarting();
    await until(() => crashes.length > 0);
    assert.deepEqual(
      events().flatMap((event) => (event.kind === 'exited' ? [event.deposed] : [])),
      [true, undefined],
    );
  });

  it('is not deposed by an earlier replica, by itself, under another lock or after it has finished', () => {
    const activations = new Activations();
    activations.add('r1', '/s/lock', 5);
    activations.add('r2', '/s/lock', 3);
    activations.add('r1', '/s/lock', 6);
    activations.add('r2', '/other/lock', 9);
    assert.deepEqual([activations.isDeposed('r1'), activations.isDeposed('r2')], [false, true]);
    activations.finished('r2', '/s/lock');
    assert.equal(activations.isDeposed('r2'), false);
  });

  it('passes on only the last lines of a flood, since its proxies run in the same process', async () => {
    const lines: string[] = [];
    const flood = path.join(directory.path, 'flood');
    writeFileSync(flood, `${'y\n'.repeat(3 * MAX_POLL_LINES)}last\n`);
    const shell = { command: `cat ${flood}`, env: process.env, log: path.join(directory.path, 'log') };
    const { exited } = ShellProcess.start(shell, (line) => lines.push(line));
    // Block the event loop until the command has written everything, so that one poll reads it all.
    while (statSync(shell.log).size < statSync(flood).size);
    await exited;
    assert.deepEqual(
      [lines.length, lines[0], lines.at(-1)],
      [MAX_POLL_LINES + 1, `[${2 * MAX_POLL_LINES + 1} lines of output were skipped]`, 'last'],
    );
  });

  it("empties a log that has grown too large, since it shares the masters' disk", async () => {
    const log = path.join(directory.path, 'log');
    const grow = `'${process.execPath}' -e 'fs.truncateSync(process.argv[1], 300 << 20)' ${log}`;
    launch(`${grow}; while [ -s ${log} ]; do sleep 0.05; done; printf '\\nafter\\n'; exit 3`);
    await until(() => crashes.length > 0);
    assert.equal(crashes[0]![1].at(-1), 'after');
    assert.equal(readFileSync(log, 'utf8'), '\nafter\n');
  });

  it('is started again after an exit with 0, and each line is recorded once', async () => {
    launch('echo done');
    await until(() => events().length >= 6);
    const kinds = events().map(({ kind }) => kind);
    assert.deepEqual(kinds.slice(0, 6), ['started', 'output', 'exited', 'started', 'output', 'exited']);
  });

  it('stays down after a kill, which is no crash', async () => {
    const running = launch('sleep 600');
    const { pid } = running;
    assert.equal(await running.kill(), pid);
    assert.deepEqual([running.pid, crashes], [null, []]);
    assert.deepEqual(events().at(-1), { kind: 'exited', how: 'SIGKILL', killed: true });
  });

  it('stops and kills a child that has left its process group', async () => {
    const daemon = `const child = child_process.spawn('sleep', ['60'], { detached: true }); console.log(String(child.pid))`;
    const running = launch(`${process.execPath} -e "${daemon}; process.exit()"; echo orphaned; sleep 600`);
    await until(() => events().length >= 3);
    const pid = Number((events()[1] as { line: string }).line);
    running.signal('SIGSTOP');
    await until(() => processState(pid) === 'stopped');
    await running.stop();
    await until(() => processState(pid) === 'gone');
  });

  it('keeps its first and last lines, and counts those between', () => {
    const journal = new ReplicaJournal(history, 'r1', 'lines');
    for (let i = 0; i < 2 * KEPT_EVENTS + 7; i++) journal.add({ kind: 'output', line: String(i) });
    journal.flush();
    assert.equal(events().length, 2 * KEPT_EVENTS + 1);
    assert.deepEqual(events().slice(KEPT_EVENTS - 1, KEPT_EVENTS + 2), [
      { kind: 'output', line: String(KEPT_EVENTS - 1) },
      { kind: 'omitted', count: 7, what: 'lines' },
      { kind: 'output', line: String(KEPT_EVENTS + 7) },
    ]);
  });
});
