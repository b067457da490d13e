import fs from 'node:fs';
import path from 'node:path';
import { TepuiError, orElse } from '../../../../base/primitives/index.js';
import type { ShutdownNotice, ShutdownStage } from '../../../../workloads/leases/index.js';
import { replaceFile } from '../../../../cluster/pki/index.js';
import { swapFile, syncDirectorySync } from '../../../../base/tools/index.js';
import type { VolumeDirectory, api, mesos } from '../../../../protocol/wire/index.js';
import { makeRoot, openToAll } from '../../../common/confined/index.js';
import type { TrashCause } from '../../volumes/trash.js';

export const STATE_FILE = 'state.json';
const DELETED = '.deleted';

export interface LocalSetMember {
  readonly name: string;
  readonly volume: VolumeDirectory;
  /** The directory that the volume would have outside a copy set. Any files there are left over, and are deleted. */
  readonly plain: string;
}

/** A volume's files that have been set aside in a copy set, and have yet to be copied to the trash. */
export interface OutgoingFiles {
  /** The files' path, relative to the set's mount point. */
  readonly files: string;
  readonly plain: string;
  readonly cause: TrashCause | undefined;
  readonly resource: mesos.Resource | undefined;
}

export interface SetState {
  /** The highest epoch that the agent knows. It is above the plan's once a failover has fenced the old primary here. */
  readonly epoch: number;
  readonly plan: api.CopySetPlan;
  /** Whether the masters want the set on this agent. */
  readonly isPlanned: boolean;
  /** The name of the writable subvolume. Null on a copy. */
  readonly live: string | null;
  /** The last epoch in which this agent was the primary. */
  readonly liveEpoch: number;
  readonly members: readonly LocalSetMember[];
  readonly outgoing: readonly OutgoingFiles[];
  /** The terms of the lease under which the primary may write. Absent if it needs no lease. */
  readonly lease?: api.LeaseGrant | undefined;
  /** How far the primary's shutdown has got. It stays set after a restart, until the leader has voided the notices. */
  readonly shutdown?: ShutdownStage | undefined;
  /** On a copy: the primary's latest shutdown notice. */
  readonly notice?: ShutdownNotice | undefined;
}

/** A copy set's `state.json`. One write of this file commits a promotion, a demotion or a change of the set's volumes. */
export class StateFile {
  value: SetState;
  private saved: string = '';
  private readonly directory: string;

  /** Starts a new state from `plan`. Without a plan, it reads the file, and throws DAMAGED if it cannot. */
  constructor(directory: string, plan?: api.CopySetPlan) {
    this.directory = directory;
    if (plan !== undefined) {
      const deleted = readJson(directory + DELETED) as SetState | undefined;
      this.value = {
        epoch: Math.max(plan.epoch, deleted?.epoch ?? 0),
        plan,
        isPlanned: true,
        live: null,
        liveEpoch: 0,
        members: [],
        outgoing: [],
      };
      return;
    }
    const file = path.join(directory, STATE_FILE);
    const found = readJson(file) as SetState | undefined;
    if (found?.plan === undefined)
      throw new TepuiError(
        'DAMAGED',
        `${file} cannot be read. Fail over to a copy, and move ${directory} away`,
      );
    this.value = found;
    this.saved = JSON.stringify(found);
  }

  /** Moves a deleted set's state file beside its directory. That keeps the epoch, which restored masters must not lower. */
  retire(): void {
    this.save();
    fs.renameSync(path.join(this.directory, STATE_FILE), this.directory + DELETED);
  }

  /** Changes the state in memory only, which works even on a full disk. The next `save` writes it. */
  assume(change: Partial<SetState>): void {
    this.value = { ...this.value, ...change };
  }

  /** Writes the state with `change`, which takes effect only once it is durable. */
  save(change: Partial<SetState> = {}): void {
    const value = { ...this.value, ...change };
    const text = JSON.stringify(value);
    if (text === this.saved) return;
    if (this.saved === '') {
      makeRoot(this.directory);
      openToAll(this.directory);
      for (const parent of ['..', '../..']) syncDirectorySync(path.join(this.directory, parent));
    }
    replaceFile(path.join(this.directory, STATE_FILE), text);
    this.value = value;
    this.saved = text;
  }
}

/** Parses a JSON file. Returns undefined if it is missing or torn. */
export function readJson(file: string): unknown {
  return orElse(undefined, () => JSON.parse(fs.readFileSync(file, 'utf8')));
}

/** Writes a JSON file that is safe to lose. It is not synced, and a failure is ignored. */
export async function writeHint(file: string, value: unknown): Promise<void> {
  await swapFile(file, JSON.stringify(value), { mode: 0o600 }).catch(() => {});
}
