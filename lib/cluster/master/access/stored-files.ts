// Who holds a file of the store of tasks' files. The check of a launch needs this, and the store itself is a higher layer.
import { TepuiError } from '../../../base/primitives/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { ADMIN_LAUNCH, type Access } from '../../../protocol/auth/index.js';
import { ownCodec, type api } from '../../../protocol/wire/index.js';
import { teamOf } from './holdings.js';

export const FILES_NAMESPACE = 'files';
const STORED = ownCodec<api.StoredTaskFile>('tepui.v1.StoredTaskFile');

export function findFile({ store }: Pick<StateMachine, 'store'>, sha256: string): api.StoredTaskFile | null {
  const record = store.get(FILES_NAMESPACE, sha256);
  return record && STORED.decode(record.value);
}

/** Returns whether one of the caller's teams holds the file. An admin holds every file. */
export function isHeldBy(access: Access, { teams }: api.StoredTaskFile): boolean {
  const own = teamOf(access);
  if (own === undefined || teams.includes(own) || access.allows('task.launch', ADMIN_LAUNCH)) return true;
  return access.teamsAllowing?.('upload.write').some((team) => teams.includes(team)) ?? false;
}

/** Another team's file gets the same error as one that nobody has sent. */
export function unknownFile(sha256: string): TepuiError {
  return new TepuiError(
    'FILE_MISSING',
    `your team has no file ${JSON.stringify(sha256.slice(0, 12))} on the masters: it never sent one, or the file was deleted because no task named it. Upload it again, or forget the task that produced it and run that task again`,
  );
}
