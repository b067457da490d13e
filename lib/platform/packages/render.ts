/** Renders a package with its parameters into specs and operations. */
import { TepuiError } from '../../base/primitives/index.js';
import { isRecord } from '../../base/documents/index.js';
import { JOB_PREFIX, requiredJobs, type Spec } from '../../workloads/spec/index.js';
import { readNative } from '../../workloads/spec-files/read/index.js';
import { Expressions, withErrorLocation, type FindEndpoints } from './expressions.js';
import {
  ANNOTATION,
  annotationOf,
  apiSecrets,
  fullName,
  registrySecrets,
  zooKeeperSecrets,
  type PackageInstallation,
} from './installation.js';
import {
  keysOf,
  parseSection,
  packageError,
  type Package,
  type Section,
  type PackageSection,
} from './package.js';
import type { Values } from './parameters.js';
import { needsSchema, operationsSchema, type PackageNeeds, type Operations } from './schema.js';
import { withSecretsFilled } from './secrets.js';

/** The place of a spec in package.yaml: its list, and its index there. */
export type PackageSpecPath = readonly ['services' | 'jobs', number];

const INVENTED_ADDRESS = '192.0.2.1:31000';

function expressionsOf(
  { name, id, params, zookeeper, api, archives }: PackageInstallation,
  find: FindEndpoints,
): Expressions {
  return new Expressions({ name, id, params, zookeeper, api, archives }, find);
}

function listOf(value: unknown): unknown[] {
  return value === undefined ? [] : [value].flat();
}

function sectionOf(value: unknown): Section {
  return isRecord(value) ? value : {};
}

/** Renders what a package needs before it starts. Throws USAGE with the text of the first assertion that fails. */
export function renderNeeds(found: Package, params: Values): PackageNeeds {
  const expressions = new Expressions({ params });
  const needs = parseSection(found, needsSchema, expressions.expand(found, keysOf(found, needsSchema)));
  for (const [i, one] of needs.assert.entries())
    if (!withErrorLocation(found, ['assert', i], () => expressions.holds(one.that)))
      throw new TepuiError('USAGE', one.else);
  return needs;
}

export function operationsSection(found: Package): Section {
  return keysOf(found, operationsSchema);
}

export function renderOperations(
  installation: PackageInstallation,
  find: FindEndpoints,
  found?: Package,
): Operations {
  const source: PackageSection = found ?? {
    content: {},
    locate: () => `the installation ${installation.name}`,
  };
  const content = expressionsOf(installation, find).expand(source, installation.operations);
  return parseSection(source, operationsSchema, content);
}

export function entriesOf({ content }: Package): PackageSpecPath[] {
  return (['services', 'jobs'] as const).flatMap((key) =>
    listOf(content[key]).map((_, i): PackageSpecPath => [key, i]),
  );
}

/** Returns the spec keys that come from the parameters which every package has: `role`, `user`, `constraints` and `javaHome`. */
export function commonKeys({ role, user, constraints, javaHome }: Values) {
  const home = javaHome as string;
  return {
    role: role as string,
    ...(user === '' ? {} : { user: user as string }),
    constraints: constraints as string[],
    env: home === '' ? { JAVA: 'java' } : { JAVA: `${home}/bin/java`, JAVA_HOME: home },
  };
}

/** Returns the variables and secrets that each task gets for the package's `zookeeper`, `api` and `registry`. */
function credentialsOf({ name, zookeeper, api, registry }: PackageInstallation) {
  const [zk, own, served] = [zooKeeperSecrets(name), apiSecrets(name), registrySecrets(name)];
  return {
    env: {
      ...(api && { TEPUI_MASTERS: api.masters }),
      ...(api?.tls && { TEPUI_TLS_CA: 'api-ca.pem' }),
      ...(api?.plaintextToken && { TEPUI_ALLOW_PLAINTEXT_TOKEN: 'yes' }),
    },
    secrets: {
      ...(zookeeper?.secure && { ZOOKEEPER_TOKEN: zk.token }),
      ...(api?.token && { TEPUI_TOKEN: own.token }),
    },
    secretFiles: {
      ...(zookeeper?.secure && { 'zookeeper.jaas': zk.jaas }),
      ...(zookeeper?.tls && { 'zookeeper-ca.pem': zk.ca }),
      ...(api?.tls && { 'api-ca.pem': own.ca }),
      ...(registry && {
        'registry.crt': served.cert,
        'registry.key': served.key,
        'registry.htpasswd': served.users,
      }),
    },
  };
}

