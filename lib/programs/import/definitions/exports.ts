// Reads files and replies. An export is far larger than a spec file may be, so plain JSON bypasses the YAML parser.
import { existsSync } from 'node:fs';
import { TepuiError } from '../../../base/primitives/index.js';
import { MAX_DEPTH, MAX_FILE_BYTES, decodeText, parseDocuments } from '../../../base/documents/index.js';
import { readInput } from '../../../base/documents/input/index.js';
import { listFiles, toPlainJson } from '../../../workloads/spec-files/read/index.js';
import type { ExportedJson } from './definition.js';

const PURPOSE = {
  code: 'USAGE',
  noun: 'definitions',
  freeText: /^(?:command|cmd|args|env|labels)$/,
} as const;

/** One bad file among several is reported like a bad app. Throws USAGE if none can be read. */
export function readExports(given: readonly string[], maxBytes: number): ExportedJson[] {
  const names = given.map((name) => (name === '-' ? '/dev/stdin' : name));
  const missing = names.find((name) => name !== '/dev/stdin' && !existsSync(name));
  if (missing !== undefined)
    throw new TepuiError(
      'USAGE',
      // It may be a URL without its scheme, with a password.
      `there is no file ${missing.replace(/^.*@/s, '…@').replace(/\?.*/s, '')}; a URL begins with http:// or https://`,
    );
  const exports = listFiles(names).flatMap((source): ExportedJson[] => {
    try {
      return parseExport(source, readInput(source, maxBytes), maxBytes);
    } catch (error) {
      if (error instanceof TepuiError || (error instanceof Error && 'syscall' in error))
        return [{ source, fault: error.message }];
      throw error;
    }
  });
  if (exports.every(({ fault }) => fault !== undefined))
    throw new TepuiError('USAGE', exports[0]?.fault ?? `${given.join(', ')}: there is no JSON file here`);
  return exports;
}

function parseExport(source: string, bytes: Buffer, maxBytes: number): ExportedJson[] {
  if (bytes.length > maxBytes) throw tooLarge(source, maxBytes);
  const { text, lossy } = decodeText(source, bytes, PURPOSE, maxBytes);
  if (lossy)
    throw new TepuiError('USAGE', `${source} is not UTF-8 (Latin-1 or Windows-1252?): save it as UTF-8`);
  // `curl -i` puts the headers first.
  const body = text.replace(/^(?:HTTP\/[\d.]+ \d{3}[^]*?\n\r?\n)+/, '');
  if (body.trim() === '') throw new TepuiError('USAGE', `${source} is empty`);
  if (/^\s*</.test(body))
    throw new TepuiError('USAGE', `${source} is HTML, not JSON: it may be a login page or an error page`);
  const values = jsonValues(body);
  if (values !== undefined) return values.map((json) => ({ source, json }));
  if (bytes.length > MAX_FILE_BYTES)
    throw new TepuiError(
      'USAGE',
      `${source} is not JSON, or was cut short, or is nested more than ${MAX_DEPTH} deep; \`jq . FILE\` shows where`,
    );
  return parseDocuments(source, bytes, PURPOSE).map(({ content }) => ({
    source,
    json: toPlainJson(content),
  }));
}

export function tooLarge(source: string, maxBytes: number): TepuiError {
  return new TepuiError('USAGE', `${source} is larger than ${maxBytes / 2 ** 20} MiB; raise --max-size`);
}

/** The objects or lists that follow each other in the text, as `jq '.apps[]'` prints them. Undefined if it has anything else, or is too deep. */
export function jsonValues(text: string): unknown[] | undefined {
  const values: unknown[] = [];
  let [start, depth, isInString] = [0, 0, false];
  for (let i = 0; i < text.length; i++) {
    if (depth > MAX_DEPTH) return undefined;
    const character = text[i];
    if (character === '"') isInString = !isInString;
    else if (isInString) i += Number(character === '\\');
    else if (character === '{' || character === '[') depth++;
    else if ((character === '}' || character === ']') && --depth === 0) {
      try {
        values.push(JSON.parse(text.slice(start, i + 1)));
      } catch {
        // The parser's message quotes the text, which may hold a password.
        return undefined;
      }
      start = i + 1;
    }
  }
  return values.length > 0 && text.slice(start).trim() === '' ? values : undefined;
}
