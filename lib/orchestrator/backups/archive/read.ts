// Reads archives from the repositories, and asks the agents how long their databases have been idle.
import type { AgentId } from '../../../base/index.js';
import { Archive, archiveName, isBase, type IdleMark, type StoredBackup } from '../../../restic/index.js';
import type { api } from '../../../wire/index.js';
import { askEach, callVolumes } from '../../volumes/agent-calls.js';
import { volumesUnder } from '../../volumes/stored.js';
import { parseVolumeName, type Volume } from '../../volumes/volume.js';
import type { BackupParts } from '../parts.js';
import { PROTOCOL_OF_ARCHIVES } from '../records.js';
import { hasArchive, spoolOf, type Subject } from '../subjects.js';

/** A host that has just died still counts as connected. */
const AGENT_PATIENCE_MS = 3_000;

/** The archives that these volumes of the role have, by their specs or by `backups`. */
export async function readArchives(
  parts: BackupParts,
  role: string,
  volumeNames: readonly string[],
  backups: readonly StoredBackup[],
): Promise<Archive[]> {
  const spooling = [...new Set(volumeNames.map((name) => parseVolumeName(name).name))]
    .flatMap((name) => volumesUnder(parts.view.world(), name))
    .filter((one) => one.role === role && spoolOf(one) !== undefined);
  const known = new Set([...spooling, ...backups.filter(isBase)].map(({ name }) => archiveName(name)));
  const names = [...new Set(volumeNames.map(archiveName))].filter((name) => known.has(name));
  if (names.length === 0) return [];
  const [reports, batches] = await Promise.all([
    askEach(spooling, (volume) => reportOn(parts, volume)),
    parts.repositories.listBatches(role),
  ]);
  const marksOf = (name: string): IdleMark[] =>
    reports.flatMap((one) =>
      one?.state && archiveName(one.name) === name ? { ...one.state, untilMs: one.state.until_ms } : [],
    );
  return Promise.all(names.map((name) => Archive.read(name, backups, batches, marksOf(name))));
}

export async function describeArchives(
  parts: BackupParts,
  subjects: readonly Subject[],
): Promise<api.ArchiveSpans[]> {
  const archived = subjects.filter(hasArchive);
  const byRole = [...new Set(archived.map(({ role }) => role))].map(async (role) => {
    const names = archived.flatMap((one) => (one.role === role ? one.name : []));
    return (await readArchives(parts, role, names, await parts.repositories.list(role))).map((one) => ({
      name: one.name,
      role,
      spans: one.spans().map(({ fromMs, untilMs }) => ({ from_ms: fromMs, until_ms: untilMs })),
    }));
  });
  return (await Promise.all(byRole)).flat();
}

function reportOn(parts: BackupParts, { name, place }: Volume): Promise<api.ArchiveReport | undefined> {
  const agent = place && parts.replica.machine.agents.get(place.agentId as AgentId);
  if (agent?.status.kind !== 'connected' || agent.protocol < PROTOCOL_OF_ARCHIVES)
    return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const timer = parts.timers.after(AGENT_PATIENCE_MS, () => resolve(undefined));
    void callVolumes(parts, agent, { verb: 'ARCHIVE', archive: { only_report: true } })
      .then(
        ({ archives }) => resolve(archives.find((one) => one.name === name)),
        () => resolve(undefined),
      )
      .finally(() => timer.cancel());
  });
}
