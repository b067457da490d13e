import { TepuiError, repeat, type Timers } from '../../base/primitives/index.js';
import {
  RELAY_CHUNK_BYTES,
  volumesService,
  type Given,
  type Unary,
  type api,
} from '../../protocol/wire/index.js';
import { camel, type Camel } from './camel.js';
import type { Invoke } from './services.js';

/** A persistent volume on an agent. `VolumeStatus` in protos/tepui/v1/volumes.proto describes the fields. */
export type StoredVolume = Camel<api.VolumeStatus>;
/** A volume that an agent has on disk, but that the masters do not know. */
export type OrphanedVolume = Camel<api.OrphanStatus>;
/** What a failover would do, as returned by `VolumeData.planFailover`. */
export type FailoverPlan = Camel<api.FailoverPlan>;
/** The progress of a move, failover or adoption. `MoveStatus` in protos/tepui/v1/volumes.proto describes the fields. */
export type Move = Camel<api.MoveStatus>;
/** Identifies the volume of an export or import. */
export type VolumeAddress = Pick<StoredVolume, 'agentId' | 'id' | 'role'> & {
  /** Set to true to export an entry of the agent's trash. `id` is then the entry's id. */
  readonly fromTrash?: boolean;
};

export interface CopyResult {
  /** The size of the tar file. */
  readonly bytes: number;
  /** Descriptions of the files that were left out or changed. */
  readonly warnings: readonly string[];
}

type Step = (
  method: Unary<api.TransferRequest, api.TransferReply>,
  more?: Given<api.TransferRequest>,
) => Promise<api.TransferReply>;

const { methods } = volumesService;
/** The extra time for a failover call, during which the master waits for reports from the agents that hold copies. */
const REPORTS_MS = 2_000;
/**
 * How long the calls of an export or import are retried. It is long enough for an election, and for an agent to
 * reconnect to another master.
 */
const TIMEOUT_MS = 30_000;
const RETRY_MS = 250;
/** The interval of keep-alive calls during a transfer. An agent abandons a transfer after 60 s without a call. */
const KEEP_ALIVE_MS = 10_000;

/** Exports, imports, moves, fails over and adopts the data of persistent volumes, as `operator.volumeData`. */
export class VolumeData {
  private readonly invoke: Invoke;
  private readonly timers: () => Timers;
  private readonly newId: () => string;

  constructor(invoke: Invoke, timers: () => Timers, newId: () => string) {
    this.invoke = invoke;
    this.timers = timers;
    this.newId = newId;
  }

  /**
   * Lists the persistent volumes that match all given filters. With `inspect`, the agents are asked which volumes are
   * empty.
   */
  async list(
    filter: { agentId?: string; service?: string; id?: string; inspect?: boolean } = {},
  ): Promise<StoredVolume[]> {
    const { agentId, ...rest } = filter;
    return camel((await this.invoke(methods.listVolumes, { ...rest, agent_id: agentId })).volumes);
  }

  /**
   * Exports a volume as a tar file, and awaits `write` for each chunk. The file is complete only if the call resolves.
   * It has one moment of the volume, for which the agent may pause the volume's tasks for up to 5 s. If that is not
   * possible, the call rejects with VOLUME_IN_USE. With `allowInconsistent`, the files are read as they change, and
   * `onInUse` is called if a task may write to them. After COPY_LOST, start again.
   */
  export(
    volume: VolumeAddress,
    write: (bytes: Uint8Array) => Promise<void>,
    {
      signal,
      allowInconsistent = false,
      onInUse,
    }: {
      readonly signal?: AbortSignal;
      readonly allowInconsistent?: boolean;
      readonly onInUse?: () => void;
    } = {},
  ): Promise<CopyResult> {
    const options = { allow_inconsistent: allowInconsistent };
    return this.copy(volume, methods.startExport, options, signal, async (step, started) => {
      if (started.in_use && !allowInconsistent)
        throw new TepuiError(
          'VOLUME_IN_USE',
          `a task writes to volume ${volume.id}. Stop the task, or accept files from different moments with --allow-inconsistent`,
        );
      if (started.in_use) onInUse?.();
      for (let bytes = 0; ;) {
        const { data, offset, done, warnings } = await step(methods.readExport, { offset: bytes });
        if (done) return { bytes, warnings };
        await write(data);
        bytes = offset;
      }
    });
  }

  /**
   * Replaces a volume's content with that of a tar file, all or nothing. Without `replace`, the volume must be empty.
   * It is refused while a task uses the volume. After OUTCOME_UNKNOWN, the volume has either all of its old files or
   * all of the new ones.
   */
  import(
    volume: VolumeAddress,
    tar: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    { signal, replace = false }: { readonly signal?: AbortSignal; readonly replace?: boolean } = {},
  ): Promise<CopyResult> {
    return this.copy(volume, methods.startImport, { replace }, signal, async (step) => {
      let bytes = 0;
      for await (const chunk of tar)
        for (let at = 0; at < chunk.length; at += RELAY_CHUNK_BYTES) {
          const data = chunk.subarray(at, at + RELAY_CHUNK_BYTES);
          for (const offset = bytes; bytes === offset;)
            bytes = (await step(methods.writeImport, { offset, data })).offset;
        }
      for (;;) {
        const { done, warnings } = await step(methods.writeImport, { offset: bytes, last: true });
        if (!done) continue;
        signal?.throwIfAborted();
        await step(methods.commitImport).catch((error: unknown) => {
          // These errors leave the outcome unknown, because an earlier attempt may have committed the import before the
          // agent became unreachable.
          if (
            error instanceof TepuiError &&
            ['COPY_LOST', 'AGENT_UNREACHABLE', 'UNREACHABLE', 'NO_LEADER', 'OUTCOME_UNKNOWN'].includes(
              error.code,
            )
          )
            throw new TepuiError(
              'OUTCOME_UNKNOWN',
              `the volume has all its old or all its new files: ${error.message}`,
            );
          throw error;
        });
        return { bytes, warnings };
      }
    });
  }

