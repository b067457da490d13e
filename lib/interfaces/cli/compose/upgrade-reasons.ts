/** Explains the changes that an unchanged Compose file makes to what release 0.3.0 deployed. */
import type { SpecChange } from '../../../client/index.js';
import { withoutDefaults, type Spec } from '../../../workloads/spec/index.js';
import type { LoadedSpec } from '../../../workloads/spec-files/read/index.js';
import type { ExplainedChange } from '../services/diff.js';

interface Reason {
  readonly applies: (before: Spec, after: Spec, source: LoadedSpec | undefined) => boolean;
  /** A spec does not say which release made it, so the text must also be true if the user has just edited the file. */
  readonly text: string;
}

/** For a Compose key that release 0.3.0 ignored, and the key of specs that it now sets. */
function onceIgnored(composeKey: string, specKey: string): Reason {
  const isSet = (spec: Spec): boolean => Object.hasOwn(withoutDefaults(spec), specKey);
  return {
    applies: (before, after) => !isSet(before) && isSet(after),
    text: `${specKey} comes from the file's \`${composeKey}\`, which release 0.3.0 ignored`,
  };
}

function newInPorts(has: (port: Spec['ports'][number]) => unknown, text: string): Reason {
  return { applies: (before, after) => !before.ports.some(has) && after.ports.some(has), text };
}

/** A build is named REGISTRY/PROJECT/SERVICE@DIGEST. */
function isBuiltInsteadOfPulled({ image: before = '@' }: Spec, { name, image = '' }: Spec): boolean {
  const [repository = '', digest] = image.split('@');
  const isBuilt = digest !== undefined && repository.split('/').at(-2) === name.split('/')[0];
  return isBuilt && !before.includes('@') && !before.startsWith(repository);
}

/** Each change of the mapper that alters the spec of an unchanged file needs an entry. */
const REASONS: readonly Reason[] = [
  {
    applies: isBuiltInsteadOfPulled,
    text: 'the project builds this image; release 0.3.0 pulled it unless the name was the `image` of a service with `build`',
  },
  ...(['command', 'args'] as const).map((key): Reason => ({
    applies: ({ [key]: was }, { [key]: now }) =>
      Array.isArray(was) &&
      Array.isArray(now) &&
      was.length > now.length &&
      String(was.slice(-now.length)) === String(now),
    text: `if two files set ${key} under x-tepui, the later one now replaces the earlier; release 0.3.0 joined them`,
  })),
  onceIgnored('pids_limit', 'maxPids'),
  {
    applies: (before, after, source) =>
      before.cpus !== after.cpus && source?.originOf?.(['cpus']).at(-1) === 'cpu_shares',
    text: "cpus comes from the file's `cpu_shares`, which release 0.3.0 ignored",
  },
  onceIgnored('oom_score_adj', 'oomScoreAdj'),
  onceIgnored('uts', 'useAgentHostname'),
  onceIgnored('secrets.*.{uid,gid,mode}', 'secretPermissions'),
  onceIgnored('dns_search', 'dnsSearch'),
  onceIgnored('dns_opt', 'dnsOptions'),
  onceIgnored('networks.*.internal', 'internal'),
  newInPorts(
    (port) => port.hostAddress,
    'ports gains a UDP port with a hostAddress, which release 0.3.0 did not publish. An update now stops the old container first, which holds the hostPort (maxSurgeCount, minHealthyCount)',
  ),
  newInPorts(
    (port) => port.lb?.clientAddress,
    "clientAddress shows the service its clients' addresses, as under Docker, and restarts nothing",
  ),
  newInPorts(
    (port) => port.lb?.ipv4Only,
    'ipv4Only keeps a port on 0.0.0.0 off IPv6, as under Docker, and restarts nothing',
  ),
  onceIgnored('tty', 'tty'),
  onceIgnored('stdin_open', 'stdinOpen'),
  {
    applies: (before, after) =>
      before.kind === 'service' &&
      after.kind === 'service' &&
      !before.restart.keepFiles &&
      after.restart.keepFiles,
    text: 'keepFiles, maxRestarts and stopFirst make containers restart and update as under Docker, and restart nothing now',
  },
];

export function withUpgradeReasons(
  changes: readonly SpecChange[],
  loaded: readonly LoadedSpec[],
): ExplainedChange[] {
  return changes.map((change) => {
    const { before, after, action } = change;
    if (before === null || after === null || action === 'none') return change;
    const source = loaded.find(({ spec }) => spec.name === after.name);
    const reasons = REASONS.filter(({ applies }) => applies(before, after, source)).map(({ text }) => text);
    return reasons.length === 0 ? change : { ...change, reasons };
  });
}
