/** Where the variables of spec files come from: `--var-file` and `--var`. */
import { TepuiError } from '../../../base/primitives/index.js';
import { Unquoted, isRecord, parseEnvFile, readDocuments, readText } from '../../../base/documents/index.js';
import { SPEC_FILE } from './list-files.js';
import { VARIABLE_NAME, SpecVariables, type Variable } from './variables.js';

export interface VariableSources {
  /** The values of `--var`, each as `NAME=VALUE`. They override the files. */
  readonly var?: readonly string[] | undefined;
  /** The files of `--var-file`. A later file overrides an earlier one. */
  readonly varFile?: readonly string[] | undefined;
}

interface VariableFile {
  readonly values: ReadonlyMap<string, string>;
  readonly warnings: readonly string[];
}

const PURPOSE = { code: 'BAD_SPEC', noun: 'variable', freeText: /./ } as const;
const NAME_RULE =
  'a name has letters, digits, underscores and dashes, and begins with a letter or underscore';

/** Reads the variables of the flags and files. Throws USAGE for a bad flag, and BAD_SPEC for a bad file. */
export function readVariables(sources: VariableSources): { variables: SpecVariables; warnings: string[] } {
  const given = new Map<string, Variable>();
  const warnings = (sources.varFile ?? []).flatMap((file) => {
    const read = SPEC_FILE.test(file) ? readYaml(file) : readLines(file, given);
    for (const [name, value] of read.values) given.set(name, { value, file });
    return read.warnings;
  });
  for (const pair of sources.var ?? []) {
    const equals = pair.indexOf('=');
    if (equals < 0) throw new TepuiError('USAGE', '--var must be NAME=VALUE, with no space before the =');
    const name = pair.slice(0, equals);
    if (!VARIABLE_NAME.test(name))
      throw new TepuiError('USAGE', `--var ${JSON.stringify(name)}: ${NAME_RULE}`);
    given.set(name, { value: pair.slice(equals + 1) });
  }
  return { variables: new SpecVariables(given), warnings };
}

function readLines(file: string, earlier: ReadonlyMap<string, Variable>): VariableFile {
  const known = new Map([...earlier].map(([name, { value }]) => [name, value]));
  const { values, problems, warnings } = parseEnvFile(readText(file, PURPOSE), { known });
  const placed = ({ line, text }: (typeof problems)[number]): string => `${file}: line ${line}: ${text}`;
  if (problems[0] !== undefined) throw new TepuiError('BAD_SPEC', placed(problems[0]));
  return { values, warnings: warnings.map(placed) };
}

function readYaml(file: string): VariableFile {
  const documents = readDocuments(file, PURPOSE);
  const values = new Map<string, string>();
  for (const document of documents) {
    const { content } = document;
    const refusal = (key: string, why: string): TepuiError =>
      new TepuiError('BAD_SPEC', `${file}: line ${document.lineOf([key]) ?? document.firstLine}: ${why}`);
    if (!isRecord(content))
      throw refusal(
        '',
        'must be `NAME: value` lines. For NAME=value lines, give the file a name that ends in .env',
      );
    for (const [name, value] of Object.entries(content)) {
      // Keep a number as it was written, since `1.10` may be a version.
      const text = value instanceof Unquoted ? (value.value === null ? '' : value.text) : value;
      if (typeof text !== 'string') throw refusal(name, `${name} must be one value, not a list or a section`);
      values.set(name, text);
    }
  }
  return {
    values,
    warnings: documents.flatMap(({ warnings }) => warnings.map((text) => `${file}: ${text}`)),
  };
}
