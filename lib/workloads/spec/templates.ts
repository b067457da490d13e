/**
 * Renders a spec's `files` and `envTemplates`, which are Liquid templates. docs/reference/spec.md lists their
 * variables.
 */
import { createRequire } from 'node:module';
import { Script, createContext } from 'node:vm';
import type { Liquid } from 'liquidjs';
import { TepuiError, formatDuration } from '../../base/primitives/index.js';

/** An instance as a template sees it. */
export interface TemplatePeer {
  readonly ordinal: number;
  readonly name: string;
  readonly host: string;
  readonly ip: string;
  readonly ports: Readonly<Record<string, number>>;
}

/** The address of one instance of a service that `lookups` names. */
export interface LookupEndpoint {
  readonly ip: string;
  readonly port: number;
  /** The instance's ordinal, if the service is stateful. */
  readonly ordinal?: number;
}

/** The values that templates can use for one placed instance. */
export interface TemplateContext extends Omit<TemplatePeer, 'name'> {
  readonly instance: string;
  /** The service's instances by ordinal, this one included. */
  readonly peers: readonly TemplatePeer[];
  /** For a gang job, the port on rank 0 to which the other ranks connect. */
  readonly masterPort?: number;
  /** The endpoints of each lookup, by its name in the spec's `lookups`. */
  readonly lookups?: Readonly<Record<string, readonly LookupEndpoint[]>> | undefined;
}

interface Templated {
  readonly env: Readonly<Record<string, string>>;
  readonly envTemplates?: Readonly<Record<string, string>> | undefined;
  readonly cpus: number;
  readonly mem: number;
  readonly files: readonly { readonly path: string; readonly content: string; readonly template: boolean }[];
}

const MAX_RENDERED_LENGTH = 256 * 1024;
/** The longest rendered variable, which is the same limit as for a value in `env`. */
const MAX_VARIABLE_LENGTH = 100_000;

/** The time limit for rendering all templates of one instance. */
export const RENDER_LIMIT_MS = 1000;

let engine: Liquid | undefined;

/**
 * Returns the Liquid engine, in which templates cannot read files. It is loaded on first use, since most specs need
 * none.
 */
function liquid(): Liquid {
  if (engine !== undefined) return engine;
  const library = createRequire(import.meta.url)('liquidjs') as { Liquid: typeof Liquid };
  engine = new library.Liquid({
    strictVariables: true,
    strictFilters: true,
    lenientIf: true,
    ownPropertyOnly: true,
    templates: {},
    memoryLimit: 4_000_000,
  });
  for (const tag of ['include', 'render', 'layout']) Reflect.deleteProperty(engine.tags, tag);
  return engine;
}

function causeOf(error: unknown): string {
  return (error as Error).message
    .replace(/^(output|tag) "(\{[{%]).*" not closed/s, '$1 "$2" not closed')
    .replace(/, line:(\d+), col:\d+$/, ' (line $1 of the template)')
    .slice(0, 500);
}

/** Returns why the text is not a valid template, or null if it is. */
export function templateFault(text: string, remedy = 'set template: false'): string | null {
  try {
    liquid().parse(text);
    return null;
  } catch (error) {
    return `${causeOf(error)}. If it is not a Liquid template, ${remedy}`;
  }
}

let runner: { readonly script: Script; readonly context: { work?: () => unknown } } | undefined;

/**
 * Runs `work` with a time limit, and returns null if the time runs out. V8 stops the work wherever it is, whereas
 * Liquid's own limit does not cover parsing and filters.
 */
function within<T>(limitMs: number, work: () => T): T | null {
  runner ??= { script: new Script('work()'), context: createContext({}) };
  runner.context.work = work;
  try {
    return runner.script.runInContext(runner.context, { timeout: limitMs }) as T;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return null;
    throw error;
  }
}

function renderError(path: string, why: string, cause?: unknown): TepuiError {
  return new TepuiError('INVALID_ARGUMENT', `${path} cannot be rendered: ${why}`, {
    cause,
    fields: { path },
  });
}

function rendered<T extends Templated>(one: T, shared: object, begin: (path: string) => void): T {
  const render = (name: string, template: string, env: T['env'], limit: number): string => {
    begin(name);
    try {
      const scope = { ...shared, env, cpus: one.cpus, mem: one.mem };
      const text = String(liquid().parseAndRenderSync(template, scope));
      if (text.length > limit) throw new Error(`it is longer than ${limit} characters`);
      return text;
    } catch (cause) {
      throw renderError(name, causeOf(cause), cause);
    }
  };
  const variables = Object.entries(one.envTemplates ?? {}).map(
    ([name, template]) => [name, render(name, template, one.env, MAX_VARIABLE_LENGTH)] as const,
  );
  const env = { ...one.env, ...Object.fromEntries(variables) };
  const files = one.files.map((file) =>
    file.template
      ? { ...file, content: render(file.path, file.content, env, MAX_RENDERED_LENGTH), template: false }
      : file,
  );
  return { ...one, env, files };
}

/**
 * Returns a lookup as templates see it. `ip`, `port` and `address` are those of the first endpoint, or empty without
 * one.
 */
function lookupScope(found: readonly LookupEndpoint[]): object {
  const endpoints = found.map(({ ip, port, ordinal = null }) => ({
    ip,
    port,
    ordinal,
    address: `${ip.includes(':') ? `[${ip}]` : ip}:${port}`,
  }));
  const { ip = '', port = '', address = '' } = endpoints[0] ?? {};
  return { ip, port, address, addresses: endpoints.map((one) => one.address), endpoints };
}

function hasTemplates({ files, envTemplates }: Templated): boolean {
  return envTemplates !== undefined || files.some(({ template }) => template);
}

interface TemplatedSpec extends Templated {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly instances?: number | string;
  readonly sidecars?: readonly Templated[];
}

/**
 * Returns the spec with all its templates rendered for one instance. Throws INVALID_ARGUMENT, or DEADLINE if a
 * `limitMs` below the usual limit was not enough.
 */
export function renderSpec<T extends TemplatedSpec>(
  spec: T,
  context: TemplateContext,
  limitMs = RENDER_LIMIT_MS,
): T {
  if (![spec, ...(spec.sidecars ?? [])].some(hasTemplates)) return spec;
  const instances = typeof spec.instances === 'number' ? spec.instances : context.peers.length;
  const { lookups: found = {}, ...own } = context;
  const lookups = Object.entries(found).map(([name, endpoints]) => [name, lookupScope(endpoints)] as const);
  const shared = {
    name: spec.name,
    labels: spec.labels,
    instances,
    ...own,
    ...(lookups.length > 0 && { lookups: Object.fromEntries(lookups) }),
  };
  let current = '';
  const begin = (path: string): void => void (current = path);
  // Load the library first, so that the time limit cannot interrupt its loading.
  liquid();
  const result = within(limitMs, () => {
    const sidecars = spec.sidecars?.map((one) => rendered(one, shared, begin));
    return { ...rendered(spec, shared, begin), ...(sidecars === undefined ? {} : { sidecars }) };
  });
  if (result !== null) return result;
  const why = `the templates of one instance take longer than ${formatDuration(limitMs)}; shorten their loops`;
  throw limitMs < RENDER_LIMIT_MS ? new TepuiError('DEADLINE', why) : renderError(current, why);
}