  /**
   * Lists the volumes that agents have on disk, but that the masters do not know. `unanswered` names the agents that
   * could not be asked.
   */
  async orphans(agentId?: string): Promise<{ items: OrphanedVolume[]; unanswered: readonly string[] }> {
    const { orphans, unanswered } = await this.invoke(methods.listOrphans, { agent_id: agentId }, TIMEOUT_MS);
    return { items: camel(orphans), unanswered };
  }

  /**
   * Starts moving a stateful instance and its volumes to another agent, by default any that the service's constraints
   * allow. Resolves once the move has begun. Poll `moves` to see its end.
   */
  async move(name: string, ordinal: number, toAgentId?: string): Promise<Move> {
    const request = { name, ordinal, to_agent_id: toAgentId, id: this.newId() };
    return camel(await this.invoke(methods.moveInstance, request));
  }

  /**
   * Returns what a failover of the named volume would do, and how old the copy is, without changing anything. By
   * default it plans for the agent with the newest copy.
   */
  async planFailover(name: string, toAgentId?: string): Promise<FailoverPlan> {
    const request = { name, to_agent_id: toAgentId, dry_run: true };
    return camel((await this.invoke(methods.failOverVolume, request, REPORTS_MS)).plan!);
  }

  /**
   * Starts the failover that `planFailover` returned. Poll `moves` to see its end. If the plan has `isSilent`, set
   * `hostIsOff` to confirm that the old host is down, and to accept the loss of the writes that the copy lacks.
   */
  async failOver(
    name: string,
    { toAgentId, snapshot }: FailoverPlan,
    { hostIsOff = false }: { readonly hostIsOff?: boolean } = {},
  ): Promise<Move> {
    const { epoch = 0, sequence = 0 } = snapshot ?? {};
    const request = {
      name,
      to_agent_id: toAgentId,
      host_is_off: hostIsOff,
      id: this.newId(),
      snapshot: { epoch, sequence },
    };
    return camel((await this.invoke(methods.failOverVolume, request, REPORTS_MS)).move!);
  }

  /**
   * Starts giving a stateful instance its orphaned volumes back. Poll `moves` to see the end. With `replace`, the
   * instance's present volumes go to the trash.
   */
  async adopt(
    name: string,
    ordinal: number,
    onAgentId?: string,
    { replace = false }: { readonly replace?: boolean } = {},
  ): Promise<Move> {
    const request = { name, ordinal, to_agent_id: onAgentId, replace, id: this.newId() };
    return camel(await this.invoke(methods.adoptVolumes, request, TIMEOUT_MS));
  }

  /** Cancels the move of a stateful instance. */
  async cancelMove(name: string, ordinal: number): Promise<Move> {
    return camel(await this.invoke(methods.cancelMove, { name, ordinal }));
  }

  /** Lists the last move or adoption of each instance, of the named service or of all services. */
  async moves(name?: string): Promise<Move[]> {
    return camel((await this.invoke(methods.listMoves, { name })).moves);
  }

  private async copy(
    { agentId, id, role, fromTrash }: VolumeAddress,
    start: Unary<api.TransferRequest, api.TransferReply>,
    options: Given<api.TransferRequest>,
    signal: AbortSignal | undefined,
    run: (step: Step, started: api.TransferReply) => Promise<CopyResult>,
  ): Promise<CopyResult> {
    const named = { agent_id: agentId, id, role, from_trash: fromTrash, transfer: this.newId() };
    const step: Step = async (method, more) => {
      for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
        if (method !== methods.commitImport) signal?.throwIfAborted();
        try {
          return await this.invoke(method, { ...named, ...more }, TIMEOUT_MS);
        } catch (error) {
          const isAway = error instanceof TepuiError && error.code === 'AGENT_UNREACHABLE';
          if (!isAway || waitedMs >= TIMEOUT_MS) throw error;
          await new Promise<void>((resolve) => this.timers().after(RETRY_MS, resolve));
        }
      }
    };
    const started = await this.invoke(start, { ...named, ...options });
    // Keep the transfer alive while the caller's stream is slow. A call at an offset beyond any file has no other
    // effect.
    const idle = start === methods.startExport ? methods.readExport : methods.writeImport;
    const keepAlive = repeat(this.timers(), KEEP_ALIVE_MS, () => {
      this.invoke(idle, { ...named, offset: Number.MAX_SAFE_INTEGER }).catch(() => {});
    });
    try {
      return await run(step, started);
    } finally {
      keepAlive.cancel();
      await this.invoke(methods.closeTransfer, named).catch(() => {});
    }
  }
}
