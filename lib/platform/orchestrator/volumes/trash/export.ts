import type { Access } from '../../../../protocol/auth/index.js';
import { TepuiError } from '../../../../base/primitives/index.js';
import { currentState } from '../../../../consensus/replica/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { callVolumes, type VolumeParts } from '../agent-calls.js';
import { entryTarget, findEntry } from './entries.js';

/** Handles one call of an export whose request has `from_trash`. */
export async function exportEntry(
  parts: VolumeParts,
  access: Access,
  verb: api.VolumeCallVerb,
  request: api.TransferRequest,
): Promise<api.TransferReply> {
  if (!['START_EXPORT', 'READ', 'CLOSE'].includes(verb))
    throw new TepuiError('INVALID_ARGUMENT', 'from_trash is only for exports');
  await currentState(parts.replica);
  const entry = await findEntry(parts, access, request);
  if (entry === undefined) throw new TepuiError('NOT_IN_TRASH', `the trash has no entry ${request.id}`);
  const target = entryTarget(parts, access, entry);
  // Only `check` writes to the audit log, so call it for the start and for a denial, and not for each part.
  if (verb === 'START_EXPORT' || !access.allows('volume.export', target))
    access.check('volume.export', target);
  const answer = await callVolumes(parts, entry.agent, {
    verb,
    volume: { id: entry.id, instance: 0, root: '' },
    trash_entry: entry.id,
    transfer: `client/${request.transfer}`,
    offset: request.offset,
  });
  return answer.transfer!;
}
