import { HISTORY_SERVERS_SECRET, type Access, type Target } from '../../../protocol/auth/index.js';
import { formatSize, orElse } from '../../../base/primitives/index.js';
import { ownerKey, type SourceFields, type HistoryStore } from '../../../workloads/history/index.js';
import { ServiceRecords } from '../../orchestrator/index.js';
import { FULL_FROM } from '../history/budget.js';
import { startingStores } from '../history/installed.js';
import { hasSpareHost } from '../history/replacement.js';
import type { ObservedMaster } from '../source.js';
import { lastShellArgument } from '../words.js';
import { CLUSTER, type Finding } from './finding.js';
import type { DoctorHost } from './hosts.js';

const DROPS =
  '_time:15m dropped:* | stats by (source, kind, name, frameworkId, targets) sum(dropped) lines | limit 200';

/** The doctor advises a volume this many times as large, which ends the throttling of a full store. */
const GROWTH = 3;

type Drop = SourceFields & { readonly lines: string };

export async function historyFindings(source: ObservedMaster, access: Access): Promise<Finding[]> {
  const { history } = source;
  const [installation] = [...history.services].map(installationOf);
  const logs = history.stores('logs');
  const drops = (await Promise.all(logs.map(recentDrops))).flat().filter((one) => maySee(access, one));
  const largestLast = drops.sort((a, b) => Number(a.lines) - Number(b.lines));
  // Stores that are still starting are not reported as down. If their deployment fails, the service has a finding.
  const starting = [...history.services].flatMap((name) =>
    startingStores(new ServiceRecords(source.orchestrator.world(), name)),
  );
  const stores = [...logs, ...history.stores('metrics')].filter(
    ({ id, state }) => state.problem === undefined || !starting.includes(id),
  );
  return [
    ...(history.problem === undefined ? [] : [unusable(history.problem)]),
    ...stores.flatMap((store) => storeFindings(store, store.address.isPinned ? installation : undefined)),
    ...[...history.services].flatMap((name) => singleStoreFindings(source, name)),
    ...[...new Map(largestLast.map((one) => [ownerKey(one), one])).values()].map(dropFinding),
  ];
}

export function shippingFindings({ id, name }: DoctorHost, problem: string | undefined): Finding[] {
  if (problem === undefined) return [];
  return [
    {
      code: 'history-blocked',
      severity: 'warning',
      subject_kind: 'agent',
      subject: id,
      summary: `Agent ${name} cannot send to a history store that the masters reach`,
      evidence: [problem],
      remedy: "Open the store's port to this host. For an outside server, also check `insertAuthorization`.",
      command: '',
    },
  ];
}

function installationOf(service: string): string {
  return lastShellArgument(service.split('/')[0]!);
}

function unusable(problem: string): Finding {
  return {
    code: 'history-down',
    severity: 'warning',
    ...CLUSTER,
    summary: 'The credentials of the history stores cannot be read',
    evidence: [problem],
    remedy: 'Set the secret again, or uninstall and install the package, which keeps its volumes.',
    command: '',
  };
}

function storeFindings({ id, kind, host, state }: HistoryStore, installation: string | undefined): Finding[] {
  const about = { ...CLUSTER, severity: 'warning', identity: id } as const;
  if (state.problem !== undefined)
    return [
      {
        ...about,
        code: 'history-down',
        summary: `The ${kind} store on ${host} does not answer`,
        evidence: [state.problem],
        remedy: installation
          ? 'Check its host, and that the masters reach its port. It is replaced once its agent is removed, or after `replaceAfterMinutes` if another store has its lines.'
          : `Start the server, or correct the secret ${HISTORY_SERVERS_SECRET}.`,
        command: installation ? `tepui catalog status ${installation}` : '',
      },
    ];
  const { isFull = false, sampleEveryMs = 0, usedBytes = 0, capacityBytes = Infinity } = state;
  if (!isFull && sampleEveryMs === 0) return [];
  // A store also stops taking data when its host's file system is full, and a larger volume does not help then.
  const needsVolume = installation !== undefined && (!isFull || usedBytes >= capacityBytes * FULL_FROM);
  const advisedMb = Math.ceil((Math.max(capacityBytes, usedBytes) * GROWTH) / 2 ** 20);
  return [
    {
      ...about,
      code: 'history-full',
      summary: isFull
        ? `The ${kind} store on ${host} is full, and takes nothing new`
        : `The ${kind} store on ${host} is filling, so it takes samples only every ${sampleEveryMs / 60_000} minutes`,
      evidence: [
        `it holds ${formatSize(usedBytes)}${installation ? ` in a volume of ${formatSize(capacityBytes)}` : ''}`,
      ],
      remedy: needsVolume
        ? `Give it a larger volume with the command, which keeps its data. A lower \`${kind}Days\` frees space only ${kind === 'logs' ? 'a day' : 'a month'} at a time.`
        : 'Free some disk on its host. It then resumes by itself.',
      command: needsVolume ? `tepui upgrade ${installation} --set ${kind}Disk=${advisedMb}M` : '',
    },
  ];
}

function singleStoreFindings({ orchestrator, replica }: ObservedMaster, name: string): Finding[] {
  const records = new ServiceRecords(orchestrator.world(), name);
  const spec = records.desired()?.spec;
  // The installation's record has the text "1" only if the user has set `stores=1`. The default is not stored as text.
  const wantsMore = spec?.instances === 1 && !spec.annotations['tepui.package']?.includes('"stores":"1"');
  if (!wantsMore || records.slots().length === 0 || !hasSpareHost(replica.stateMachine, records)) return [];
  return [
    {
      code: 'history-single-host',
      severity: 'warning',
      ...CLUSTER,
      summary: 'History is kept on one host, and would be lost with that host',
      evidence: ['the cluster has more hosts now'],
      remedy: 'Add stores on a second host, or confirm the single host with `--set stores=1`.',
      command: `tepui upgrade ${installationOf(name)} --set stores=2`,
    },
  ];
}

async function recentDrops(store: HistoryStore): Promise<Drop[]> {
  if (store.state.problem !== undefined) return [];
  try {
    const answer = await store.read('/select/logsql/query', { query: DROPS }, { timeoutMs: 2000 });
    return answer
      .toString()
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Drop);
  } catch {
    return [];
  }
}

function maySee(access: Access, { targets = '' }: Drop): boolean {
  if (access.allowsAll('task.read')) return true;
  return orElse(false, () =>
    (JSON.parse(targets) as Target[]).every((target) => access.allows('task.read', target)),
  );
}

function dropFinding(drop: Drop): Finding {
  const { source, kind = '', name, lines } = drop;
  const owner = ownerKey(drop);
  const log =
    source === 'access' ? `the access log of ${name}` : source === 'task' ? owner : `the ${source} log`;
  return {
    code: 'history-dropping',
    severity: 'warning',
    ...(name ? { subject_kind: kind, subject: name } : CLUSTER),
    identity: owner,
    summary: `History lacks lines of ${log}`,
    evidence: [`about ${lines} lines were dropped in the last 15 minutes`],
    remedy:
      "Make it log less, or raise the package's `logsDisk`. The log has a notice with the cause at each gap.",
    command: name
      ? `tepui logs ${lastShellArgument(name)}${source === 'access' ? ' --access' : ''} --since 15m`
      : '',
  };
}
