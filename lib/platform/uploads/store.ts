import { MEGABYTE, TepuiError, TEAM_SHARES, type TimerHandle } from '../../base/primitives/index.js';
import { commit, updateRecords } from '../../consensus/replica/index.js';
import {
  ANY_VERSION,
  type StateMachine,
  type RecordWrite,
  type StateEvent,
} from '../../consensus/state/index.js';
import { UPLOAD_ID, UPLOAD_LIMITS, ownCodec, type api } from '../../protocol/wire/index.js';
import { UPLOAD_NAMESPACE as HEADS, type MasterContext } from '../../cluster/master/index.js';

const PARTS = 'upload-parts';
const SWEEP_MS = 30_000;
const STORED = ownCodec<api.StoredUpload>('tepui.v1.StoredUpload');

type Context = Pick<MasterContext, 'replica' | 'clock' | 'timers' | 'logger'>;

/**
 * Keeps uploads in the record store. Each part is committed separately, so other commands never wait behind a whole
 * upload. An upload lives while its sender renews it or a spec names it.
 */
export class UploadStore {
  private readonly context: Context;
  private timer: TimerHandle | null = null;
  private namedBySpecs: () => ReadonlySet<string> = () => new Set();

  constructor(context: Context) {
    this.context = context;
  }

  /**
   * Starts to delete expired uploads, and returns a function that stops it. `namedBySpecs` returns the ids that must
   * stay.
   */
  start(namedBySpecs: () => ReadonlySet<string>): () => void {
    const { replica, timers, logger } = this.context;
    this.namedBySpecs = namedBySpecs;
    // No timer runs while there are no uploads.
    const schedule = (): void => {
      if (this.timer !== null || replica.stateMachine.store.list(HEADS).length === 0) return;
      this.timer = timers.after(SWEEP_MS, () => {
        this.timer = null;
        schedule();
        if (replica.leadership().kind === 'leading')
          this.sweep().catch((err: unknown) => logger.debug({ err }, 'uploads are not deleted yet'));
      });
    };
    const forget = replica.listen({
      applied: (events) => {
        if (events.some(concernsUploads)) schedule();
      },
      reset: schedule,
    });
    schedule();
    return () => {
      forget();
      this.timer?.cancel();
    };
  }

  async write(request: api.WriteUploadRequest, principal: string, team = '', account = 0): Promise<void> {
    const { replica, clock } = this.context;
    const { id, size, offset, data } = request;
    checkPart(request);
    const change = (stateMachine: StateMachine): RecordWrite[] => {
      const former = ownHead(stateMachine, id, principal);
      if (former === null && offset > 0) throw missing(id);
      // Refuse to reuse a deleted upload's id: the new bytes would run in the spec's tasks without an apply and its
      // checks.
      if (former === null && this.namedBySpecs().has(id))
        throw new TepuiError('INVALID_ARGUMENT', `a spec already names upload ${id}; choose a new id`);
      if (former === null) checkSpace(stateMachine, size, account ? team : null);
      const { stored = 0, version = 0 } = former ?? {};
      if (offset > stored || size !== (former?.size ?? size))
        throw new TepuiError(
          'INVALID_ARGUMENT',
          `upload ${id} has ${stored} of ${former?.size} bytes so far`,
        );
      // A repeated part changes nothing, so what an agent has begun to read stays as it is.
      const added = offset === stored ? data.length : 0;
      const head = {
        size,
        stored: stored + added,
        expires_ms: clock.wallMs() + UPLOAD_LIMITS.leaseMs,
        principal,
        team,
      };
      return [
        { namespace: HEADS, key: id, expectedVersion: version, value: STORED.encode(head) },
        ...(added === 0
          ? []
          : [{ namespace: PARTS, key: `${id}/${offset}`, expectedVersion: 0, value: data }]),
      ];
    };
    await updateRecords(replica, change, { account });
    if (offset === 0) await this.undoIfOverbooked(id, size, account ? team : null);
  }

  async delete(id: string, principal: string): Promise<void> {
    await updateRecords(this.context.replica, (stateMachine) =>
      ownHead(stateMachine, id, principal) === null ? [] : deletion(stateMachine, id),
    );
  }

