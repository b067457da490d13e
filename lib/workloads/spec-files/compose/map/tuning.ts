/** Maps the limit of processes, the OOM score, `uts`, and the permissions of secrets' files. */
import { posix } from 'node:path';
import { MOST_PIDS } from '../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';

const READABLE = 0o444;

export function mapTuning(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, at, draft } = workload;
  const { oom_score_adj: score = 0, pids_limit: ownPids, uts = '' } = service;
  const pids = ownPids || service.deploy?.resources?.limits?.pids || 0;
  const pidsAt = [...at, ...(ownPids ? ['pids_limit'] : ['deploy', 'resources', 'limits', 'pids'])];
  if (pids > 0) draft.set('maxPids', Math.min(pids, MOST_PIDS), pidsAt);
  const scoreAt = [...at, 'oom_score_adj'];
  if (score < 0)
    frame.warn(
      scoreAt,
      "is ignored below 0, since the kernel would kill the host's other tasks instead. Protect the service with `mem_reservation`",
    );
  else if (score > 0) draft.set('oomScoreAdj', score, scoreAt);
  const utsAt = [...at, 'uts'];
  if (uts !== '' && uts !== 'host') frame.warn(utsAt, 'is ignored, since its only value is host. Remove it');
  else if (uts === 'host') draft.set('useAgentHostname', true, utsAt);
  mapSecretPermissions(frame, workload);
}

function mapSecretPermissions(frame: ComposeFrame, workload: ComposeWorkload): void {
  for (const [i, secret] of (workload.service.secrets ?? []).entries()) {
    const { source, target = source, mode = READABLE } = secret;
    const [uid, gid] = [secret.uid || '0', secret.gid || '0'];
    if (uid === '0' && gid === '0' && mode === READABLE) continue;
    const at = [...workload.at, 'secrets', i];
    if (frame.project.secrets[source]!.file !== undefined)
      frame.warn(
        at,
        'as in Docker Compose, uid, gid and mode are ignored for a secret with `file`, which belongs to root and has mode 0444. Use `environment` or `external: true`',
      );
    else if (![uid, gid].every((id) => /^\d{1,9}$/.test(id)))
      frame.warn(at, 'uid, gid and mode are ignored, since uid or gid is no number. Write numbers');
    else {
      const permissions = `${Number(uid)}:${Number(gid)}:${(mode & 0o777).toString(8).padStart(4, '0')}`;
      workload.draft.put('secretPermissions', posix.resolve('/run/secrets', target), permissions, at);
    }
  }
}
