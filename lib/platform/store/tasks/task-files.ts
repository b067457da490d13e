import { createHash } from 'node:crypto';
import path from 'node:path';
import { accountNamed } from '../../../protocol/auth/index.js';
import { TepuiError, formatSize, TEAM_SHARES } from '../../../base/primitives/index.js';
import { FILES_NAMESPACE, findFile, unknownFile, type MasterContext } from '../../../cluster/master/index.js';
import { currentState, updateRecords } from '../../../consensus/replica/index.js';
import { type StateMachine, type RecordWrite } from '../../../consensus/state/index.js';
import { FILE_PART_BYTES, type FileContent } from '../../../protocol/files/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import {
  peerFilesService,
  type FilesMethods,
  type PeerFilesMethods,
  type api,
} from '../../../protocol/wire/index.js';
import { ABANDONED_MS, checkPart, type FilePart } from '../copies/arrivals.js';
import { partialName, wrongChecksum, type IncomingFile } from '../copies/disk.js';
import { StoreMirror, type StoredKind } from '../copies/mirror.js';
import type { StorePeers } from '../copies/peers.js';
import { FileLedger, type FilesConfig } from './ledger.js';
import { MajorityCopier } from './majority.js';
import { recordMissingFiles } from './missing.js';
import { INLINE_FILE_BYTES, fileWrite } from './records.js';
import { readableFile, writerTeam, type AgentNamer } from './rights.js';

export const FILES_DIRECTORY = 'files';
const SMALL_BYTES = 64 << 10;
const COMPARISON_MS = 3_600_000;
/** A call returns after this long, even if the file is not yet on a majority. The sender then asks again. */
const ANSWER_MS = 5_000;
const MOST_ARRIVALS_PER_TEAM = TEAM_SHARES.fileTransfers.team;
/** An unreferenced file's lease is stored longer than promised by this factor, so repeated uploads need no commit. */
const LEASE_FACTOR = 1.1;

interface TeamFile extends IncomingFile {
  readonly sender: string;
}

/** Stores the inputs, outputs and values of schedulers' tasks, and the large uploads of `tepui run`. */
export class TaskFileStore {
  readonly mirror: StoreMirror;
  private readonly context: MasterContext;
  private readonly config: FilesConfig;
  private readonly peers: StorePeers;
  private readonly ledger: FileLedger;
  private readonly copier: MajorityCopier;
  /** Maps each upload's partial file name to the promise that a majority of the masters has the file, while that is pending. */
  private readonly copying: Map<string, Promise<void>> = new Map();

  constructor(context: MasterContext, dataDir: string, config: FilesConfig, peers: StorePeers) {
    const { replica } = context;
    this.context = context;
    this.config = config;
    this.peers = peers;
    const kind: StoredKind = {
      directory: path.join(dataDir, FILES_DIRECTORY),
      partBytes: FILE_PART_BYTES,
      minFreeMb: config.minFreeMb,
      minFreeKey: 'files.minFreeMb',
      fullCode: 'FILES_FULL',
      namespace: FILES_NAMESPACE,
      readMethod: peerFilesService.methods.read,
      comparisonMs: COMPARISON_MS,
      unrecordedMs: Math.min(ABANDONED_MS, config.graceMs),
      sizeOf: (sha256) => {
        const size = findFile(replica.stateMachine, sha256)?.size ?? 0;
        return size > INLINE_FILE_BYTES ? size : null;
      },
      missing: lostFile,
      report: (count, moment) => recordMissingFiles(replica, count, moment !== 'changed'),
    };
    this.mirror = new StoreMirror(context, kind, peers);
    this.ledger = new FileLedger(context, config);
    this.copier = new MajorityCopier(replica, peers);
  }

  /** Starts the store, and returns a function that stops it. */
  start(): () => void {
    const stops = [this.mirror.start(), this.ledger.start()];
    return () => stops.forEach((stop) => stop());
  }

