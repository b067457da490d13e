/**
 * Replaces `$(var.NAME)` and `$(var.NAME:-default)` in the values of spec files. This happens after the YAML is parsed,
 * so a value cannot add keys. The syntax clashes with neither shells nor Liquid, and needs no quotes inside `[ ]` or `{
 * }`.
 */
import { editDistance } from '../../../base/primitives/index.js';
import { isRecord, type KeyPath, type Problem } from '../../../base/documents/index.js';

export const VARIABLE_NAME = /^[A-Za-z_][\w-]*$/;

const OPENING = '$(var.';
/** Matches a reference to a variable, or its escape. A default may hold one level of parentheses. */
const REFERENCE = /\$(\$)?\(var\.(?:([A-Za-z_][\w-]*)(?::-((?:[^()]|\([^()]*\))*))?\))?/g;
const MAX_INSERTED_CHARACTERS = 64 << 20;

export interface Variable {
  readonly value: string;
  /** The file that sets the variable. Absent for `--var`. */
  readonly file?: string;
}

/** Escapes `$(var.`, so that the text is read back unchanged. */
export function escapeVariables(text: string): string {
  return text.replaceAll(OPENING, () => `$${OPENING}`);
}

/** The variables of one CLI command. The object records which of them the specs use. */
export class SpecVariables {
  private readonly given: ReadonlyMap<string, Variable>;
  private readonly referred: Set<string> = new Set();
  private inserted = 0;

  constructor(given: ReadonlyMap<string, Variable> = new Map()) {
    this.given = given;
  }

  /** Replaces the variables in a document's content in place, and returns the problems. */
  fill(content: unknown): Problem[] {
    const problems: Problem[] = [];
    const visit = (node: unknown, path: KeyPath): unknown => {
      if (typeof node === 'string') return this.replace(node, (text) => problems.push({ path, text }));
      if (!(Array.isArray(node) || isRecord(node))) return node;
      for (const [key, child] of Object.entries(node)) {
        const at = [...path, Array.isArray(node) ? Number(key) : key];
        if (key.search(/(?<!\$)\$\(var\./) >= 0)
          problems.push({ path, at, text: 'a variable can stand in a value, but not in a key' });
        const filled = visit(child, at);
        if (filled !== child) (node as Record<string, unknown>)[key] = filled;
      }
      return node;
    };
    visit(content, []);
    return problems;
  }

  /**
   * Returns warnings about unused variables. A `--var-file` may serve other specs too, so its variables are mentioned
   * only if they look misspelt.
   */
  unusedWarnings(): string[] {
    const unset = [...this.referred].filter((name) => !this.given.has(name));
    return [...this.given].flatMap(([name, { file }]) => {
      if (this.referred.has(name)) return [];
      const meant = similarName(name, unset);
      if (file !== undefined && meant === undefined) return [];
      const hint = meant === undefined ? '' : `; did you mean ${meant}?`;
      return `${file ?? `--var ${name}`}: no spec has $(var.${name})${hint}`;
    });
  }

  private replace(text: string, refuse: (why: string) => void): string {
    return text.replaceAll(REFERENCE, (written, escape?: string, name?: string, fallback?: string) => {
      if (escape !== undefined) return written.slice(1);
      if (name === undefined || fallback?.includes(OPENING) === true) {
        refuse('write a variable as $(var.NAME) or $(var.NAME:-default), or $$(var. for the text itself');
        return written;
      }
      this.referred.add(name);
      const given = this.given.get(name)?.value;
      // As in a shell, the default also stands in for an empty value.
      const value = given === '' ? (fallback ?? '') : (given ?? fallback);
      this.inserted += value?.length ?? 0;
      if (value === undefined) refuse(this.unsetFault(name));
      else if (this.inserted <= MAX_INSERTED_CHARACTERS) return value;
      else refuse(`variables insert more than ${MAX_INSERTED_CHARACTERS} characters in all`);
      return written;
    });
  }

  private unsetFault(name: string): string {
    const near = similarName(name, [...this.given.keys()]);
    return `the variable ${name} is not set${near === undefined ? '' : `, but ${near} is`}. Give its value (CLI: --var ${name}=VALUE or --var-file), or write a default: $(var.${name}:-VALUE)`;
  }
}

function similarName(name: string, others: readonly string[]): string | undefined {
  const plain = (text: string): string => text.toLowerCase().replaceAll(/[_-]/g, '').slice(0, 64);
  const limit = name.length > 4 ? 1 : 0;
  return others.find((other) => editDistance(plain(name), plain(other)) <= limit);
}

/**
 * A YAML replacer that makes a written spec file read back unchanged. It escapes variables, and writes a `maxSurge` of
 * 1 as `100%`, since a bare 1 causes a warning.
 */
export function specFileReplacer(key: unknown, value: unknown): unknown {
  if (typeof value === 'string') return escapeVariables(value);
  return key === 'maxSurge' && value === 1 ? '100%' : value;
}