function completed(installation: PackageInstallation, { software, ...own }: Section): Section {
  const { name, archives, params } = installation;
  const common = commonKeys(params);
  const named = (one: unknown): unknown => (typeof one === 'string' ? fullName(name, one) : one);
  const dependency = (one: unknown): unknown =>
    typeof one === 'string' && one.startsWith(JOB_PREFIX)
      ? JOB_PREFIX + fullName(name, one.slice(JOB_PREFIX.length))
      : named(one);
  const uris = listOf(software ?? Object.keys(archives)).map((key) => {
    const archive = Object.entries(archives).find(([known]) => known === key)?.[1];
    if (archive === undefined)
      throw new TepuiError('BAD_SPEC', `the package has no software ${JSON.stringify(key)}`);
    return { uri: archive.uri, cache: true };
  });
  const given = credentialsOf(installation);
  const credentials = (['secrets', 'secretFiles'] as const)
    .filter((key) => Object.keys(given[key]).length > 0)
    .map((key) => [key, { ...given[key], ...sectionOf(own[key]) }]);
  if (Array.isArray(own['env'])) throw new TepuiError('BAD_SPEC', 'in a package, env must be a map');
  return {
    ...common,
    ...own,
    name: named(own['name']),
    ...(own['dependsOnStart'] !== undefined && {
      dependsOnStart: listOf(own['dependsOnStart']).map(dependency),
    }),
    ...(own['dependsOn'] !== undefined && { dependsOn: listOf(own['dependsOn']).map(dependency) }),
    ...(own['parents'] !== undefined && { parents: listOf(own['parents']).map(named) }),
    constraints: [...listOf(own['constraints']), ...common.constraints],
    env: { ...common.env, ...given.env, ...sectionOf(own['env']) },
    uris: [...uris, ...listOf(own['uris'])],
    ...Object.fromEntries(credentials),
  };
}

/** Returns the name of the parameter that makes up the whole value at this path of package.yaml, if there is one. */
function parameterAt({ content }: Package, path: readonly PropertyKey[]): string | undefined {
  let value: unknown = content;
  for (const key of path) value = Array.isArray(value) ? value[Number(key)] : sectionOf(value)[String(key)];
  return typeof value === 'string' ? /^\$\{\{ *params\.(\w+) *\}\}$/.exec(value)?.[1] : undefined;
}

/**
 * Renders one service or job, or returns null if its `when` is false. Throws USAGE if a value from `--set` makes it
 * invalid, and otherwise BAD_SPEC.
 */
export function renderSpec(
  found: Package,
  installation: PackageInstallation,
  entry: PackageSpecPath,
  find: FindEndpoints,
): Spec | null {
  const [key, index] = entry;
  const expressions = expressionsOf(installation, find);
  const own = expressions.expand(found, listOf(found.content[key])[index], entry);
  if (own === undefined) return null;
  const content = withErrorLocation(found, entry, () => completed(installation, sectionOf(own)));
  const { spec, problems } = readNative({ ...content, kind: key === 'jobs' ? 'job' : 'service' }, (file) =>
    expressions.text(found.read(file)),
  );
  if (spec !== undefined) return withErrorLocation(found, entry, () => withSecretsFilled(spec));
  for (const { text, path } of problems) {
    const parameter = parameterAt(found, [...entry, ...path]);
    if (parameter !== undefined && Object.hasOwn(installation.settings, parameter))
      throw new TepuiError('USAGE', `the parameter ${parameter}: ${text}`);
  }
  throw packageError(
    found,
    problems.map(({ text, path, at = path }) => ({ text, path: [...entry, ...path], at: [...entry, ...at] })),
  );
}