  handlers(nameAgent: AgentNamer): Handlers<FilesMethods> {
    return {
      writeFile: async (request, { access, certificate }) => {
        const { attempt, sha256, size } = request;
        const sender = await this.decide((state) =>
          writerTeam(state, { access, certificate, attempt, nameAgent }),
        );
        // An agent's upload needs only a short lease, since a task's result references its outputs as soon as the task
        // ends.
        const leaseMs = attempt === undefined ? this.config.leaseMs : this.config.graceMs;
        return this.write({ sha256, size, sender }, request, leaseMs);
      },
      readFile: async ({ attempt, sha256, offset }, { access, certificate }) => {
        const caller = { access, certificate, attempt, nameAgent };
        const file = await this.decide((state) => readableFile(state, caller, sha256));
        return { data: await this.read(sha256, file, offset) };
      },
    };
  }

  peerHandlers(): Handlers<PeerFilesMethods> {
    return {
      read: (request, caller) => this.mirror.serveRead(request, caller),
      write: async (request, caller) => {
        this.peers.checkCaller(request, caller);
        checkPart(request, FILE_PART_BYTES);
        const { sha256, size, team, offset, data } = request;
        const delivery = { sha256, size, sender: team };
        const { arrivals } = this.mirror;
        if (arrivals.find(delivery) === undefined && (await this.keepsCopy(delivery)))
          return { offset: size, complete: true };
        const arrival = await this.mirror.append(delivery, offset, data);
        if (arrival.stored === size) arrivals.close(arrival);
        return { offset: arrival.stored, complete: arrival.stored === size };
      },
    };
  }

  async readSmall(sha256: string): Promise<Uint8Array> {
    const file = await this.decide((state) => {
      const found = findFile(state, sha256);
      if (found === null) throw unknownFile(sha256);
      return found;
    });
    if (file.size > SMALL_BYTES)
      throw new TepuiError('TOO_LARGE', `the value has ${file.size} bytes; the limit is ${SMALL_BYTES}`);
    return this.read(sha256, file, 0);
  }

  /**
   * Runs a check on the state. If the file or task is unknown, it may be new, so the check is repeated on the latest
   * state.
   */
  private async decide<T>(decision: (state: StateMachine) => T): Promise<T> {
    const { replica } = this.context;
    try {
      return decision(replica.stateMachine);
    } catch (error) {
      if (!(error instanceof TepuiError && ['FILE_MISSING', 'UNKNOWN_TASK'].includes(error.code)))
        throw error;
      return decision(await currentState(replica));
    }
  }

  private async read(sha256: string, file: api.StoredTaskFile, offset: number): Promise<Uint8Array> {
    if (file.size <= INLINE_FILE_BYTES || offset >= file.size) return file.data.subarray(offset);
    return this.mirror.read(sha256, offset);
  }

  private async write(delivery: TeamFile, part: FilePart, leaseMs: number): Promise<api.WriteFileReply> {
    const { sha256, size } = delivery;
    const { arrivals } = this.mirror;
    checkPart(part, FILE_PART_BYTES);
    if (size <= INLINE_FILE_BYTES) return this.writeInline(delivery, part.data, leaseMs);
    if (arrivals.find(delivery) === undefined) {
      const isHeld = await this.admit(delivery);
      if (isHeld && (await this.keepsCopy(delivery))) {
        const read = (offset: number): Promise<Uint8Array> => this.mirror.read(sha256, offset);
        return this.finish(delivery, { size, read }, leaseMs);
      }
    }
    const arrival = await this.mirror.append(delivery, part.offset, part.data);
    if (arrival.stored < size) {
      if (arrival.stored > 0) this.copier.forward(arrival);
      return { offset: arrival.stored, complete: false };
    }
    try {
      if (!(await this.keepsCopy(delivery)))
        throw new TepuiError('UNREACHABLE', 'the master has lost its copy');
      const reply = await this.finish(delivery, arrival, leaseMs);
      if (reply.complete) arrivals.close(arrival);
      return reply;
    } catch (error) {
      // Keep the transfer after a transient failure, such as the loss of a leader, so that the sender need not send the
      // bytes again.
      const isPassing = error instanceof TepuiError && error.code !== 'FILES_FULL';
      if (!isPassing || (await this.mirror.disk.stat(sha256)) === null) arrivals.close(arrival);
      throw error;
    }
  }

