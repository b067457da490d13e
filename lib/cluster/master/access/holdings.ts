// Who may give a stored archive or upload to a task. A checksum or id gives no right: a team holds a file once it has
// sent all the bytes.
import { ADMIN_LAUNCH, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { ownCodec, type StoredFile, type api } from '../../../protocol/wire/index.js';

export const SOFTWARE_NAMESPACE = 'software';
export const UPLOAD_NAMESPACE = 'uploads';
const SOFTWARE = ownCodec<api.StoredSoftware>('tepui.v1.StoredSoftware');
const UPLOAD = ownCodec<api.StoredUpload>('tepui.v1.StoredUpload');

/** Returns the team that holds what the caller sends. Undefined if policies are not enforced. */
export function teamOf(access: Access): string | undefined {
  return access.uidOwnerIn([]);
}

/** An admin holds every file. An upload that does not exist counts as held, since nobody can guess a later upload's id. */
export function holdsFile({ store }: StateMachine, access: Access, { kind, id }: StoredFile): boolean {
  if (access.allows('task.launch', ADMIN_LAUNCH)) return true;
  const record = store.get(kind === 'upload' ? UPLOAD_NAMESPACE : SOFTWARE_NAMESPACE, id);
  if (record === null) return kind === 'upload';
  const stored = (kind === 'upload' ? UPLOAD : SOFTWARE).decode(record.value);
  const teams = 'teams' in stored ? stored.teams : [stored.team];
  return stored.principal === access.principal.name || teams.some((team) => team === teamOf(access));
}

/** An archive of another team gets the same error as one that nobody has sent. */
export function fileRefusal({ kind, id }: StoredFile): TepuiError {
  return kind === 'upload'
    ? new TepuiError('PERMISSION_DENIED', `upload ${id} belongs to another team; upload the files yourself`)
    : new TepuiError(
        'SOFTWARE_MISSING',
        `your team has not sent the archive ${id} to the masters; \`tepui install\` and \`tepui upgrade\` send it`,
      );
}

export function isUploadComplete({ store }: StateMachine, id: string): boolean {
  const record = store.get(UPLOAD_NAMESPACE, id);
  const head = record && UPLOAD.decode(record.value);
  return head !== null && head.stored === head.size;
}
