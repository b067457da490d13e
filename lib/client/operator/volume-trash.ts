import { volumesService, type api } from '../../protocol/wire/index.js';
import { camel, type Camel } from './camel.js';
import type { Invoke } from './services.js';

/** The files of one volume in an agent's trash. protos/tepui/v1/volumes.proto describes the fields. */
export type TrashEntry = Camel<api.TrashEntry>;
type EntryId = Pick<TrashEntry, 'agentId' | 'id'>;
type Progress = Camel<api.RestoreVolumesReply>;

interface RestoreOptions {
  /** Restores the files into this other volume of the same role. It is allowed only with a single entry. */
  readonly into?: string | undefined;
  readonly dryRun?: boolean;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
}

const { methods } = volumesService;
const TIMEOUT_MS = 30_000;

/** The files of removed and replaced volumes, which their agents keep for a time, as `operator.volumeTrash`. */
export class VolumeTrash {
  private readonly invoke: Invoke;

  constructor(invoke: Invoke) {
    this.invoke = invoke;
  }

  /** Lists the trash of one agent, or by default of all connected agents, newest entry first. */
  async list(agentId?: string): Promise<Camel<api.ListTrashReply>> {
    return camel(await this.invoke(methods.listTrash, { agent_id: agentId }, TIMEOUT_MS));
  }

  /**
   * Puts the files of up to 8 entries back into their volumes, and restarts the instances that use those volumes.
   * Resolves with the state `done`, with `cancelled` if `signal` aborted the restore, or with `planned` for a dry run.
   */
  async restore(
    entries: readonly EntryId[],
    { into, dryRun, signal, onProgress }: RestoreOptions = {},
  ): Promise<Progress> {
    const ids = entries.map(({ agentId, id }) => ({ agent_id: agentId, id }));
    for (;;) {
      const request = { entries: ids, into, dry_run: dryRun, cancel: signal?.aborted };
      const progress = camel(await this.invoke(methods.restoreVolumes, request, TIMEOUT_MS));
      if (['done', 'cancelled', 'planned'].includes(progress.state)) return progress;
      onProgress?.(progress);
    }
  }

  /** Deletes an entry's files for good. Resolves with false if the trash does not have the entry. */
  async purge({ agentId, id }: EntryId): Promise<boolean> {
    return (await this.invoke(methods.purgeVolume, { agent_id: agentId, id }, TIMEOUT_MS)).found;
  }
}