  private async writeInline(
    delivery: TeamFile,
    data: Uint8Array,
    leaseMs: number,
  ): Promise<api.WriteFileReply> {
    if (data.length < delivery.size) return { offset: 0, complete: false };
    const actual = createHash('sha256').update(data).digest('hex');
    if (actual !== delivery.sha256) throw wrongChecksum(actual, delivery.sha256);
    await this.admit(delivery);
    await this.record(delivery, leaseMs, data);
    return { offset: delivery.size, complete: true };
  }

  /** Checks the limits for a new upload, and resolves with whether the sender's team has already uploaded the file. */
  private async admit(delivery: TeamFile): Promise<boolean> {
    const { replica } = this.context;
    const { arrivals } = this.mirror;
    const { sha256, size, sender } = delivery;
    const limit = this.config.maxFileMb * 2 ** 20;
    if (size > limit)
      throw new TepuiError(
        'TOO_LARGE',
        `the file has ${formatSize(size)}, and the limit is ${formatSize(limit)}. Keep large data in storage of your own, or raise files.maxFileMb on the masters`,
      );
    const file = findFile(await currentState(replica), sha256);
    const isHeld = file?.size === size && file.teams.includes(sender);
    if (isHeld && !file.collecting) return true;
    await arrivals.dropAbandoned();
    if (arrivals.list().filter((one) => one.sender === sender).length >= MOST_ARRIVALS_PER_TEAM)
      throw new TepuiError('RATE_LIMITED', `your team has ${MOST_ARRIVALS_PER_TEAM} unfinished uploads`);
    await this.ledger.reserve(delivery, () =>
      arrivals.list().filter((one) => one.sha256 !== sha256 || one.sender !== sender),
    );
    return isHeld;
  }

  /** Resolves with whether this master has an intact copy, and touches it, so that it is not deleted before its record commits. */
  private async keepsCopy({ sha256, size }: IncomingFile): Promise<boolean> {
    const { disk } = this.mirror;
    return (
      (await disk.stat(sha256))?.size === size && (await this.mirror.verify(sha256)) && disk.touch(sha256)
    );
  }

  private async finish(
    delivery: TeamFile,
    content: FileContent,
    leaseMs: number,
  ): Promise<api.WriteFileReply> {
    const name = partialName(delivery);
    const copied =
      this.copying.get(name) ?? this.copier.copy(delivery, content).finally(() => this.copying.delete(name));
    this.copying.set(name, copied);
    const complete = await new Promise<boolean>((resolve, reject) => {
      const timer = this.context.timers.after(ANSWER_MS, () => resolve(false));
      void copied.then(() => resolve(true), reject).finally(() => timer.cancel());
    });
    if (complete) await this.record(delivery, leaseMs, new Uint8Array(0));
    return { offset: delivery.size, complete };
  }

  private async record({ sha256, size, sender }: TeamFile, leaseMs: number, data: Uint8Array): Promise<void> {
    const { replica, clock } = this.context;
    const change = (state: StateMachine): RecordWrite[] => {
      const { teams = [], lease_until_ms: untilMs = 0, collecting = false } = findFile(state, sha256) ?? {};
      const isHeld = teams.includes(sender);
      if (isHeld && !collecting && untilMs >= clock.wallMs() + leaseMs && !this.ledger.isSpent(sha256))
        return [];
      return [
        fileWrite(state, sha256, {
          size,
          teams: isHeld ? teams : [...teams, sender],
          lease_until_ms: Math.max(untilMs, Math.round(clock.wallMs() + LEASE_FACTOR * leaseMs)),
          collecting: false,
          data,
        }),
      ];
    };
    await updateRecords(replica, change, { account: accountNamed(sender) });
  }
}

function lostFile(sha256: string): TepuiError {
  return new TepuiError(
    'FILE_MISSING',
    `no master that answers has the bytes of the file ${sha256.slice(0, 12)}. Snapshot files do not contain tasks' files. Upload the file again, or forget the task that produced it and run that task again. Then forget the tasks that have failed for lack of it`,
  );
}
