// Gives an export a point-in-time view of a volume.
import fs from 'node:fs';
import { TepuiError, repeat } from '../../../base/primitives/index.js';
import type { VolumeDirectory } from '../../../protocol/wire/index.js';
import type { TreeReader } from '../../common/confined/index.js';
import { findMemberPlaces } from '../copies/store/layout.js';
import { VolumeCapture } from './capture.js';
import type { FilesParts } from './files.js';
import { diskReserve, spaceShortage } from './staging/space.js';
import { newExportTag, removeWorkspace } from './staging/workspace.js';

const SPACE_LOOK_MS = 250;

export interface VolumeMoment {
  /** The directory to read. */
  readonly files: Promise<string>;
  /** Throws VOLUME_IN_USE if the files that `reader` has read may not all be from one point in time. */
  check(reader: TreeReader): void;
  close(): void;
}

export function openMoment(parts: FilesParts, volume: VolumeDirectory): VolumeMoment {
  const { store, users, guard } = parts;
  const directory = store.open(volume);
  const isIdle = !users.isWritten(directory) && !guard.mayBeUsed(volume);
  return isIdle ? inPlace(parts, directory) : captured(parts, directory);
}

/** Returns a view that reads an idle volume directly. If a writer starts meanwhile, it runs and the export fails. */
function inPlace({ users }: FilesParts, directory: string): VolumeMoment {
  let hasWriter = false;
  const release = users.holdAgainstWriters(directory, () => {
    hasWriter = true;
    release();
  });
  return {
    files: Promise.resolve(directory),
    check(reader) {
      // Check the writers too, since a running executor gets the volume of its next task without waiting.
      if (hasWriter || users.writersOf(directory).length > 0)
        throw new TepuiError(
          'VOLUME_IN_USE',
          'a task has started on the volume during the export; export it again',
        );
      checkUnchanged(reader);
    },
    close: release,
  };
}

/** Reads a volume from a snapshot or staging copy, which is deleted if the disk runs short. */
function captured(parts: FilesParts, directory: string): VolumeMoment {
  const { settings, timers, logger } = parts;
  const [tag, ended] = [newExportTag(), new AbortController()];
  const disk = findMemberPlaces(directory)?.host ?? directory;
  const reserve = diskReserve(disk, settings);
  const files = new VolumeCapture(parts, ended.signal, tag).take([directory]).then((results) => {
    const { copy, inconsistency } = results.get(directory)!;
    if (inconsistency !== '') throw refusal(withoutRemedy(inconsistency));
    ended.signal.throwIfAborted();
    const timer = repeat(timers, SPACE_LOOK_MS, () => {
      const shortage = fs.existsSync(disk) ? spaceShortage(disk, reserve) : null;
      if (shortage !== null) end(refusal(withoutRemedy(shortage)));
    });
    ended.signal.addEventListener('abort', () => timer.cancel());
    return copy!;
  });
  function end(reason?: TepuiError): void {
    if (ended.signal.aborted) return;
    ended.abort(reason);
    Promise.allSettled([files])
      .then(() => removeWorkspace(directory, tag))
      .catch((error: unknown) =>
        logger.warn({ directory, error: String(error) }, 'cannot clean up after an export'),
      );
  }
  return {
    files,
    check(reader) {
      ended.signal.throwIfAborted();
      checkUnchanged(reader);
    },
    close: () => end(),
  };
}

function checkUnchanged({ changed, notes }: TreeReader): void {
  if (changed) throw refusal(notes.lines().join('; '));
}

/** Drops a message's last sentence, since the remedies for a backup do not fit an export. */
function withoutRemedy(text: string): string {
  return text.slice(0, text.lastIndexOf('. '));
}

function refusal(cause: string): TepuiError {
  return new TepuiError(
    'VOLUME_IN_USE',
    `the volume cannot be exported as of one moment: ${cause}. Stop what writes to it, or accept files from different moments with --allow-inconsistent`,
  );
}
