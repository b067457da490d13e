/** Finds and reads packages. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { z } from 'zod';
import { TepuiError } from '../../base/primitives/index.js';
import {
  PLAIN_ISSUES,
  coerce,
  isRecord,
  keyed,
  problemsOf,
  readDocuments,
  readText,
  shapeOf,
  type KeyPath,
  type Problem,
} from '../../base/documents/index.js';
import { headSchema, NAME, needsSchema, operationsSchema, type Head } from './schema.js';

export type Section = Readonly<Record<string, unknown>>;

/** A part of package.yaml whose templates are not rendered yet. */
export interface PackageSection {
  readonly content: Section;
  /** Returns where a key is, such as `kafka/package.yaml: line 7`. */
  readonly locate: (key: KeyPath) => string;
}

export interface Package extends Head, PackageSection {
  /** The package's name in the catalogue, or its absolute directory. */
  readonly origin: string;
  readonly read: (file: string) => string;
}

const CATALOG = fileURLToPath(new URL('../../../../catalog/', import.meta.url));
const PURPOSE = { code: 'BAD_SPEC', noun: 'package' } as const;
const KEYS = [
  ...[headSchema, needsSchema, operationsSchema].flatMap(({ shape }) => Object.keys(shape)),
  'services',
  'jobs',
];

export function catalogNames(): string[] {
  return readdirSync(CATALOG)
    .filter((name) => existsSync(path.join(CATALOG, name, 'package.yaml')))
    .sort();
}

export function packageError(
  { locate }: Pick<PackageSection, 'locate'>,
  problems: readonly Problem[],
): TepuiError {
  const lines = problems.map((one) => `${locate(one.at ?? one.path)}: ${keyed(one)}`);
  return new TepuiError('BAD_SPEC', lines.slice(0, 20).join('\n       '));
}

export function keysOf({ content }: PackageSection, schema: z.ZodObject): Section {
  return Object.fromEntries(Object.entries(content).filter(([key]) => Object.hasOwn(schema.shape, key)));
}

export function parseSection<Schema extends z.ZodObject>(
  source: PackageSection,
  schema: Schema,
  content: unknown,
): z.infer<Schema> {
  const shape = shapeOf(schema);
  const result = schema.safeParse(coerce(content, shape).value, PLAIN_ISSUES);
  if (result.success) return result.data;
  throw packageError(source, problemsOf(result.error.issues, shape));
}

/** Reads a package. `given` is a name in the catalogue, or else a directory. Throws USAGE or BAD_SPEC. */
export function loadPackage(given: string): Package {
  const listed = NAME.test(given) && catalogNames().includes(given);
  const directory = listed ? path.join(CATALOG, given) : path.resolve(given.replace(/package\.yaml$/, ''));
  const file = path.join(directory, 'package.yaml');
  if (!existsSync(file))
    throw new TepuiError(
      'USAGE',
      `${JSON.stringify(given)} is neither a directory with a package.yaml nor in the catalogue, which has ${catalogNames().join(', ')}`,
    );
  const [document, ...more] = readDocuments(file, PURPOSE);
  if (document === undefined || !isRecord(document.content) || more.length > 0)
    throw new TepuiError('BAD_SPEC', `${file} must be one YAML document with the keys of a package`);
  const source: PackageSection = {
    content: document.content,
    locate: (key) => `${file}: line ${document.lineOf(key) ?? document.firstLine}`,
  };
  const unknown = Object.keys(source.content).filter((key) => !KEYS.includes(key) && !key.startsWith('x-'));
  if (unknown.length > 0)
    throw packageError(
      source,
      unknown.map((key) => ({ path: [key], text: `is not a key of a package; use ${KEYS.join(', ')}` })),
    );
  return {
    ...parseSection(source, headSchema, keysOf(source, headSchema)),
    ...source,
    origin: listed ? given : directory,
    read: (name) => readText(path.resolve(directory, name), PURPOSE),
  };
}
