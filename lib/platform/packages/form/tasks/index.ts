// Lists packages and plans installations for the gRPC service Catalog, in a master's parser thread. It reads only the
// catalogue's files.
import { TepuiError } from '../../../../base/primitives/index.js';
import type { OffloadTask } from '../../../../base/offload/index.js';
import { decodeSpec, encodeSpec } from '../../../../workloads/spec/index.js';
import { platformName, softwareChecksum, type api } from '../../../../protocol/wire/index.js';
import { agentCheckOf } from '../../agent-check.js';
import { softwareId } from '../../archives.js';
import {
  endpointsIn,
  generatedSecret,
  installationId,
  isSameInstallation,
  managerOf,
  type PackageInstallation,
  type ListedService,
} from '../../installation.js';
import { catalogNames, loadPackage, type Package } from '../../package.js';
import { parseKeyValues, parametersOf, parameterValues } from '../../parameters.js';
import { softwarePlatform } from '../../platforms.js';
import { findRecord } from '../../records.js';
import {
  renderNeeds,
  renderOperations,
  operationsSection,
  renderPreview,
  renderStages,
} from '../../render.js';
import { reusableArchives } from '../../reusable.js';
import { NAME, type PackageNeeds } from '../../schema.js';

const ARCHIVE = /^(?:https?:\/\/|\/)\S*\.(?:tar(?:\.(?:gz|bz2|xz))?|tgz|zip)#sha256=[0-9a-f]{64}$/;

const NO_PLAN: api.InstallPlan = {
  needs_cli: '',
  software: [],
  manager: '',
  specs: [],
  last: false,
  agent_check: '',
  agent_faults: [],
  tokens: [],
  certificates: {},
};

export interface PlanInput {
  readonly request: api.PlanInstallRequest;
  readonly clusterId: string;
  readonly principal: string;
  /** The checksums of the archives that the masters have. */
  readonly stored: readonly string[];
  /** The services that the caller may read, with their details. */
  readonly services: readonly api.ServiceStatus[];
}

function refuse(text: string): never {
  throw new TepuiError('INVALID_ARGUMENT', text);
}

function describe(found: Package): api.CatalogPackage {
  const { name, version, description, unauthenticated } = found;
  const parameters = Object.entries(parametersOf(found)).map(([key, one]) => ({
    name: key,
    type: one.type,
    description: one.description,
    required: one.default === undefined,
    default_value: /\$\{[{%]/.test(one.default ?? '') ? '' : (one.default ?? ''),
    values: one.values ?? [],
  }));
  return { name, version, description, unauthenticated: unauthenticated !== false, parameters };
}

function archivesOf({ software }: PackageNeeds, pairs: readonly string[]): PackageInstallation['archives'] {
  const given = Object.entries(parseKeyValues('archives', pairs, Object.keys(software)));
  return Object.fromEntries(
    given.map(([key, uri]) => {
      if (!ARCHIVE.test(uri))
        refuse(
          `the archive ${key} must be the URL or absolute path of a tar or zip file, and end with #sha256=CHECKSUM`,
        );
      return [key, { id: softwareId(software[key]!), uri }];
    }),
  );
}

function clusterArchives(
  { software }: PackageNeeds,
  services: readonly ListedService[],
  { principal, stored }: PlanInput,
): PackageInstallation['archives'] {
  return Object.fromEntries(
    Object.entries(software).flatMap(([key, one]) => {
      const wanted = { id: softwareId(one), platform: softwarePlatform(one, platformName(process)) };
      const archive = reusableArchives(services, principal, key, wanted).find(({ uri }) =>
        stored.includes(softwareChecksum(uri) ?? ''),
      );
      return archive === undefined ? [] : [[key, archive] as const];
    }),
  );
}

function plan(input: PlanInput): Partial<api.InstallPlan> {
  const { request, clusterId, services: statuses } = input;
  const { package_name: given, name, stage } = request;
  if (!catalogNames().includes(given))
    refuse(`the catalogue has ${catalogNames().join(', ')}, and no other package`);
  if (!NAME.test(name)) refuse('the name must be lower-case letters, digits and dashes, at most 40');
  const found = loadPackage(given);
  const settings = parseKeyValues('settings', request.settings, Object.keys(parametersOf(found)));
  const params = parameterValues(found, settings);
  const needs = renderNeeds(found, params);
  if (needs.zookeeper) return { needs_cli: 'it needs a znode and credentials for the ZooKeeper port' };
  if (needs.api ?? needs.registry) return { needs_cli: 'it needs credentials of its own' };
  const services = statuses.map((one) => ({
    ...one,
    spec: decodeSpec(one.spec_json) as ListedService['spec'],
    versionMs: one.version_ms,
    restrictedAuthor: one.restricted_author,
  }));
  const inCluster = clusterArchives(needs, services, input);
  const software = Object.keys(needs.software).filter((key) => !(key in inCluster));
  const archives = { ...inCluster, ...archivesOf(needs, request.archives) };
  if (software.some((key) => !(key in archives))) return { software };
  const secretsOf = (wanted: string): string[] =>
    Object.entries(needs.generatedSecrets).flatMap(([key, kind]) =>
      kind === wanted ? generatedSecret(name, key) : [],
    );
  const [tokens, certificates] = [secretsOf('token'), secretsOf('certificate')];
  const secrets = [...tokens, ...certificates];
  const installation: PackageInstallation = {
    name,
    package: found.name,
    version: found.version,
    origin: found.origin,
    id: installationId(clusterId, name),
    settings,
    params,
    generatedSecrets: secrets.length > 0 ? secrets : undefined,
    operations: operationsSection(found),
    archives,
  };
  const before = findRecord(services, name)?.installation;
  if (before !== undefined && !isSameInstallation(before, found, settings))
    refuse(`${name} is already installed. Change it with \`tepui upgrade ${name}\`, or choose another name`);
  const common = { software, manager: managerOf(name) };
  const find = endpointsIn(services, name, true);
  if (stage > 0) {
    const stages = renderStages(found, installation, find);
    let step = stages.next();
    for (let at = 1; at < stage && step.done !== true; at++) step = stages.next();
    return { ...common, specs: step.value.map(encodeSpec), last: step.done === true };
  }
  const specs = renderPreview(found, installation, find).map(encodeSpec);
  if (renderOperations(installation, endpointsIn(services, name, false), found).hooks.afterInstall.length > 0)
    return { needs_cli: 'it runs commands after its services have started' };
  const check = agentCheckOf(installation, needs);
  return {
    ...common,
    specs,
    tokens,
    // The handler fills in the values, since a task of this thread is pure.
    certificates: Object.fromEntries(certificates.map((secret) => [secret, ''])),
    agent_check: check === null ? '' : JSON.stringify(check.spec),
    agent_faults: [...(check?.faults ?? [])].map(([status, text]) => ({ exit_status: status, text })),
  };
}

export const LIST_PACKAGES: OffloadTask<null, api.CatalogPackage[]> = {
  name: 'catalog.list',
  run: () => catalogNames().map((name) => describe(loadPackage(name))),
};

export const PLAN_INSTALL: OffloadTask<PlanInput, api.InstallPlan> = {
  name: 'catalog.plan',
  run: (input) => ({ ...NO_PLAN, ...plan(input) }),
};
