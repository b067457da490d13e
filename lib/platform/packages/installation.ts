/** The record of an installed package, which the cluster keeps as an annotation of the package's first service. */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Service } from '../../client/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import { Unquoted } from '../../base/documents/index.js';
import type { FindEndpoints } from './expressions.js';
import type { Package, Section } from './package.js';
import { dependsOnHosts, parameterValues, type PackageSettings, type Values } from './parameters.js';
import type { PackageNeeds } from './schema.js';

export const ANNOTATION = 'tepui.package';

export interface SoftwareArchive {
  /** A hash of the software's coordinates and packing options, by which an archive of the same software is recognised. */
  readonly id: string;
  /** Where agents fetch the archive, with its checksum. */
  readonly uri: string;
  /**
   * The platform that the archive was downloaded for. It is set only if the masters store the archive, or if the platform
   * differs from that of the downloading host.
   */
  readonly platform?: string | undefined;
}

export interface PackageInstallation {
  readonly name: string;
  readonly package: string;
  readonly version: string;
  readonly origin: string;
  /** An id that is the same for every installation of this name on this cluster. */
  readonly id: string;
  readonly settings: PackageSettings;
  readonly params: Values;
  readonly archives: Readonly<Record<string, SoftwareArchive>>;
  readonly softwareDir?: string | undefined;
  readonly softwareUrl?: string | undefined;
  readonly zookeeper?:
    | { readonly servers: string; readonly path: string; readonly secure: boolean; readonly tls: boolean }
    | undefined;
  /** How the installation's tasks reach the masters' API. `token` says whether the installation has an API token of its own. */
  readonly api?:
    | {
        readonly masters: string;
        readonly token: boolean;
        readonly tls: boolean;
        readonly plaintextToken: boolean;
      }
    | undefined;
  /** Set if the installation serves an image registry that the agents trust. */
  readonly registry?: PackageNeeds['registry'];
  /** The names of the secrets that were generated for the installation, also by earlier versions of the package. */
  readonly generatedSecrets?: readonly string[] | undefined;
  /**
   * The hooks, commands and endpoints, not yet rendered. They are stored so that they work without the package's
   * directory.
   */
  readonly operations: Section;
}

export interface ListedService extends Pick<
  Service,
  'name' | 'spec' | 'manager' | 'role' | 'desired' | 'versionMs'
> {
  readonly restrictedAuthor?: string | undefined;
  readonly state: string;
  readonly instances: readonly {
    readonly ordinal?: number | null | undefined;
    readonly ip: string;
    readonly ports: readonly { readonly name: string; readonly port: number }[];
  }[];
}

export function installationId(clusterId: string, name: string): string {
  return createHash('sha256').update(`${clusterId}/${name}`).digest('hex').slice(0, 32);
}

/**
 * Whether an installation has the same package, version and parameters. Installing it again then completes an
 * interrupted run.
 */
export function isSameInstallation(
  before: PackageInstallation,
  found: Package,
  settings: PackageSettings,
): boolean {
  const kept = Object.entries(before.params).filter(([key]) => {
    const parameter = found.parameters[key];
    return parameter !== undefined && (parameter.upgradeDefault !== undefined || dependsOnHosts(parameter));
  });
  return (
    before.package === found.name &&
    before.version === found.version &&
    isDeepStrictEqual(before.params, parameterValues(found, settings, Object.fromEntries(kept)))
  );
}

export function managerOf(name: string): string {
  return `package:${name}`;
}

export function zooKeeperPath(name: string): string {
  return `/package-${name}`;
}

export function zooKeeperSecrets(
  name: string,
): Readonly<Record<'token' | 'jaas' | 'ca' | 'servers', string>> {
  const prefix = `packages/${name}/zookeeper`;
  return {
    token: `${prefix}-token`,
    jaas: `${prefix}-jaas`,
    ca: `${prefix}-ca`,
    servers: `${prefix}-servers`,
  };
}

export function apiSecrets(name: string): Readonly<Record<'token' | 'ca' | 'masters', string>> {
  return {
    token: `packages/${name}/api-token`,
    ca: `packages/${name}/api-ca`,
    masters: `packages/${name}/api-masters`,
  };
}

export function registrySecrets(name: string): Readonly<Record<'cert' | 'key' | 'users', string>> {
  const prefix = `packages/${name}/registry`;
  return { cert: `${prefix}-cert`, key: `${prefix}-key`, users: `${prefix}-users` };
}

export function generatedSecret(name: string, key: string): string {
  return `packages/${name}/${key}`;
}

export function annotationOf(installation: PackageInstallation): string {
  return JSON.stringify(installation, (_, one: unknown) => (one instanceof Unquoted ? one.value : one));
}

/** Returns the full name of a service or job that a package names. `web` becomes `INSTALLATION/web`, and `/db` becomes `db`. */
export function fullName(installation: string, name: string): string {
  return name.startsWith('/') ? name.slice(1) : `${installation}/${name}`;
}

/**
 * Returns a function that lists the endpoints of a service's port. With `complete`, a missing service or instance is an
 * error, since an incomplete list would end up in a spec.
 */
export function endpointsIn(
  services: readonly ListedService[],
  installation: string,
  complete: boolean,
): FindEndpoints {
  return (given, port) => {
    const name = fullName(installation, given);
    const service = services.find((one) => one.name === name);
    if (service === undefined && !complete) return [];
    if (service === undefined)
      throw new TepuiError('UNKNOWN_SERVICE', `the package needs the service ${name}; install that first`);
    if (!service.spec!.ports.some((one) => one.name === port))
      throw new TepuiError('USAGE', `the service ${name} has no port ${port}`);
    if (complete && service.instances.length < service.desired)
      throw new TepuiError(
        'USAGE',
        `the service ${name} lacks an instance; see \`tepui services show ${name}\``,
      );
    return service.instances
      .toSorted((a, b) => (a.ordinal ?? 0) - (b.ordinal ?? 0))
      .flatMap(({ ip, ports }) =>
        ports
          .filter((one) => one.name === port)
          .map((one) => `${ip.includes(':') ? `[${ip}]` : ip}:${one.port}`),
      );
  };
}
