import { nodeId, randomHex, type MemberId, type Random } from '../../base/primitives/index.js';
import type { WireSnapshotFacts } from '../../client/index.js';
import { readArchive } from '../../consensus/storage/archive/index.js';
import type { StorageRecord } from '../../consensus/storage/index.js';
import type { LoadedArchive } from './load-archive.js';
import { raises, recordCommands, runAlone } from './new-history.js';
import type { Revocations } from './revocations.js';

/** A snapshot file with a few records changed, as it is staged. */
export interface AmendedArchive {
  readonly facts: WireSnapshotFacts;
  /** Whether a record of the file is still part of it. */
  readonly keeps: (record: StorageRecord) => boolean;
  readonly added: readonly StorageRecord[];
}

/**
 * Modifies the state machine that was loaded from the archive. The written records get versions above `runningRevision`,
 * so that a later restore of another snapshot takes them for the newer ones.
 */
export async function amendArchive(
  file: string,
  { contents, stateMachine }: LoadedArchive,
  { writes, commands }: Pick<Revocations, 'writes' | 'commands'>,
  runningRevision: number,
  random: Random,
): Promise<AmendedArchive> {
  const { clusterId, createdAtMs, index, term, revision, digest } = contents.header;
  const facts = {
    file: contents.sum,
    clusterId,
    createdAtMs,
    index,
    revision,
    digest,
    records: contents.records,
  };
  if (writes.length + commands.length === 0) return { facts, keeps: () => true, added: [] };
  runAlone(stateMachine, index + 1, term, nodeId('restore' as MemberId, randomHex(random, 8)), [
    ...raises(runningRevision - revision),
    ...commands,
    ...recordCommands(writes),
  ]);
  const flush = stateMachine.beginFlush(index + 1, term);
  while (!flush.encodeSlice(Number.MAX_SAFE_INTEGER));
  const added = Array.from(flush.records);
  const replaced = new Set([...added, ...flush.deletions].map(idOf));
  const keeps = (record: StorageRecord): boolean => !replaced.has(idOf(record));
  let records = added.length;
  await readArchive(file, {
    begin: () => undefined,
    records: (some) => void (records += some.filter(keeps).length),
  });
  return { facts: { ...facts, revision: flush.revision, digest: flush.digest, records }, keeps, added };
}

function idOf({ table, key }: Pick<StorageRecord, 'table' | 'key'>): string {
  return `${table} ${Buffer.from(key).toString('latin1')}`;
}
