import type { Clock, Logger, Timers } from '../../../base/primitives/index.js';
import type { VolumeDirectory } from '../../../protocol/wire/index.js';
import type { SpaceSettings } from '../backups/staging/space.js';
import type { Limitation } from '../../tasks/supervisor/port.js';
import type { Container } from '../../tasks/isolation/types.js';
import type { VolumeStore } from '../volumes/store.js';
import type { VolumeDirectoryUsers } from '../volumes/users.js';
import type { Serial } from './serial.js';
import type { SetDisk, SpaceNeed } from './store/disk.js';
import type { CopySetSnapshots } from './store/snapshots.js';
import type { StateFile } from './store/state.js';
import type { CopyIdentity } from './stream/identity.js';

/** The agent's services and settings that copy sets use. */
export interface CopyPorts {
  readonly agentId: () => string | null;
  readonly bootId: string;
  readonly store: VolumeStore;
  readonly users: VolumeDirectoryUsers;
  /** Returns whether a task that the agent has lost track of may still be using the volume. */
  readonly mayBeUsed: (volume: VolumeDirectory) => boolean;
  readonly kill: (container: Container, limitation: Limitation) => void;
  readonly settings: SpaceSettings;
  readonly enforcesSize: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** The state, disk and snapshots of one copy set, which all of its components share. */
export interface SetParts extends CopyPorts {
  readonly directory: string;
  readonly identity: CopyIdentity;
  readonly state: StateFile;
  readonly disk: SetDisk;
  readonly snapshots: CopySetSnapshots;
  /** Serializes promotions, demotions, changes of the set's volumes, and the arrival of snapshots. */
  readonly serial: Serial;
  readonly need: () => SpaceNeed;
  /** Aborts when the agent exits, or the set is deleted. */
  readonly closed: AbortSignal;
}
