/** The key `envFile`, which exists only in files: its variables become part of `env`. */
import { TepuiError } from '../../../base/primitives/index.js';
import { Unquoted, isBlank, isRecord, parseEnvFile, type KeyPath } from '../../../base/documents/index.js';
import type { Remarks } from './empty-keys.js';

interface Source {
  readonly path: string;
  readonly required: boolean;
  readonly raw: boolean;
}

const MAX_FILES = 64;

function textOf(value: unknown): unknown {
  return value instanceof Unquoted && value.value !== null ? value.text : value;
}

function sourceOf(entry: unknown): Source | undefined {
  const { path, required = 'true', format, ...rest } = isRecord(entry) ? entry : { path: entry };
  const [name, need] = [textOf(path), textOf(required)];
  if (typeof name !== 'string' || name === '' || Object.keys(rest).length > 0) return undefined;
  if (typeof need !== 'string' || !/^(?:true|yes|false|no)$/i.test(need)) return undefined;
  if (format !== undefined && format !== 'raw') return undefined;
  return { path: name, required: /^[ty]/i.test(need), raw: format === 'raw' };
}

/**
 * Returns `env` with the variables of `envFile` added. A later file overrides an earlier one, and `env` and `secrets`
 * override all files.
 */
export function withEnvFiles(
  { envFile, env, secrets }: Record<string, unknown>,
  at: KeyPath,
  read: (name: string) => string,
  { problems, warnings }: Remarks,
): unknown {
  if (envFile === undefined) return env;
  if (isBlank(envFile)) {
    warnings.push({ path: at, text: 'has no value, and counts as absent: give it one, or remove the key' });
    return env;
  }
  const entries: unknown[] = Array.isArray(envFile) ? envFile : [envFile];
  if (entries.length > MAX_FILES) problems.push({ path: at, text: `names more than ${MAX_FILES} files` });
  const known = new Map<string, string>();
  for (const [i, entry] of entries.slice(0, MAX_FILES).entries()) {
    const path = Array.isArray(envFile) ? [...at, i] : at;
    const source = sourceOf(entry);
    if (source === undefined) {
      const text =
        'must be the name of a file, or a section such as {path: app.env, required: false, format: raw}';
      problems.push({ path, text });
      continue;
    }
    try {
      const file = parseEnvFile(read(source.path), { raw: source.raw, known });
      for (const { line, text } of file.problems)
        problems.push({ path, text: `${source.path}: line ${line}: ${text}` });
      for (const { line, text } of file.warnings)
        warnings.push({ path, text: `${source.path}: line ${line}: ${text}` });
      for (const [name, value] of file.values) known.set(name, value);
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      const isMissing = (error.cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
      if (source.required || !isMissing) problems.push({ path, text: error.message });
    }
  }
  for (const name of isRecord(secrets) ? Object.keys(secrets) : []) known.delete(name);
  if (env === undefined || isBlank(env)) return Object.fromEntries(known);
  return isRecord(env) ? { ...Object.fromEntries(known), ...env } : env;
}
