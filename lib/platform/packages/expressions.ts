/** Renders Liquid in `${{ }}` and `${% %}`. Plain `{{ }}` is left for the orchestrator to render at launch. */
import { Liquid } from 'liquidjs';
import { TepuiError } from '../../base/primitives/index.js';
import { Unquoted, isRecord, type KeyPath } from '../../base/documents/index.js';
import { packageError, type PackageSection } from './package.js';
import { placeholderOf } from './secrets.js';

/** Returns `IP:PORT` of each instance of a service. Throws if there is no such service or port. */
export type FindEndpoints = (service: string, port: string) => readonly string[];

/** Whether the error says that a service which the package needs is missing. Such an error blames no line of package.yaml. */
function isMissingService(error: unknown): boolean {
  return error instanceof TepuiError && error.code === 'UNKNOWN_SERVICE';
}

export class Expressions {
  private readonly scope: object;
  private readonly liquid = new Liquid({
    outputDelimiterLeft: '${{',
    tagDelimiterLeft: '${%',
    strictVariables: true,
    strictFilters: true,
    ownPropertyOnly: true,
    templates: {},
    renderLimit: 10_000,
    memoryLimit: 16_000_000,
  });

  constructor(scope: object, find?: FindEndpoints) {
    this.scope = scope;
    this.liquid.registerFilter('secret', placeholderOf);
    if (find !== undefined)
      this.liquid.registerFilter('endpoints', (service: string, port: string) =>
        find(service, port).join(','),
      );
  }

  /** Renders a template. Throws BAD_SPEC. */
  text(template: string): string {
    return String(this.guarded(() => this.liquid.parseAndRenderSync(template, this.scope)));
  }

  holds(condition: string): boolean {
    return this.text(`\${% if ${condition} %}yes\${% endif %}`) === 'yes';
  }

  /**
   * Renders the templates in a YAML value one string at a time, so that no parameter can change the structure around it.
   * Returns undefined for a section whose `when` is false, and for a template that renders empty.
   */
  expand(source: PackageSection, value: unknown, at: KeyPath = []): unknown {
    if (Array.isArray(value))
      return value.flatMap((one: unknown, i) => this.expand(source, one, [...at, i]) ?? []);
    if (typeof value === 'string') return withErrorLocation(source, at, () => this.scalar(value));
    if (!isRecord(value)) return value;
    const { when = 'true', ...rest } = value;
    const condition = when instanceof Unquoted ? when.text : String(when);
    if (!withErrorLocation(source, [...at, 'when'], () => this.holds(condition))) return undefined;
    const entries = Object.entries(rest).map(([key, one]) => [key, this.expand(source, one, [...at, key])]);
    return Object.fromEntries(entries.filter(([, one]) => one !== undefined));
  }

  private scalar(template: string): unknown {
    if (!/\$\{[{%]/.test(template)) return template;
    const whole = /^\$\{\{([^{}]*)\}\}$/.exec(template)?.[1];
    const value =
      whole === undefined
        ? this.text(template)
        : this.guarded(() => this.liquid.evalValueSync(whole, this.scope));
    if (typeof value === 'number' || typeof value === 'boolean') return new Unquoted(value, String(value));
    return value === '' ? undefined : value;
  }

  private guarded(render: () => unknown): unknown {
    try {
      return render();
    } catch (cause) {
      const { originalError } = cause as { originalError?: unknown };
      if (isMissingService(originalError ?? cause)) throw originalError ?? cause;
      throw new TepuiError('BAD_SPEC', (cause as Error).message.replace(/, line:\d+, col:\d+$/, ''), {
        cause,
      });
    }
  }
}

/** Runs `action`, and adds the file and line of the key at `path` to its error. */
export function withErrorLocation<T>(source: PackageSection, path: KeyPath, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw error instanceof TepuiError && !isMissingService(error)
      ? packageError(source, [{ path, text: error.message }])
      : error;
  }
}
