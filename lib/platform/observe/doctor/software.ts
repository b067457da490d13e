// Findings about packages' software archives that a master or the backups lack.
import { connectedMasterIds, findSoftware, masterIds } from '../../uploads/index.js';
import { softwareNamedBy, type ServiceView } from '../../orchestrator/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { softwareChecksum } from '../../../protocol/wire/index.js';
import { lastShellArgument } from '../words.js';
import { formatNames } from '../../../workloads/display/index.js';
import type { Finding } from './finding.js';

/** Returns the URIs of an installed package's archives, from the service's annotation, which may hold any text. */
function recordedUris({ spec, status }: ServiceView): string[] {
  const record = spec.annotations['tepui.package'];
  if (record === undefined || status.manager !== `package:${spec.name.split('/')[0]}`) return [];
  try {
    const { archives } = JSON.parse(record) as { archives: Record<string, { uri: unknown }> };
    return Object.values(archives).map(({ uri }) => String(uri));
  } catch {
    return [];
  }
}

function unsavedFindings(service: ServiceView): Finding[] {
  if (recordedUris(service).every((uri) => softwareChecksum(uri) !== undefined)) return [];
  const name = service.spec.name.split('/')[0]!;
  return [
    {
      code: 'software-not-backed-up',
      severity: 'warning',
      subject_kind: 'service',
      subject: service.spec.name,
      summary: `Backups lack the software of ${name}, so it may not start after a rebuild`,
      evidence: ['agents fetch its archives from a directory or a web server'],
      remedy:
        'Let the masters keep the software. The command upgrades the package and restarts its instances.',
      command: `tepui upgrade ${lastShellArgument(name)} --software-in-cluster`,
    },
  ];
}

function missingFindings(replica: Replica, { spec }: ServiceView): Finding[] {
  const holders = softwareNamedBy(spec).map(
    (sha256) => findSoftware(replica.stateMachine, sha256)?.holders ?? [],
  );
  if (holders.length === 0) return [];
  const lacking = connectedMasterIds(replica).filter((id) => holders.some((ids) => !ids.includes(id)));
  if (lacking.length === 0) return [];
  const isLost = holders.some((ids) => !masterIds(replica).some((id) => ids.includes(id)));
  return [
    {
      code: 'software-missing',
      severity: isLost ? 'critical' : 'warning',
      subject_kind: 'service',
      subject: spec.name,
      summary: `${isLost ? 'No' : 'Not every'} master has the software of ${spec.name}`,
      evidence: [`it is missing on ${formatNames(lacking)}, and in the backups that are made there`],
      remedy: isLost
        ? 'Send the software again with the command.'
        : 'Wait for the copy, which needs free disk on each master. If the masters that have the software are down, run the command.',
      command: `tepui upgrade ${lastShellArgument(spec.name.split('/')[0]!)}`,
    },
  ];
}

export function softwareFindings(
  replica: Replica,
  services: readonly ServiceView[],
  hasBackups: boolean,
): Finding[] {
  return services.flatMap((one) => [
    ...missingFindings(replica, one),
    ...(hasBackups ? unsavedFindings(one) : []),
  ]);
}