/**
 * Renders the package's jobs that a service has in `dependsOn`. The other jobs may need addresses that do not exist
 * yet.
 */
function jobsRequiredBy(
  found: Package,
  installation: PackageInstallation,
  service: Spec,
  find: FindEndpoints,
): Spec[] {
  const names = requiredJobs(service);
  if (names.length === 0) return [];
  return entriesOf(found)
    .filter(([key]) => key === 'jobs')
    .filter((entry) =>
      names.includes(renderSpec(found, installation, entry, () => [INVENTED_ADDRESS])?.name ?? ''),
    )
    .map((entry) => renderSpec(found, installation, entry, find)!);
}

function withRecord(spec: Spec, installation: PackageInstallation): Spec {
  return { ...spec, annotations: { ...spec.annotations, [ANNOTATION]: annotationOf(installation) } };
}

/**
 * Yields each service with the jobs that it waits for, and finally returns all specs. Deploy each stage before asking
 * for the next, which may contain the earlier stage's addresses.
 */
export function* renderStages(
  found: Package,
  installation: PackageInstallation,
  find: FindEndpoints,
): Generator<Spec[], Spec[]> {
  const specs: Spec[] = [];
  for (const entry of entriesOf(found)) {
    const plain = renderSpec(found, installation, entry, find);
    if (plain === null) continue;
    const spec = specs.length === 0 ? withRecord(plain, installation) : plain;
    specs.push(spec);
    if (spec.kind === 'service') yield [spec, ...jobsRequiredBy(found, installation, spec, find)];
  }
  return specs;
}

function checkZooKeeperReach({ zookeeper }: PackageInstallation, { name, network, env }: Spec): void {
  if (zookeeper === undefined || network !== 'cluster' || !Object.values(env).includes(zookeeper.servers))
    return;
  if (zookeeper.servers.split(',').every((address) => address.startsWith('127.')))
    throw new TepuiError(
      'USAGE',
      `${name} runs in the cluster network, from which it cannot reach the ZooKeeper port at ${zookeeper.servers}. Use a cluster whose masters listen on their hosts' addresses, as after \`tepui init\``,
    );
}

/**
 * Renders all specs with invented addresses for the package's own services, so that faults show before anything starts.
 * `others` finds the services of other packages.
 */
export function renderPreview(
  found: Package,
  installation: PackageInstallation,
  others: FindEndpoints,
): Spec[] {
  const specs: Spec[] = [];
  const find: FindEndpoints = (service, port) => {
    if (service.startsWith('/')) return others(service, port);
    const earlier = specs.find(({ name }) => name === fullName(installation.name, service));
    if (earlier?.ports.some(({ name }) => name === port) === true) return [INVENTED_ADDRESS];
    throw new TepuiError('BAD_SPEC', `no service above this one is named ${service} and has a port ${port}`);
  };
  for (const entry of entriesOf(found)) {
    const spec = renderSpec(found, installation, entry, find);
    if (spec !== null) specs.push(spec);
  }
  for (const spec of specs) checkZooKeeperReach(installation, spec);
  if (specs[0]?.kind !== 'service')
    throw packageError(found, [{ path: ['services'], text: 'needs at least one service' }]);
  if (!specs[0].name.startsWith(fullName(installation.name, '')))
    throw packageError(found, [
      {
        path: ['services'],
        text: "the first service keeps the installation's record, so its name must not begin with /",
      },
    ]);
  const { hooks, commands } = renderOperations(installation, find, found);
  for (const step of [...Object.values(hooks), ...Object.values(commands).map(({ steps }) => steps)].flat()) {
    const [kind, name] = step.run
      ? ['job', step.run]
      : ['service', (step.exec ?? step.restart ?? step.replace)!];
    if (!specs.some((one) => one.kind === kind && one.name === fullName(installation.name, name)))
      throw packageError(found, [
        { path: [], text: `a step names the ${kind} ${name}, which the package does not have` },
      ]);
  }
  return specs;
}
