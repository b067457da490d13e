/** Parses and formats specs for an editor. The input is one text that names no file, and problems are reported by line. */
import { stringify } from 'yaml';
import { TepuiError } from '../../../base/primitives/index.js';
import { keyPathOf } from '../../../base/documents/index.js';
import { specWarnings, withoutDefaults, type Spec } from '../../spec/index.js';
import { encodeSpec } from '../../spec/compat/index.js';
import { specFileReplacer, loadText, withPlaces, type ImageAnswers, type LoadedSpec } from '../read/index.js';

export type { ImageAnswers } from '../read/index.js';
export { splitAtHiddenValues } from './hidden-parts.js';

/** Stands for the file's name in messages. */
const NAME = 'the text';
const PLACE = new RegExp(`^${NAME}( is not YAML)?: line (\\d+): `);
const MAX_PROBLEMS = 100;

export interface TextProblem {
  /** The number of the problem's line, or 0 if it concerns the whole text. */
  readonly line: number;
  readonly message: string;
  readonly warning: boolean;
}

/** What a master answered to a dry run of the text. */
export interface DryRunVerdict {
  readonly refusal: string;
  readonly warnings: readonly Readonly<Record<'kind' | 'name' | 'key' | 'message', string>>[];
}

function atLine(text: string, warning: boolean): TextProblem {
  const [place = '', syntax, line = '0'] = PLACE.exec(text) ?? [];
  const message = (syntax === undefined ? '' : 'not YAML: ') + text.slice(place.length);
  return { line: Number(line), message, warning };
}

function faultsOf(error: unknown): TextProblem[] {
  if (!(error instanceof TepuiError)) throw error;
  return error.message.split('\n').map((line) => atLine(line.trim(), false));
}

function warningsOf(loaded: readonly LoadedSpec[], { warnings }: DryRunVerdict): string[] {
  return loaded.flatMap(({ spec, locate, warnings: ofText, isExempt }) => {
    const keyed = [
      ...specWarnings(spec).map(({ path, text }) => ({ key: path.join('.'), message: text })),
      ...warnings.filter(({ kind, name }) => kind === spec.kind && name === spec.name),
    ];
    const placed = keyed
      .filter(({ key }) => isExempt?.(keyPathOf(key)) !== true)
      .map(({ key, message }) =>
        [locate(keyPathOf(key)), key, message].filter((part) => part !== '').join(': '),
      );
    return [...ofText, ...placed];
  });
}

/**
 * Parses a text into specs and problems. `unread` has the services whose images' VOLUME paths are not yet in `answers`,
 * and `specs` is empty while there are any.
 */
export function parseText(
  text: string,
  verdict: DryRunVerdict,
  answers: ImageAnswers = {},
): { specs: Spec[]; problems: TextProblem[]; unread: Spec[] } {
  let loaded: LoadedSpec[];
  try {
    loaded = loadText(NAME, text, answers);
  } catch (error) {
    return { specs: [], problems: faultsOf(error), unread: [] };
  }
  const refused = new TepuiError('INVALID_ARGUMENT', verdict.refusal);
  const problems = [
    ...(verdict.refusal === '' ? [] : faultsOf(withPlaces(refused, loaded))),
    ...[...new Set(warningsOf(loaded, verdict))].map((one) => atLine(one, true)),
  ];
  const unread = loaded.flatMap(({ spec, hasUnreadImage }) => (hasUnreadImage === true ? spec : []));
  const specs = unread.length > 0 ? [] : loaded.map(({ spec }) => spec);
  return { specs, problems: problems.slice(0, MAX_PROBLEMS), unread };
}

function readsAs(text: string, spec: Spec): boolean {
  try {
    return encodeSpec(loadText(NAME, text)[0]!.spec) === encodeSpec(spec);
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return false;
  }
}

function toYaml(spec: Spec, isQuoted: boolean): string {
  return stringify(withoutDefaults(spec), specFileReplacer, {
    lineWidth: 0,
    aliasDuplicateObjects: false,
    ...(isQuoted && { defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN', doubleQuotedAsJSON: true }),
  });
}

/**
 * Formats a spec as YAML without its defaults, or returns undefined if that would not read back as the same spec.
 * Values are quoted if the lenient reader would alter a bare one.
 */
export function formatSpecExactly(spec: Spec): string | undefined {
  for (const isQuoted of [false, true]) {
    const text = toYaml(spec, isQuoted);
    if (readsAs(text, spec)) return text;
  }
  return undefined;
}

/**
 * Formats a spec as YAML, even one that does not read back because an earlier release stored it and today's rules
 * refuse it.
 */
export function formatSpec(spec: Spec): string {
  return formatSpecExactly(spec) ?? toYaml(spec, false);
}
