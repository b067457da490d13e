import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import type { ConformanceRig } from '../rig.js';

export function fileCases(rig: ConformanceRig): void {
  it("returns a value, a failure's standard error, and logs", async () => {
    const a = await rig.scheduler('r1', 'start', 'values');
    const run = (id: string, command: string) => a.ask('run', { spec: { id, command } });
    const [short, long, empty, failed] = await Promise.all([
      run('short', 'echo hello; printf é > "$TEPUI_RESULT"'),
      run('long', 'printf %5000s x > "$TEPUI_RESULT"'),
      run('empty', ': > "$TEPUI_RESULT"'),
      run('failed', 'echo no luck >&2; exit 3'),
    ]);
    assert.deepEqual(
      [short['value'], long['value'], empty['value'], failed['value']],
      ['é', 'x'.padStart(5000), '', null],
    );
    assert.deepEqual([failed['state'], failed['exitCode']], ['TASK_FAILED', 3]);
    assert.match(String(failed['stderr']), /no luck/);
    assert.match(String((await a.ask('logs', { task: 'short' }))['text']), /^hello$/m);
    assert.deepEqual(await a.ask('tasks', { state: 'failed' }), { tasks: ['failed'] });
  });

  it('gives a directory the checksum that it has in every language, and brings it back', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'connect', 'archive'), rig.gates()];
    const [source, copy, longName] = [gates.file('source'), gates.file('new/copy'), 'é'.repeat(60)];
    mkdirSync(`${source}/a`, { recursive: true });
    writeFileSync(`${source}/a/run`, 'hi\n', { mode: 0o700 });
    const ignored = { '.env': 'secret', '.gitignore': '*.pyc\n.gitignore\n', 'a/x.pyc': '' };
    for (const [name, text] of Object.entries({ 'a.txt': '', [longName]: 'x', ...ignored }))
      writeFileSync(`${source}/${name}`, text);
    symlinkSync(longName, `${source}/link`);
    const sha256 = 'ae3a3db909ce6be92195a85cbdc0cbbe483f00a86596de25b7f9a3cd5494d7a2';
    const file = { sha256, size: 6656, directory: true, executable: false };
    assert.deepEqual(await a.ask('upload', { path: source }), { file });
    for (let i = 0; i < 2; i++) assert.deepEqual(await a.ask('download', { file, path: copy }), {});
    assert.deepEqual(await a.ask('upload', { path: copy }), { file });
    assert.equal((await a.ask('download', { file, path: source }))['error'], 'INVALID_ARGUMENT');
    assert.ok(existsSync(`${source}/.env`), 'a directory with other content stays');
  });

  it('refuses to upload a directory with a file that Git ignores', async () => {
    const [a, source] = [await rig.scheduler('r1', 'connect', 'ignored'), rig.gates().file('project')];
    mkdirSync(source);
    for (const name of ['.gitignore', 'a.csv', 'b.csv']) writeFileSync(`${source}/${name}`, 'b.csv');
    assert.equal((await a.ask('upload', { path: source }))['error'], 'INVALID_ARGUMENT');
  });

  it('passes files from the program through two tasks and back, beside a leader kill', async () => {
    const [a, gates] = [await rig.scheduler('r1', 'connect', 'files'), rig.gates()];
    const [bytes, path] = [randomBytes(5_500_000), gates.file('data')];
    writeFileSync(path, bytes, { mode: 0o755 });
    const [{ file }] = await Promise.all([a.ask('upload', { path }), rig.cluster.killLeader()]);
    const output = async (command: string, input: unknown): Promise<object> => {
      const result = await a.ask('run', { spec: { command, inputs: { in: input }, outputs: ['out'] } });
      assert.equal(result['state'], 'TASK_FINISHED', JSON.stringify(result));
      return (result['outputs'] as { out: object }).out;
    };
    const directory = await output('mkdir out; cp in out/data', file);
    const twice = await output('test -x in/data && cat in/data in/data > out && chmod +x out', directory);
    assert.deepEqual(await a.ask('download', { file: twice, path }), {});
    assert.ok(readFileSync(path).equals(Buffer.concat([bytes, bytes])) && statSync(path).mode & 0o100);

    const missing = { ...twice, sha256: '0'.repeat(64) };
    assert.equal((await a.ask('download', { file: missing, path }))['error'], 'FILE_MISSING');
    assert.equal(statSync(path).size, 2 * bytes.length);
  });
}
