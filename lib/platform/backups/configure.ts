import { createHash, randomUUID } from 'node:crypto';
import { TepuiError } from '../../base/primitives/index.js';
import { currentState, updateRecords } from '../../consensus/replica/index.js';
import { Repository, checkStorage, clusterAccess } from '../../workloads/restic/index.js';
import { repetitionFault } from '../../workloads/spec/index.js';
import { required, type api } from '../../protocol/wire/index.js';
import {
  WRITES_PER_COMMIT,
  historyWrites,
  newHistory,
  updateHistories,
  withoutResults,
  type HistoryChange,
} from './history.js';
import {
  SETTINGS_KEY,
  backupsWrite,
  isMaintenance,
  isWanted,
  listSubjects,
  readSettings,
  type BackupSettings,
} from '../orchestrator/volumes/index.js';
import { StorageCheck, lineageOf, type StorageCheckParts } from './storage-check.js';

const DEFAULTS = {
  schedule: '0 3 * * *',
  timeZone: 'UTC',
  keep: { last: 10, daily: 7, weekly: 4, monthly: 6 },
} as const;
const LIMITS = { callMs: 2_000, kept: 10_000, passwordLength: 1_024 } as const;

interface Pending {
  readonly digest: string;
  readonly check: StorageCheck;
  readonly hasBackups: Promise<boolean>;
}

/** Serves ConfigureBackups. Checking a storage can span several calls, and only the last one changes the settings. */
export class BackupConfigurer {
  private readonly parts: StorageCheckParts;
  private pending: Pending | null = null;

  constructor(parts: StorageCheckParts) {
    this.parts = parts;
  }

  async configure(
    request: api.ConfigureBackupsRequest,
    principal: string,
  ): Promise<api.ConfigureBackupsReply> {
    const { replica, repositories, clock, timers } = this.parts;
    const settle = (): BackupSettings =>
      mergeSettings(readSettings(replica.stateMachine), request, clock.wallMs(), lineageOf(replica));
    const store = (): Promise<number> =>
      updateRecords(replica, (stateMachine) => [backupsWrite(stateMachine, SETTINGS_KEY, settle())]);
    await currentState(replica);
    settle();
    if (request.storage === undefined) return store().then(() => ({ done: true, checked: [], warnings: [] }));
    const access = clusterAccess(request.storage, request.password);
    const pending = this.checking(access, request.id);
    const hasBackups = await Promise.race([
      pending.hasBackups,
      new Promise<void>((resolve) => timers.after(LIMITS.callMs, resolve)),
    ]);
    if (hasBackups !== undefined) {
      // Request a backup of everything now. If the storage is empty, also clear the records of earlier backups, since this
      // storage does not have them.
      const nowMs = clock.wallMs();
      const restart: HistoryChange = (before, subject) => {
        const history = hasBackups ? before : withoutResults(before);
        if (isMaintenance(subject) || !isWanted(subject)) return history;
        return { ...(history ?? newHistory(subject, nowMs)), running: undefined, requested: true };
      };
      const subjects = await listSubjects(this.parts);
      // Store the secret and the settings in one commit, so that a call through another master cannot pair its secret
      // with these settings.
      await repositories.store(access, principal, (stateMachine) => [
        backupsWrite(stateMachine, SETTINGS_KEY, settle()),
        ...historyWrites(stateMachine, subjects.slice(0, WRITES_PER_COMMIT), restart),
      ]);
      await updateHistories(replica, subjects.slice(WRITES_PER_COMMIT), restart);
    }
    return {
      done: hasBackups !== undefined,
      checked: pending.check.checked,
      warnings: pending.check.warnings,
    };
  }

  async find(request: api.FindRepositoryRequest): Promise<api.FindRepositoryReply> {
    const storage = required(request.storage, 'storage');
    checkAccess(storage, request.password);
    const access = clusterAccess(storage, request.password);
    return { exists: await new Repository(access, this.parts.repositories.workDir).exists() };
  }

  private checking(access: api.RepositoryAccess, id: string): Pending {
    const digest = createHash('sha256')
      .update(JSON.stringify([access, id]))
      .digest('hex');
    if (this.pending?.digest === digest) return this.pending;
    this.pending?.check.cancel();
    const check = new StorageCheck(this.parts);
    return (this.pending = { digest, check, hasBackups: check.run(access, randomUUID()) });
  }
}

function checkAccess(storage: api.BackupStorage, password: string): void {
  checkStorage(storage);
  if (!/^\P{Cc}+$/u.test(password) || password.length > LIMITS.passwordLength)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the password must be one line of 1 to ${LIMITS.passwordLength} characters`,
    );
}

/** Returns the stored settings with the request's changes. Throws INVALID_ARGUMENT. */
function mergeSettings(
  before: BackupSettings | undefined,
  request: api.ConfigureBackupsRequest,
  nowMs: number,
  lineage: string,
): BackupSettings {
  const refuse = (why: string): never => {
    throw new TepuiError('INVALID_ARGUMENT', why);
  };
  const { storage, password } = request;
  if (storage === undefined && before?.enabled !== true)
    refuse('backups are off; name a repository with --repository, and its password with --password');
  if (storage !== undefined) checkAccess(storage, password);
  const former = before ?? DEFAULTS;
  const [schedule, timeZone] = [request.schedule || former.schedule, request.time_zone || former.timeZone];
  const fault = repetitionFault(schedule, timeZone, nowMs);
  if (fault !== null) refuse(`the schedule ${fault}`);
  const {
    last = former.keep.last,
    daily = former.keep.daily,
    weekly = former.keep.weekly,
    monthly = former.keep.monthly,
  } = request.keep ?? {};
  if (last === 0) refuse('--keep-last must be at least 1, so that the newest backup stays');
  if (Math.max(last, daily, weekly, monthly) > LIMITS.kept)
    refuse(`each rule can keep at most ${LIMITS.kept} backups`);
  return {
    enabled: true,
    location: storage?.location ?? before!.location,
    lineage,
    schedule,
    timeZone,
    keep: { last, daily, weekly, monthly },
  };
}
