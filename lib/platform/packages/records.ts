/**
 * Finds the records of installed packages in services' annotations. The records are validated, since a service's author can
 * set any annotation and any `manager`.
 */
import { z } from 'zod';
import { TepuiError, appendAt } from '../../base/primitives/index.js';
import {
  ANNOTATION,
  generatedSecret,
  managerOf,
  zooKeeperPath,
  type PackageInstallation,
  type ListedService,
} from './installation.js';
import { NAME, needsSchema } from './schema.js';

const HOLDERS_SHOWN = 10;

const recordSchema = z.object({
  name: z.string().regex(NAME),
  package: z.string().regex(NAME),
  version: z.string(),
  origin: z.string(),
  id: z.string().regex(/^[\da-f]{32}$/),
  settings: z.record(z.string(), z.string()),
  params: z.record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.array(z.string())])),
  archives: z.record(
    z.string(),
    z.object({ id: z.string(), uri: z.string(), platform: z.string().optional() }),
  ),
  softwareDir: z.string().optional(),
  softwareUrl: z.string().optional(),
  zookeeper: z
    .object({ servers: z.string(), path: z.string(), secure: z.boolean(), tls: z.boolean() })
    .optional(),
  api: z
    .object({ masters: z.string(), token: z.boolean(), tls: z.boolean(), plaintextToken: z.boolean() })
    .optional(),
  registry: needsSchema.shape.registry,
  generatedSecrets: z.array(z.string()).optional(),
  operations: z.record(z.string(), z.json()),
});

type Holder = Pick<ListedService, 'name' | 'role' | 'restrictedAuthor'>;

export interface HeldRecord {
  readonly installation: PackageInstallation;
  /** The service whose spec stores the installation's record, in the annotation `tepui.package`. */
  readonly holder: Holder;
}

export interface PackageRecords {
  /** The valid records, sorted by the installation's name. */
  readonly usable: readonly HeldRecord[];
  /** Maps the name of each installation without a usable record to the reason and the remedy. */
  readonly faults: ReadonlyMap<string, string>;
}

function namesOnlyItsOwn({ name, zookeeper, generatedSecrets = [] }: PackageInstallation): boolean {
  return (
    (zookeeper === undefined || zookeeper.path === zooKeeperPath(name)) &&
    generatedSecrets.every((secret) => secret.startsWith(generatedSecret(name, '')))
  );
}

/** Parses a service's record. Returns null if `tepui install` cannot have written it. */
function readRecord(name: string, holder: ListedService): HeldRecord | null {
  try {
    const installation = recordSchema.parse(JSON.parse(holder.spec!.annotations[ANNOTATION]!));
    return installation.name === name && namesOnlyItsOwn(installation) ? { installation, holder } : null;
  } catch {
    return null;
  }
}

/** Groups the services that carry a record by their installation's name, the most recently changed service first. */
function holdersByName(services: readonly ListedService[]): Map<string, ListedService[]> {
  const byName = new Map<string, ListedService[]>();
  for (const service of services.toSorted((a, b) => b.versionMs - a.versionMs)) {
    const [name = '', member] = service.name.split('/');
    if (member === undefined || service.manager !== managerOf(name) || service.state === 'deleting') continue;
    if (service.spec?.annotations[ANNOTATION] === undefined) continue;
    appendAt(byName, name, service);
  }
  return byName;
}

function describeHolders(holders: readonly Holder[]): string {
  const described = holders.toReversed().map(({ name, role, restrictedAuthor: author }) => {
    return `${name} (role ${role}${author === undefined ? '' : `, applied by ${JSON.stringify(author)}`})`;
  });
  const more = described.length - HOLDERS_SHOWN;
  return described.slice(0, HOLDERS_SHOWN).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/**
 * Finds the installations' records in `services`, which must include their specs. An upgrade that changes a package's first
 * service leaves two records for a while, and the newer is used.
 */
export function recordsIn(services: readonly ListedService[]): PackageRecords {
  const usable: HeldRecord[] = [];
  const faults = new Map<string, string>();
  for (const [name, holders] of holdersByName(services)) {
    const valid = holders.flatMap((holder) => readRecord(name, holder) ?? []);
    const rivals = valid.map(({ holder }) => holder);
    const writers = new Set(rivals.map((one) => JSON.stringify([one.role, one.restrictedAuthor])));
    if (writers.size === 1) usable.push(valid[0]!);
    else if (writers.size === 0)
      faults.set(
        name,
        `the annotation ${ANNOTATION} of ${describeHolders(holders)} is not a valid record of the installation ${name}. Go back to a valid one with \`tepui rollout undo\`, or delete the service with \`tepui services remove\``,
      );
    else
      faults.set(
        name,
        `services of different roles or authors have a record of the installation ${name}, so none is used: ${describeHolders(rivals)}. Delete those that do not belong to it with \`tepui services remove\``,
      );
  }
  return { usable: usable.sort((a, b) => a.installation.name.localeCompare(b.installation.name)), faults };
}

/**
 * Returns an installation's record, or undefined if it is not installed. Throws INVALID_ARGUMENT if the record cannot
 * be used.
 */
export function findRecord(services: readonly ListedService[], name: string): HeldRecord | undefined {
  const { usable, faults } = recordsIn(services.filter(({ manager }) => manager === managerOf(name)));
  if (faults.has(name)) throw new TepuiError('INVALID_ARGUMENT', faults.get(name)!);
  return usable[0];
}
