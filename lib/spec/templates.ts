/** The `files` of a spec are Liquid templates. docs/reference/spec.md lists what they see. */
import { createRequire } from 'node:module';
import type { Liquid } from 'liquidjs';
import { TepuiError } from '../base/index.js';

/** An instance as a template sees it. */
export interface TemplatePeer {
  readonly ordinal: number;
  readonly name: string;
  readonly host: string;
  readonly ip: string;
  /** Host ports by name. */
  readonly ports: Readonly<Record<string, number>>;
}

/** What is known of an instance once it is placed. */
export interface TemplateContext extends Omit<TemplatePeer, 'name'> {
  readonly instance: string;
  /** The service's instances by ordinal, this one included. */
  readonly peers: readonly TemplatePeer[];
}

interface Templated {
  readonly env: Readonly<Record<string, string>>;
  readonly cpus: number;
  readonly mem: number;
  readonly files: readonly { readonly path: string; readonly content: string; readonly template: boolean }[];
}

const MAX_RENDERED_LENGTH = 256 * 1024;

let engine: Liquid | undefined;

/** Loaded on first use, since most specs have no files. Templates read no other files. */
function liquid(): Liquid {
  if (engine !== undefined) return engine;
  const library = createRequire(import.meta.url)('liquidjs') as { Liquid: typeof Liquid };
  engine = new library.Liquid({
    strictVariables: true,
    strictFilters: true,
    lenientIf: true,
    ownPropertyOnly: true,
    templates: {},
    renderLimit: 1000,
    memoryLimit: 4_000_000,
  });
  for (const tag of ['include', 'render', 'layout']) Reflect.deleteProperty(engine.tags, tag);
  return engine;
}

function causeOf(error: unknown): string {
  return (error as Error).message
    .replace(/, line:(\d+), col:\d+$/, ' (line $1 of the template)')
    .slice(0, 500);
}

/** Why the text is not a template, or null. */
export function templateFault(text: string): string | null {
  try {
    liquid().parse(text);
    return null;
  } catch (error) {
    return `${causeOf(error)}. If it is not a Liquid template, set template: false`;
  }
}

function rendered<T extends Templated>(one: T, shared: object): T {
  const scope = { ...shared, env: one.env, cpus: one.cpus, mem: one.mem };
  const files = one.files.map((file) => {
    if (!file.template) return file;
    try {
      const content = String(liquid().parseAndRenderSync(file.content, scope));
      if (content.length > MAX_RENDERED_LENGTH)
        throw new Error(`it is longer than ${MAX_RENDERED_LENGTH} characters`);
      return { ...file, content, template: false };
    } catch (cause) {
      throw new TepuiError('INVALID_ARGUMENT', `${file.path} cannot be rendered: ${causeOf(cause)}`, {
        cause,
        fields: { path: file.path },
      });
    }
  });
  return { ...one, files };
}

interface TemplatedSpec extends Templated {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly instances?: number | string;
  readonly sidecars?: readonly Templated[];
}

/** The spec with the files of all its containers rendered for one instance. Throws INVALID_ARGUMENT. */
export function renderSpec<T extends TemplatedSpec>(spec: T, context: TemplateContext): T {
  const instances = typeof spec.instances === 'number' ? spec.instances : context.peers.length;
  const shared = { name: spec.name, labels: spec.labels, instances, ...context };
  const sidecars = spec.sidecars?.map((one) => rendered(one, shared));
  return { ...rendered(spec, shared), ...(sidecars === undefined ? {} : { sidecars }) };
}
