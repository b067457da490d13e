import { shellLine } from '../../../base/primitives/index.js';
import { count, printable } from '../../../interfaces/cli/index.js';
import { labelRoutes, secretReferences } from '../../../workloads/spec/index.js';
import type { Product } from './command.js';
import type { PlannedDefinition } from './plan.js';
import type { SpecFileLayout } from './spec-files.js';

const IDS_SHOWN = 3;
const GROUPS_SHOWN = 10;

export interface ImportReport {
  readonly items: readonly (Pick<
    PlannedDefinition,
    'id' | 'kind' | 'source' | 'result' | 'causes' | 'warnings'
  > & {
    readonly file: string | null;
  })[];
  readonly summary: Readonly<Record<PlannedDefinition['result'] | 'total', number>>;
  /** To be stored before the apply. */
  readonly secrets: readonly { readonly name: string; readonly usedBy: readonly string[] }[];
  /** About the import as a whole. */
  readonly warnings: readonly string[];
  /** One for each group of marathon-lb, to be run in place of a `tepui lb` without a group. */
  readonly balancerCommands: readonly string[];
  /** In the order in which to run them. */
  readonly commands: readonly string[];
  readonly blockedCommands: readonly string[];
}

interface Outcome {
  readonly product: Product;
  readonly plan: readonly PlannedDefinition[];
  readonly layout: SpecFileLayout | undefined;
  readonly warnings: readonly string[];
  readonly pauses: boolean;
}

export function buildReport({ product, plan, layout, warnings, pauses }: Outcome): ImportReport {
  const sorted = plan.toSorted((a, b) => (a.id < b.id ? -1 : Number(a.id > b.id)));
  const total = (result: PlannedDefinition['result']): number =>
    plan.filter((one) => one.result === result).length;
  // The manager is the one that the product's API uses here. Without it, another apply's --prune would delete them.
  const apply = (directory: string): string =>
    shellLine(['tepui', 'apply', '-f', directory, '--manager', product, '--detach']);
  const movesJobs = product === 'chronos' && plan.some(({ result }) => result !== 'refused');
  const balancerCommands = balancerCommandsFor(plan);
  return {
    items: sorted.map((one) => {
      const { id, kind, source, result, causes } = one;
      return {
        id,
        kind,
        source,
        result,
        causes,
        warnings: one.warnings,
        file: layout?.files.get(one) ?? null,
      };
    }),
    summary: {
      total: plan.length,
      ok: total('ok'),
      warning: total('warning'),
      blocked: total('blocked'),
      refused: total('refused'),
    },
    secrets: secretsOf(sorted),
    warnings: [
      ...warnings,
      ...(movesJobs ? jobWarnings(pauses) : []),
      ...(balancerCommands.length > 0 ? [PORTS_WARNING] : []),
    ],
    balancerCommands,
    commands: layout?.parts.map(apply) ?? [],
    blockedCommands: layout?.blockedParts.map(apply) ?? [],
  };
}

const PORTS_WARNING =
  'A `tepui lb` without --group serves only the service ports of the HAPROXY_GROUP external, and no HAPROXY_n_VHOST.';

/** None if no spec names a service port or has a group. */
function balancerCommandsFor(plan: readonly PlannedDefinition[]): string[] {
  const services = plan.flatMap(({ spec }) => (spec?.kind === 'service' ? spec : []));
  const groups = new Set(services.flatMap((spec) => labelRoutes(spec).flatMap((one) => one?.groups ?? [])));
  if (groups.size === 0 && services.some(({ ports }) => ports.some(({ lb }) => lb !== undefined)))
    groups.add('external');
  return [...groups]
    .sort()
    .slice(0, GROUPS_SHOWN)
    .map((group) => shellLine(['tepui', 'lb', '--group', group]));
}

function jobWarnings(pauses: boolean): string[] {
  return [
    pauses
      ? 'The jobs are paused, so that none runs twice. Disable each in Chronos, then run `tepui jobs resume NAME`.'
      : 'The jobs are not paused. Stop Chronos before you apply them, or they run twice.',
    pauses
      ? 'No job runs for a time before it is resumed, and such times count against a limit such as R5.'
      : 'No job runs for a time before it is applied, except for a start within the last minute, or an empty start.',
  ];
}

function secretsOf(plan: readonly PlannedDefinition[]): ImportReport['secrets'] {
  const users = new Map<string, Set<string>>();
  for (const { id, spec } of plan)
    for (const { secret } of spec === undefined ? [] : secretReferences(spec))
      users.set(secret, (users.get(secret) ?? new Set<string>()).add(id));
  return [...users.keys()].sort().map((name) => ({ name, usedBy: [...users.get(name)!] }));
}

export function reportText(report: ImportReport): string {
  const { items, summary, secrets, warnings, balancerCommands, commands, blockedCommands } = report;
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
  const setSecret = ({ name, usedBy }: ImportReport['secrets'][number]): string => {
    const more = usedBy.length > IDS_SHOWN ? ` and ${count(usedBy.length - IDS_SHOWN)} more` : '';
    return `${shellLine(['tepui', 'secrets', 'set', name])}  # for ${usedBy.slice(0, IDS_SHOWN).join(', ')}${more}`;
  };
  const { total, ok, warning, blocked, refused } = summary;
  const isUnwritten = total > refused && commands.length + blockedCommands.length === 0;
  const lines = [
    ...items.flatMap((one) => [
      `${one.result.padEnd(7)}  ${one.id}${one.kind === 'pod' ? ' (pod)' : ''}`,
      ...[...one.causes, ...one.warnings].map((text) => `           ${text}`),
    ]),
    ...(total === 0 ? [] : ['']),
    `${count(total)} read: ${count(ok)} ok, ${count(warning)} with a warning, ${count(blocked)} blocked by a dependency, ${count(refused)} refused.`,
    ...warnings,
    ...section('Store these secrets first; an export does not have their values:', secrets.map(setSecret)),
    ...section('Before you apply, give every load balancer the group that it is to serve:', balancerCommands),
    ...section(commands.length > 1 ? 'Apply the parts in this order:' : 'Apply the specs:', commands),
    ...section('Apply the blocked ones once the cluster has what they depend on:', blockedCommands),
    ...(isUnwritten ? ['', 'Nothing was written. Add --out DIR to write the specs.'] : []),
  ];
  return lines.map((line) => `${printable(line)}\n`).join('');
}
