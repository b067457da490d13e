// Commits changes to the records that hold the state of each volume's drills (test restores).
import { updateRecords, type Replica } from '../../../consensus/replica/index.js';
import { WRITES_PER_COMMIT } from '../history.js';
import type { BackupParts } from '../parts.js';
import {
  backupsWrite,
  drillKey,
  readDrill,
  readSettings,
  type DrillRecord,
  type BackupItem,
} from '../../orchestrator/volumes/index.js';

/** Applies `change` to the volumes' drill records, creating missing ones. With a `term`, only its leader can commit. */
export async function updateDrills(
  { replica, clock }: BackupParts,
  subjects: readonly BackupItem[],
  change: (record: DrillRecord) => DrillRecord,
  term: number = 0,
): Promise<void> {
  for (let at = 0; at < subjects.length; at += WRITES_PER_COMMIT)
    await updateRecords(replica, (stateMachine) => {
      const { location } = readSettings(stateMachine)!;
      const writes = subjects.slice(at, at + WRITES_PER_COMMIT).map(({ name, role }) => {
        const key = drillKey({ name, role });
        const record = readDrill(stateMachine, key) ?? { name, role, location, sinceMs: clock.wallMs() };
        return backupsWrite(stateMachine, key, change({ ...record, hasJustEnded: undefined }));
      });
      return { kind: 'records-write', term, writes };
    });
}

/** Deletes as many of these drill records as fit into one commit. That commit wakes the scheduler, which deletes more. */
export async function deleteDrills(replica: Replica, keys: readonly string[]): Promise<void> {
  if (keys.length > 0)
    await updateRecords(replica, (stateMachine) =>
      keys.slice(0, WRITES_PER_COMMIT).map((key) => backupsWrite(stateMachine, key, null)),
    );
}
