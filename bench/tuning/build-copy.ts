import fs from 'node:fs';
import path from 'node:path';
import { TEPUI } from '../../test/support/tepui-process.js';
import type { Edit } from './settings.js';

const ROOT = path.join(TEPUI, '../..');
const COPIED = ['bin', 'dist/bundle'];
const LINKED = ['package.json', 'node_modules', 'protos', 'catalog', 'dist/lib'];

/** Copies this build into `directory`, and applies the edits to the copy. Throws if an edit finds nothing. */
export function copyBuild(directory: string, edits: readonly Edit[]): void {
  // A bundle without its list of sources counts as current. Compiled code would hide the edits.
  const filter = (file: string): boolean => !/(?:sources\.json|\.v8)$/.test(file);
  for (const name of COPIED)
    fs.cpSync(path.join(ROOT, name), path.join(directory, name), { recursive: true, filter });
  for (const name of LINKED) fs.symlinkSync(path.join(ROOT, name), path.join(directory, name));
  for (const edit of edits) applyEdit(path.join(directory, edit.directory), edit);
}

function applyEdit(directory: string, { find, replacement }: Edit): void {
  const programs = fs
    .readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => /^tepui$|\.c?js$/.test(name))
    .map((name) => path.join(directory, name));
  const matching = programs.filter((file) => fs.readFileSync(file, 'utf8').search(find) >= 0);
  if (matching.length === 0)
    throw new Error(`nothing in ${directory} matches ${find}; correct bench/tuning/settings.ts`);
  for (const file of matching)
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace(find, replacement));
}
