import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { readExitFile, writeExitFile } from '../../../../../lib/agent/tasks/supervisor/exit-file.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('exit.json', () => {
  const directory = tempDirectory();
  after(() => directory.remove());

  it('gives back the code or the signal of its own run', async () => {
    const atMs = 1_700_000_000_123;
    const code = { exit: { exitCode: 137, atMs }, killed: false };
    await writeExitFile(directory.path, 'run1', code);
    assert.deepEqual(await readExitFile(directory.path, 'run1'), code);
    const signal = { exit: { signal: 'SIGKILL', atMs }, killed: true };
    await writeExitFile(directory.path, 'run2', signal);
    assert.deepEqual(await readExitFile(directory.path, 'run2'), signal);
    assert.deepEqual(fs.readdirSync(directory.path), ['exit.json']);
  });

  it('is not believed where a task wrote what no process ends with', async () => {
    const good = { run: 'run', time: '2026-01-01T00:00:00Z' };
    const odd = [
      { exitCode: -1 },
      { exitCode: 0.5 },
      { exitCode: 256 },
      { signal: 'toString' },
      { exitCode: 0, time: 'never' },
    ];
    for (const fields of odd) {
      fs.writeFileSync(path.join(directory.path, 'exit.json'), JSON.stringify({ ...good, ...fields }));
      assert.equal(await readExitFile(directory.path, 'run'), undefined, JSON.stringify(fields));
    }
  });

  it('is written beside nothing that a task of another user points elsewhere', async () => {
    const victim = path.join(directory.path, 'victim');
    const sandbox = path.join(directory.path, 'sandbox');
    fs.mkdirSync(sandbox);
    fs.writeFileSync(victim, 'mine');
    fs.symlinkSync(victim, path.join(sandbox, '.exit.json.run'));
    const recorded = { exit: { exitCode: 0, atMs: 0 }, killed: false };
    await writeExitFile(sandbox, 'run', recorded);
    assert.equal(fs.readFileSync(victim, 'utf8'), 'mine');
    assert.deepEqual(await readExitFile(sandbox, 'run'), recorded);
  });

  it('neither blocks a later task supervisor nor fills its memory, whatever a task put in its place', async () => {
    const file = path.join(directory.path, 'exit.json');
    fs.rmSync(file, { force: true });
    execFileSync('mkfifo', [file]);
    let waited = false;
    // Lets go of a reader that waits for a writer, which no process could end with; itself it waits for nobody.
    const release = setTimeout(() => {
      waited = true;
      fs.closeSync(fs.openSync(file, 'r+'));
    }, 10_000);
    assert.equal(await readExitFile(directory.path, 'run'), undefined);
    clearTimeout(release);
    assert.equal(waited, false);
    fs.rmSync(file);
    fs.writeFileSync(file, `{"run":"run","exitCode":0,"time":"${' '.repeat(1 << 20)}"}`);
    assert.equal(await readExitFile(directory.path, 'run'), undefined);
  });

  it('is not believed when another run, or the task itself, wrote it', async () => {
    await writeExitFile(directory.path, 'old', { exit: { exitCode: 0, atMs: 0 }, killed: false });
    assert.equal(await readExitFile(directory.path, 'new'), undefined);
    for (const forged of ['{"exitCode":0}', '{"run":"new"}', '[]', 'null', '{', '']) {
      fs.writeFileSync(path.join(directory.path, 'exit.json'), forged);
      assert.equal(await readExitFile(directory.path, 'new'), undefined, forged);
    }
  });
});
