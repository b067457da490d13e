// Which versions of a service ran well.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import { exposedTo } from './exposure.js';
import type { ServiceRecords, ServiceStatusRecord, VersionVerdict, VersionRecord } from './records.js';

/**
 * Returns how each version has fared, by hash. For a status from a release that stored no verdicts, it counts the versions up to
 * the last deployed one as good, unless they were rolled back.
 */
export function verdictsOf(
  records: ServiceRecords,
  status: ServiceStatusRecord | null,
): Readonly<Record<string, VersionVerdict>> {
  if (status?.verdicts !== undefined) return status.verdicts;
  const stable = status?.stable ?? null;
  if (stable === null) return {};
  const verdicts: Record<string, VersionVerdict> = {};
  for (const { version, hash } of records.versions().toReversed()) {
    if (records.version(version + 1)?.cause === 'rollback') verdicts[hash] = 'failed';
    else if (version <= stable.version) verdicts[hash] = 'deployed';
  }
  return { ...verdicts, [stable.hash]: 'proven' };
}

export function ranWell(verdict: VersionVerdict | undefined): boolean {
  return verdict === 'deployed' || verdict === 'proven';
}

export function withVerdict(
  status: ServiceStatusRecord,
  hash: string,
  verdict: VersionVerdict | undefined,
): ServiceStatusRecord {
  const verdicts = { ...status.verdicts };
  if (verdict === undefined) delete verdicts[hash];
  else verdicts[hash] = verdict;
  return { ...status, verdicts };
}

/** Returns the versions that ran well: the one that was deployed last, and then the others from the newest. */
export function goodVersions(records: ServiceRecords, status: ServiceStatusRecord | null): VersionRecord[] {
  const verdicts = verdictsOf(records, status);
  const last = records.version(status?.stable?.version ?? 0);
  return [...(last === null ? [] : [last]), ...records.versions()].filter(({ hash }) =>
    ranWell(verdicts[hash]),
  );
}

/** Returns the versions that ran well, less those that a principal with fewer rights may have tampered with. */
export function rollbackCandidates(
  records: ServiceRecords,
  status: ServiceStatusRecord | null,
): VersionRecord[] {
  const grant = records.desired()?.grant;
  const barred = grant === UNRESTRICTED ? [] : (grant?.noRollbackTo ?? []);
  const versions = records.versions();
  return goodVersions(records, status).filter(
    (one) => !barred.includes(one.hash) && exposedTo(versions, one).length === 0,
  );
}
