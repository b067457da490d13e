// The records of what is left to do after `tepui init --from-backup`. Each is deleted when its work is done, and the
// main one last.
import { utf8Decode, utf8Encode } from '../../../base/primitives/index.js';
import type { StoredBackup } from '../../../workloads/restic/index.js';
import type { StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import { instanceVolumeName, isRehearsal, type HolderRef } from '../../orchestrator/volumes/index.js';
import { NAMESPACE, encodeRecord, type Owner, type Write } from '../../orchestrator/engine/index.js';

const REBUILD_NAMESPACE = 'rebuild';
const HELD_PREFIX = 'held/';
const LOST_PREFIX = 'lost/';
export const MAIN_KEY = 'main';

export interface Rebuild {
  /** When the state was saved. */
  readonly backupMs: number;
  /** The agents of the lost cluster. Those with volumes come first. */
  readonly oldAgents: readonly { readonly id: string; readonly name: string }[];
  /** Maps each old agent's id to the id of the new agent that gets its volumes. Absent while agents are awaited. */
  readonly successors?: Readonly<Record<string, string>>;
  readonly registries: readonly PackagedRegistry[];
}

/** An installed package that serves images. */
export interface PackagedRegistry {
  readonly manager: string;
  readonly service: string;
  readonly portName: string;
  readonly formerAddresses: readonly string[];
  /** The names of the secrets with the registry's certificate, key and user list. */
  readonly secrets: Readonly<Record<'cert' | 'key' | 'users', string>>;
}

/** The masters' gRPC and ZooKeeper addresses, each list comma-separated, as a package writes them into its specs. */
export type MasterAddresses = Readonly<Partial<Record<'grpc' | 'zk', string | undefined>>>;

/**
 * A service or job that the rebuild has yet to restart, or a service in whose spec it must replace the masters'
 * addresses.
 */
export interface HeldWorkload {
  readonly owner: Owner;
  /** Whether the rebuild starts the service or job. False if it was already stopped or paused in the saved state. */
  readonly resumes: boolean;
  readonly masters?: MasterAddresses | undefined;
}

export interface LostVolume {
  readonly name: string;
  readonly path: string;
  readonly sizeMb: number;
  /**
   * Where the volume's files come from. With `missing` and `dump-only`, the volume stays lost until the operator
   * decides.
   */
  readonly source: 'backup' | 'opted-out' | 'was-empty' | 'missing' | 'dump-only';
  readonly backup: StoredBackup | undefined;
}

/** The volumes of one holder (a service's instance or a shared volume) that are still placed on an old agent. */
export interface LostHolder {
  readonly holder: HolderRef;
  /** The name by which commands refer to all these volumes. */
  readonly name: string;
  readonly volumes: readonly LostVolume[];
  readonly role: string;
  readonly isShared: boolean;
  /** Whether a spec still declares the volumes. If not, they are restored only to keep their data. */
  readonly isDeclared: boolean;
  readonly oldAgentId: string;
}

export interface RebuildState extends Rebuild {
  readonly isRehearsal: boolean;
  readonly held: readonly HeldWorkload[];
  readonly lost: readonly LostHolder[];
}

/** The writes of one commit, to the rebuild's records and to the orchestrator's. */
export interface RebuildCommit {
  readonly rebuild: readonly Write[];
  readonly orchestrator?: readonly Write[];
}

type Records = Pick<StateMachine, 'store'>;

export function heldKey(owner: Owner): string {
  return HELD_PREFIX + owner;
}

export function lostKey(holder: HolderRef): string {
  return LOST_PREFIX + instanceVolumeName(holder);
}

export function isRestorable({ volumes }: LostHolder): boolean {
  return volumes.every(({ source }) => source !== 'missing' && source !== 'dump-only');
}

export function isRebuilding({ store }: Records): boolean {
  return store.get(REBUILD_NAMESPACE, MAIN_KEY) !== null;
}

export function awaitsRebuild({ store }: Records, holder: HolderRef): boolean {
  return store.get(REBUILD_NAMESPACE, lostKey(holder)) !== null;
}

/** Reads the rebuild's records, or returns null if no rebuild is under way. */
export function readRebuild(stateMachine: Records): RebuildState | null {
  const values = (prefix: string): unknown[] =>
    stateMachine.store
      .list(REBUILD_NAMESPACE, prefix)
      .map(({ value }): unknown => JSON.parse(utf8Decode(value)));
  const [main] = values(MAIN_KEY) as Rebuild[];
  if (main === undefined) return null;
  return {
    ...main,
    isRehearsal: isRehearsal(stateMachine),
    held: values(HELD_PREFIX) as HeldWorkload[],
    lost: values(LOST_PREFIX) as LostHolder[],
  };
}

/** Converts a commit to record writes, each conditional on its record's present version. */
export function changeWrites(
  { store }: Records,
  { rebuild, orchestrator = [] }: RebuildCommit,
): RecordWrite[] {
  const write = (namespace: string, key: string, value: Uint8Array | null): RecordWrite => {
    return { namespace, key, expectedVersion: store.get(namespace, key)?.version ?? 0, value };
  };
  return [
    ...rebuild.map(({ key, value }) =>
      write(REBUILD_NAMESPACE, key, value && utf8Encode(JSON.stringify(value))),
    ),
    ...orchestrator.map(({ key, value }) => write(NAMESPACE, key, value && encodeRecord(value))),
  ];
}
