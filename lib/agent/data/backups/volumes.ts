// Backs up some volumes: first their files, and then their dumps.
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { ORCHESTRATOR_ID } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Containers } from '../../tasks/isolation/containers.js';
import type { Locator } from '../../tasks/logs/locator.js';
import { NestedProcess } from '../../tasks/nested/process.js';
import { openPipes } from '../../tasks/nested/stdio.js';
import { identityOf, thisPlatform } from '../../common/platform/index.js';
import { killDescendants } from '../../tasks/processes/descendants.js';
import { dumpOutput } from './dump.js';
import { FilesBackup, type BackupRun, type FilesParts, type BackupFilesResult } from './files.js';

const LONGEST_DUMP_MS = 7 * 24 * 3_600_000;
/** An environment variable with a new value for each dump, by which the dump command's descendants are found. */
const RUN_VARIABLE = 'TEPUI_DUMP_ID';

export interface VolumeBackupParts extends FilesParts {
  readonly containers: Containers;
  readonly locator: Locator;
}

export async function backUpVolumes(
  parts: VolumeBackupParts,
  run: BackupRun,
  sources: readonly api.BackupCallSource[],
): Promise<BackupFilesResult[]> {
  const { store, users } = parts;
  const withFiles = sources.filter(({ files }) => files);
  // Hold the volumes, so that they are not deleted during the backup.
  const releases = withFiles.map(({ volume }) => users.hold(store.pathOf(volume!), 'read'));
  const saved = await new FilesBackup(parts, run).save(withFiles).finally(() => {
    for (const release of releases) release();
  });
  const outcomes: BackupFilesResult[] = [];
  for (const source of sources) {
    const files = saved.get(source) ?? {};
    const dump = await saveDump(parts, run, source).catch((error: Error): BackupFilesResult => ({
      failure: error.message,
    }));
    outcomes.push({ ...dump, ...files, name: source.name, bytes: (files.bytes ?? 0) + (dump.bytes ?? 0) });
  }
  return outcomes;
}

async function saveDump(
  { containers, locator, timers }: VolumeBackupParts,
  run: BackupRun,
  { name, size_mb, dump, dump_task_id, dump_timeout_ms, dump_without_root }: api.BackupCallSource,
): Promise<BackupFilesResult> {
  if (dump.length === 0) return {};
  run.signal.throwIfAborted();
  const container = locator.container({
    framework_id: ORCHESTRATOR_ID,
    task_id: dump_task_id,
    executor_id: '',
    launch_revision: 0,
    terminal: false,
  });
  // Refuse an executor's container, which the locator returns if a pod's task has exited. It runs as the agent's user.
  if (container === undefined || container.pid === null || container.executor !== undefined)
    return {
      failure:
        'the instance that runs the dump command is not running. Start its service, or remove `backup.dump`',
    };
  if (dump_without_root === true && containers.runsAsRoot(container))
    return {
      failure:
        "the dump was skipped, since the task's user has uid 0 or group 0 on its host. Set the dump as someone with `task.exec` as root",
    };
  const dumpId = randomUUID();
  const command = new NestedProcess(
    containers.inside(container, { file: dump[0]!, argv: dump, env: { [RUN_VARIABLE]: dumpId } }),
    openPipes(fs.statSync(container.sandbox)),
    true,
  );
  // Ignore unhandled errors of the stream, since restic may fail before it reads.
  const from = dumpOutput(command, timers).on('error', () => {});
  const timeoutMs = dump_timeout_ms || LONGEST_DUMP_MS;
  const late = new AbortController();
  const timer = timers.after(timeoutMs, () => late.abort());
  try {
    const progress = (done: number): void => run.progress(name, done, done);
    const { id, bytes } = await run
      .repository(AbortSignal.any([run.signal, late.signal]))
      .save({ name, kind: 'dump', run: run.id, sizeMb: size_mb, from, progress });
    return { dump_id: id, bytes };
  } catch (error) {
    if (!late.signal.aborted) throw error;
    return {
      failure: `the dump did not end within ${timeoutMs / 1000} s. Make it faster, or raise \`backup.dumpTimeout\``,
    };
  } finally {
    timer.cancel();
    stopDump(command, `${RUN_VARIABLE}=${dumpId}`);
    from.destroy();
  }
}

function stopDump(command: NestedProcess, variable: string): void {
  if (command.waitStatus !== null || command.pid === undefined) return;
  const leader = identityOf(thisPlatform(), command.pid);
  command.stop();
  if (leader !== undefined)
    void command.wait(new AbortController().signal).then(() => killDescendants(leader, variable));
}
