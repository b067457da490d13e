import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { utf8Encode, type MemberId, type NodeId } from '../../lib/base/primitives/index.js';
import {
  DEFAULT_LIMITS,
  StateMachine,
  encodeCommand,
  encodeEntry,
  encodeSubBatch,
  type Command,
} from '../../lib/consensus/state/index.js';
import { archiveBytes, type ArchiveOrigin } from '../../lib/consensus/storage/archive/index.js';
import type { StorageRecord, StateSnapshot } from '../../lib/consensus/storage/index.js';
import { C1, group, openFormed } from '../unit/consensus/storage/helpers.js';
import { MemoryDisk } from './storage/memory-disk.js';

export const ORIGIN: ArchiveOrigin = {
  clusterId: C1,
  generation: 0,
  member: 'm1' as MemberId,
  release: '0.1.0',
  createdAtMs: 1_700_000_000_000,
};

/** Returns a pinned state flush of these records, which need not be valid for the state machine. */
export async function snapshotOfRecords(records: readonly StorageRecord[]): Promise<StateSnapshot> {
  const directory = await openFormed(new MemoryDisk());
  const meta = {
    index: 7,
    term: 2,
    revision: 70,
    configuration: group,
    digest: '0123456789abcdef',
    chain: new Uint8Array(16),
  };
  await directory.state.writeFlush(meta, records, []);
  return directory.state.openSnapshot();
}

export function record(table: number, key: string, value: Uint8Array | string): StorageRecord {
  return { table, key: utf8Encode(key), value: typeof value === 'string' ? utf8Encode(value) : value };
}

export async function bytesOf(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const piece of pieces) parts.push(piece);
  return Buffer.concat(parts);
}

/** Writes a snapshot file into `directory`; returns its path. */
export async function writeArchive(
  directory: string,
  snapshot: StateSnapshot,
  origin: ArchiveOrigin = ORIGIN,
): Promise<string> {
  const file = path.join(directory, 'cluster.snapshot');
  writeFileSync(file, '');
  for await (const piece of archiveBytes(origin, snapshot)) appendFileSync(file, piece);
  return file;
}

/** Returns log entries that found a cluster of three masters and create the znodes `/n0`, `/n1` and so on. */
export function sampleEntries(nodes: number): Uint8Array[] {
  const proposer = 'm1@0000000000000001' as NodeId;
  const member = (n: number): Command => ({
    kind: 'member-info',
    node: `m${n}@000000000000000${n}` as NodeId,
    member: `m${n}` as MemberId,
    listeners: { http: '', grpc: '', peer: '', zookeeper: '' },
    release: '0.1.0',
    commandLevel: 1,
    memoryBudgetBytes: 2 ** 30,
  });
  const commands: Command[] = [
    { kind: 'cluster-init', clusterId: C1, limits: DEFAULT_LIMITS },
    member(1),
    member(2),
    member(3),
    ...Array.from({ length: nodes }, (_, i): Command => {
      return { kind: 'tree-create', path: `/n${i}`, data: utf8Encode(`data ${i}`) };
    }),
  ];
  return commands.map((command, i) =>
    encodeEntry(1_700_000_000_000 + i, [encodeSubBatch(proposer, 1, i + 1, [encodeCommand(command)])]),
  );
}

/** Writes the snapshot file of the cluster c1, with masters m1 to m3 and some znodes. Returns its path. */
export async function clusterArchive(
  directory: string,
  nodes: number = 3,
  origin: Partial<ArchiveOrigin> = {},
): Promise<string> {
  const stateMachine = new StateMachine(DEFAULT_LIMITS);
  const entries = sampleEntries(nodes);
  for (const [i, data] of entries.entries()) stateMachine.apply(i + 2, 3, data);
  return archiveOf(directory, stateMachine, origin);
}

/** Writes the snapshot file of a state machine that has never been flushed. */
export async function archiveOf(
  directory: string,
  stateMachine: StateMachine,
  origin: Partial<ArchiveOrigin> = {},
): Promise<string> {
  const flush = stateMachine.beginFlush(stateMachine.appliedIndex, stateMachine.appliedTerm);
  while (!flush.encodeSlice(1000));
  const { index, term, revision, digest } = flush;
  const disk = await openFormed(new MemoryDisk());
  const meta = { index, term, revision, digest, configuration: group, chain: new Uint8Array(16) };
  await disk.state.writeFlush(meta, flush.records, flush.deletions);
  return writeArchive(directory, disk.state.openSnapshot(), { ...ORIGIN, ...origin });
}
