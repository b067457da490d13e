import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { VolumeCapture, type CapturedVolume } from '../../../lib/agent/data/backups/capture.js';
import { pauseContainers, type BackupPause } from '../../../lib/agent/data/backups/pause/pause.js';
import { KeptCopies } from '../../../lib/agent/data/backups/staging/kept-copies.js';
import { freezerOf } from '../../../lib/agent/tasks/isolation/cgroups/freezer.js';
import { readControl, removeCgroup, writeControl } from '../../../lib/agent/common/platform/cgroup-files.js';
import { SYSTEM } from '../../../lib/client/internal/index.js';
import { WAIT_MS } from '../../support/agent/limited-tasks.js';
import { eventually } from '../../support/eventually.js';
import { quiet } from '../../support/quiet.js';
import { tempDirectory } from '../../support/temp-directory.js';

const PAUSE = new URL('../../../lib/agent/data/backups/pause/pause.js', import.meta.url).href;
/** A hybrid host has both versions. */
const MOUNTS = fs
  .readFileSync('/proc/self/mounts', 'utf8')
  .matchAll(/^\S+ (\S+) (?:cgroup2 |cgroup \S*\bpids\b)/gm);

for (const [, mountPoint] of MOUNTS)
  describe(`the pause of a cgroup in ${mountPoint}`, () => {
    const cgroup = path.join(mountPoint!, `tepui-test-${process.pid}`);
    const target = { id: `test-${process.pid}`, cgroup };
    let directory: ReturnType<typeof tempDirectory>;
    let volume: string;
    let writer: ChildProcess;
    let membership: string | undefined;
    const logLength = (): number => fs.statSync(`${volume}/log`).size;

    beforeEach(async () => {
      directory = tempDirectory();
      volume = fs.mkdtempSync(`${directory.path}/`);
      fs.mkdirSync(`${cgroup}/inner`, { recursive: true });
      writer = spawn('sh', ['-c', 'while :; do /bin/echo >> log; done'], { cwd: volume });
      writeControl(`${cgroup}/inner`, 'cgroup.procs', String(writer.pid));
      membership = readControl(`/proc/${writer.pid}`, 'cgroup');
      await eventually(() => logLength() > 1, WAIT_MS);
    });
    afterEach(async () => {
      freezerOf(target).thaw();
      writer.kill('SIGKILL');
      await eventually(() => removeCgroup(cgroup), WAIT_MS);
      directory.remove();
    });

    async function capture(beforeFinalPass: (pause: BackupPause) => unknown): Promise<CapturedVolume> {
      const whilePaused = async (_: unknown, work: (pause: BackupPause) => Promise<void>): Promise<void> => {
        const pause = await pauseContainers([target]);
        await beforeFinalPass(pause);
        try {
          await work(pause);
        } finally {
          await pause.end();
        }
      };
      const parts = {
        writers: { whilePaused },
        settings: {},
        clock: SYSTEM.clock,
        timers: SYSTEM.timers,
        logger: quiet,
      };
      return (
        await new VolumeCapture(
          { ...parts, keptCopies: new KeptCopies(parts) },
          new AbortController().signal,
        ).take([volume])
      ).get(volume)!;
    }

    for (const signal of ['SIGKILL', 'SIGSTOP'] as const)
      it(`ends although the process that began it gets ${signal}`, async () => {
        const script = `import('${PAUSE}').then((it) => it.pauseContainers([${JSON.stringify(target)}])).then((it) => {
          fs.writeSync(1, String(it.failure)); process.kill(process.pid, '${signal}'); })`;
        const agent = spawn(process.execPath, ['-e', script]);
        try {
          assert.equal(String(await once(agent.stdout, 'data')), 'null');
          const length = logLength();
          await eventually(
            () => logLength() > length && readControl(`/proc/${writer.pid}`, 'cgroup') === membership,
            WAIT_MS,
          );
        } finally {
          agent.kill('SIGKILL');
        }
      });

    it('gives a copy of the moment at which it began', async () => {
      let length = 0;
      const { copy, inconsistency } = await capture(() => (length = logLength()));
      assert.deepEqual([inconsistency, fs.statSync(`${copy}/log`).size], ['', length]);
    });

    it('gives an inconsistent copy if it ends too soon', async () => {
      const { copy, inconsistency } = await capture(({ ended }) => ended);
      assert.match(inconsistency, /within a pause of 5 s/);
      assert.ok(fs.statSync(`${copy}/log`).size > 0);
    });

    it('gives an inconsistent copy if another process writes', async () => {
      const { inconsistency } = await capture(({ frozenAtWallMs }) =>
        eventually(() => {
          fs.appendFileSync(`${volume}/log`, 'x');
          return fs.statSync(`${volume}/log`).ctimeMs > frozenAtWallMs + 1;
        }, WAIT_MS),
      );
      assert.match(inconsistency, /"log" changed while/);
    });
  });
