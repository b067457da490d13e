// Cancels backups by marking their runs as ended in the records. The leader then stops them, and ignores late results.
import type { Access } from '../../protocol/auth/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { currentState } from '../../consensus/replica/index.js';
import type { api } from '../../protocol/wire/index.js';
import { cancelAgentWork } from './agent-work.js';
import { withRunCancelled, updateHistories } from './history.js';
import type { BackupParts } from './parts.js';
import { findSubjects } from './status.js';
import { activeSettings, dueMs, listSubjects, type BackupItem } from '../orchestrator/volumes/index.js';

/** Cancels the named volumes' running and due backups, and those of the volumes that are being saved together with them. */
export async function cancelBackups(
  parts: BackupParts,
  access: Access,
  name: string,
): Promise<api.BackupsChange> {
  if (name === '')
    throw new TepuiError('INVALID_ARGUMENT', 'name the volume whose backup is to be cancelled');
  const settings = activeSettings(await currentState(parts.replica));
  const named = await findSubjects(parts, access, name);
  for (const { kind, role, name: id } of named)
    if (kind === 'volume') access.check('volume.export', { role, id });
    else access.check('backup.configure');
  const nowMs = parts.clock.wallMs();
  const isOpen = (one: BackupItem): boolean =>
    one.history?.running !== undefined || (settings !== undefined && dueMs(one, settings) <= nowMs);
  const keys = new Set(named.map(({ key }) => key));
  const agentByRun = new Map(
    named.flatMap(({ history, volume }) =>
      history?.running ? [[history.running.id, volume?.place?.agentId] as const] : [],
    ),
  );
  const open = (await listSubjects(parts)).filter(
    (one) => (keys.has(one.key) || agentByRun.has(one.history?.running?.id ?? '')) && isOpen(one),
  );
  const index = await updateHistories(parts.replica, open, (history, subject) =>
    history && isOpen({ ...subject, history }) ? withRunCancelled(history, nowMs) : history,
  );
  // Tell the agents directly, since a new leader would not know of these runs.
  await Promise.all([...agentByRun].map(([id, agentId]) => cancelAgentWork(parts, agentId, id)));
  return { index, names: open.map((one) => one.name) };
}
