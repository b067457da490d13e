/** Reads a spec in Tepui's own format, including the forms that only files may use, such as `from`, `envFile` and units. */
import { TepuiError } from '../../../base/primitives/index.js';
import { Unquoted, coerce, isRecord, type KeyPath, type Problem } from '../../../base/documents/index.js';
import {
  JOB_PREFIX,
  checkSpec,
  containerPath,
  containersOf,
  renderSpec,
  shapeOfKind,
  type CheckedSpec,
  type Spec,
} from '../../spec/index.js';
import { asCheck, asCommand, asVariables } from './docker-forms.js';
import { checkEmptyKeys, type Remarks } from './empty-keys.js';
import { withEnvFiles } from './env-files.js';
import { withHint } from './hints.js';

/** Returns the text of the file that a `from` or an `envFile` names. Throws a TepuiError. */
export type ReadIncluded = (name: string) => string;

type Section = Record<string, unknown>;

/** Resolves the forms that exist only in files: `from`, `envFile`, and Docker's forms of variables and commands. */
function withFileForms(container: Section, at: KeyPath, read: ReadIncluded, remarks: Remarks): Section {
  const { problems } = remarks;
  const { env, files, command, health, ready } = container;
  const included = (file: unknown, index: number): unknown => {
    if (!isRecord(file) || file['from'] === undefined) return file;
    const { from, ...rest } = file;
    const path = [...at, 'files', index, 'from'];
    if ('content' in rest) problems.push({ path, text: 'does not go with content: remove one' });
    const name = from instanceof Unquoted ? from.text : from;
    if (typeof name !== 'string') return file;
    try {
      return { ...rest, content: read(name) };
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      problems.push({ path, text: error.message });
      return { ...rest, content: '' };
    }
  };
  const variables = asVariables(env, [...at, 'env'], remarks);
  const resolved = {
    ...container,
    env: withEnvFiles({ ...container, env: variables }, [...at, 'envFile'], read, remarks),
    envFile: undefined,
    command: asCommand(command),
    health: asCheck(health),
    ready: asCheck(ready),
    files: Array.isArray(files) ? files.map(included) : files,
  };
  return Object.fromEntries(Object.entries(resolved).filter(([, value]) => value !== undefined));
}

/** Repairs an entry of `dependsOn` that was written as `job: migrate`, which YAML reads as a section. */
function asDependency(entry: unknown): unknown {
  if (!isRecord(entry) || Object.keys(entry).join() !== 'job') return entry;
  const name = entry['job'] instanceof Unquoted ? entry['job'].text : entry['job'];
  return typeof name === 'string' ? JOB_PREFIX + name : entry;
}

const PRINTED_OBJECT = '[object Object]';

/**
 * Reports templates that print `[object Object]`. A common cause is Go's `{{ env "X" }}`, which Liquid reads as `{{ env
 * }}`.
 */
function printedObjects(spec: Spec, rendered: Spec): Problem[] {
  const results = containersOf(rendered);
  const has = (text: string): boolean => text.includes(PRINTED_OBJECT);
  const text = `prints a whole section as ${PRINTED_OBJECT}. Templates are Liquid, not Go's: name one value, such as {{ env.X }} for {{ env "X" }} or {{ ports.http }}, or add \`| json\`. If another program renders the file, set template: false`;
  return containersOf(spec).flatMap(({ files, env, envTemplates = {} }, index) => {
    if ([...Object.values(env), ...Object.values(spec.labels)].some(has)) return [];
    const variable = Object.keys(envTemplates).find((name) => has(results[index]!.env[name]!));
    if (variable !== undefined)
      return {
        path: [...containerPath(index), 'envTemplates', variable],
        text: `prints a whole section as ${PRINTED_OBJECT}. Name one value, such as {{ lookups.db.address }}, or add \`| json\``,
      };
    return files.flatMap(({ content }, i) =>
      has(results[index]!.files[i]!.content) && !has(content)
        ? { path: [...containerPath(index), 'files', i], text }
        : [],
    );
  });
}

/** Renders the templates for an invented instance, which finds misspelt variables before an agent would. */
function renderProblems(spec: Spec): Problem[] {
  const ports = Object.fromEntries(spec.ports.map(({ name }, i) => [name, 31_000 + i]));
  const peer = (ordinal: number) => ({
    ordinal,
    name: `instance-${ordinal}`,
    host: 'host',
    ip: '192.0.2.1',
    ports,
  });
  const { name, host, ip } = peer(0);
  const isGang = spec.kind === 'job' && spec.gang !== undefined;
  const instances = spec.kind === 'service' && spec.instances !== 'per-agent' ? spec.instances : 1;
  const count = isGang ? spec.count : instances;
  const peers = Array.from({ length: Math.min(Math.max(count, 1), 100) }, (_, i) => peer(i));
  // Invent enough endpoints for a template that names the members of a quorum by their index.
  const endpoints = Array.from({ length: 9 }, (_, ordinal) => ({ ip, port: 32_000 + ordinal, ordinal }));
  const lookups = Object.fromEntries(Object.keys(spec.lookups ?? {}).map((key) => [key, endpoints]));
  try {
    const context = {
      ordinal: 0,
      instance: name,
      host,
      ip,
      ports,
      peers,
      lookups,
      ...(isGang && { masterPort: 31_999 }),
    };
    return printedObjects(spec, renderSpec(spec, context));
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    const variable = Object.keys(spec.envTemplates ?? {}).find((key) => key === error.fields['path']);
    if (variable !== undefined) return [{ path: ['envTemplates', variable], text: error.message }];
    const index = spec.files.findIndex(({ path }) => path === error.fields['path']);
    return [{ path: index < 0 ? ['sidecars'] : ['files', index], text: error.message }];
  }
}

export function readNative(
  content: Section,
  read: ReadIncluded,
): CheckedSpec & { readonly warnings: readonly Problem[] } {
  const remarks: Remarks = { problems: [], warnings: [] };
  const { problems, warnings } = remarks;
  // Drop the keys that begin with x-. As in Compose, they hold YAML anchors.
  const own = Object.fromEntries(
    Object.entries(content).filter(([key]) => !key.startsWith('x-') && key !== '$schema'),
  );
  if (typeof own['kind'] === 'string' && own['kind'].trim().toLowerCase() === 'volume') {
    checkEmptyKeys(own, shapeOfKind('volume'), remarks);
    const volume = checkSpec(coerce(own, shapeOfKind('volume')).value);
    return problems.length === 0 ? { ...volume, warnings } : { problems, warnings };
  }
  const value = withFileForms(own, [], read, remarks);
  const { sidecars, dependsOn } = value;
  if (Array.isArray(dependsOn)) value['dependsOn'] = dependsOn.map(asDependency);
  if (Array.isArray(sidecars)) {
    value['sidecars'] = sidecars.map((one: unknown, i) =>
      isRecord(one) ? withFileForms(one, ['sidecars', i], read, remarks) : one,
    );
  }
  const kind =
    typeof value['kind'] === 'string' && value['kind'].trim().toLowerCase() === 'job' ? 'job' : 'service';
  checkEmptyKeys(value, shapeOfKind(kind), remarks);
  const checked = checkSpec(coerce(value, shapeOfKind(kind)).value);
  problems.push(
    ...(checked.spec === undefined
      ? checked.problems.map((one) => withHint(one, kind, value))
      : renderProblems(checked.spec)),
  );
  return problems.length === 0 ? { ...checked, warnings } : { problems, warnings };
}