  /**
   * Returns the part at `offset`, or no bytes at the end. This master has applied the launch that names the upload, and
   * so has all its parts.
   */
  read(id: string, offset: number): Uint8Array {
    const { store } = this.context.replica.stateMachine;
    const record = store.get(HEADS, id);
    if (record !== null && offset === STORED.decode(record.value).size) return new Uint8Array(0);
    const part = store.get(PARTS, `${id}/${offset}`);
    if (part === null) throw missing(id);
    return part.value;
  }

  /**
   * Deletes a new upload and throws, if it exceeds the limits after all. Uploads that begin together do not see each other
   * before their commits.
   */
  private async undoIfOverbooked(id: string, size: number, team: string | null): Promise<void> {
    const { replica } = this.context;
    try {
      checkSpace(replica.stateMachine, size, team, id);
    } catch (error) {
      await updateRecords(replica, (stateMachine) => deletion(stateMachine, id));
      throw error;
    }
  }

  private async sweep(): Promise<void> {
    const { replica, clock } = this.context;
    const expired = replica.stateMachine.store
      .list(HEADS)
      .filter(({ value }) => STORED.decode(value).expires_ms <= clock.wallMs());
    if (expired.length === 0) return;
    const named = this.namedBySpecs();
    // Build all deletions now, so that the deletion of an upload that is renewed meanwhile fails its version check.
    const deletions = expired
      .filter(({ key }) => !named.has(key))
      .map(({ key }) => deletion(replica.stateMachine, key));
    for (const writes of deletions) await commit(replica, { kind: 'records-write', term: 0, writes });
  }
}

function concernsUploads(event: StateEvent): boolean {
  return event.kind === 'restored' || (event.kind === 'record-changed' && event.namespace === HEADS);
}

function checkPart({ id, size, offset, data }: api.WriteUploadRequest): void {
  const { bytes, partBytes } = UPLOAD_LIMITS;
  if (!UPLOAD_ID.test(id))
    throw new TepuiError('INVALID_ARGUMENT', "an upload's id has 32 hexadecimal digits, in lower case");
  if (size > bytes) throw new TepuiError('TOO_LARGE', `the upload has ${size} bytes; the limit is ${bytes}`);
  const isAligned = offset % partBytes === 0 || offset === size;
  if (size === 0 || !isAligned || data.length !== Math.min(partBytes, size - offset))
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${data.length} bytes at offset ${offset} are no part of ${size}: each part but the last has ${partBytes} bytes`,
    );
}

/** Each master has all uploads in memory. `team` is null for a caller that has no share. */
function checkSpace({ store }: StateMachine, size: number, team: string | null, ownId?: string): void {
  const others = store.list(HEADS).flatMap(({ key, value }) => (key === ownId ? [] : STORED.decode(value)));
  const check = (kept: readonly api.StoredUpload[], limit: 'total' | 'team', whose: string): void => {
    const [most, mostMb] = [TEAM_SHARES.uploads[limit], TEAM_SHARES.uploadMb[limit]];
    const bytes = kept.reduce((sum, one) => sum + one.size, 0);
    if (bytes + size <= mostMb * MEGABYTE && kept.length < most) return;
    throw new TepuiError(
      'UPLOADS_FULL',
      `the masters keep ${kept.length} uploads${whose} with ${Math.ceil(bytes / MEGABYTE)} MiB, and the limits are ${most} and ${mostMb} MiB`,
    );
  };
  if (team !== null)
    check(
      others.filter((one) => one.team === team),
      'team',
      ' of your team',
    );
  check(others, 'total', '');
}

function ownHead(
  { store }: StateMachine,
  id: string,
  principal: string,
): (api.StoredUpload & { version: number }) | null {
  const record = store.get(HEADS, id);
  if (record === null) return null;
  const head = STORED.decode(record.value);
  if (head.principal === principal) return { ...head, version: record.version };
  throw new TepuiError('PERMISSION_DENIED', `upload ${id} belongs to another principal`);
}

function deletion({ store }: StateMachine, id: string): RecordWrite[] {
  return [
    { namespace: HEADS, key: id, expectedVersion: store.get(HEADS, id)?.version ?? 0, value: null },
    ...store
      .list(PARTS, `${id}/`)
      .map(({ key }) => ({ namespace: PARTS, key, expectedVersion: ANY_VERSION, value: null })),
  ];
}

function missing(id: string): TepuiError {
  return new TepuiError('UNKNOWN_UPLOAD', `upload ${id} was deleted or never completed`);
}
