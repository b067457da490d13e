/** Tells Compose files from specs, and finds a directory's Compose files. */
import path from 'node:path';
import { TepuiError } from '../../../../base/primitives/index.js';
import { MAX_FILE_BYTES, decodeText, isRecord, parseOutline } from '../../../../base/documents/index.js';
import type { ProjectFiles } from './files.js';

/** The default names of a Compose file, in Compose's order of preference. */
export const DEFAULT_NAMES: readonly string[] = [
  'compose.yaml',
  'compose.yml',
  'docker-compose.yml',
  'docker-compose.yaml',
];
const OVERRIDE_NAMES = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];
const COMPOSE_NAME = /^(?:docker-)?compose(?:[.-].*)?\.ya?ml$/;
const SECTIONS = ['services', 'networks', 'volumes', 'secrets', 'configs', 'models'];
const TOP_KEY = new RegExp(`^(?:name|version|include|${SECTIONS.join('|')}|x-.*)$`);

/** Returns a directory's Compose file and its override file, or an empty list if it has no Compose file. */
export function defaultFiles(directory: string, files: ProjectFiles): string[] {
  const first = (names: readonly string[]): string[] =>
    names
      .map((name) => path.join(directory, name))
      .filter((file) => files.stat(path.resolve(file)) !== undefined)
      .slice(0, 1);
  const main = first(DEFAULT_NAMES);
  return main.length === 0 ? [] : [...main, ...first(OVERRIDE_NAMES)];
}

/** Returns whether a text is meant for Compose, even if it has faults. No spec has `services` or `include`. */
export function isComposeText(text: string): boolean {
  if (!/services|include|networks|volumes|secrets|configs|models/.test(text)) return false;
  const content = parseOutline(text);
  if (!isRecord(content)) return /^services:[ \t]*(?:#.*)?\r?\n(?![ \t]*-)/m.test(text);
  const keys = Object.keys(content);
  // A list of services means a Tepui package. A spec with a stray Compose key gets better errors as a spec.
  if (Array.isArray(content['services']) || keys.some((key) => /^(?:command|image|cmd|kind)$/.test(key)))
    return false;
  if ('services' in content || 'include' in content) return true;
  return (
    keys.every((key) => TOP_KEY.test(key)) &&
    !('name' in content) &&
    keys.some((key) => SECTIONS.includes(key))
  );
}

/**
 * Returns whether a file is meant for Compose, by its content, or by its name if it is empty. Returns false for an
 * unreadable file, so that the reader of specs reports the error.
 */
export function isComposeFile(file: string, files: ProjectFiles): boolean {
  try {
    const bytes = files.read(path.resolve(file), MAX_FILE_BYTES);
    const { text } = decodeText(file, bytes, { code: 'BAD_SPEC', noun: 'Compose' });
    return isComposeText(text) || (COMPOSE_NAME.test(path.basename(file)) && !/^[^#\s]/m.test(text));
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return false;
  }
}
