// Each setting of the runtime that Tepui has for speed or memory, and the edit that takes it out of a build.
import type { LoadName } from './loads.js';

export interface Edit {
  readonly directory: 'bin' | 'dist/bundle';
  readonly find: RegExp;
  readonly replacement: string;
}

export interface Setting {
  readonly name: string;
  readonly loads: readonly LoadName[];
  readonly edit: Edit;
}

/** Puts a flag that changes nothing in place of another. */
function flag(directory: Edit['directory'], find: RegExp): Edit {
  return { directory, find, replacement: '--no-trace-gc' };
}

function code(directory: Edit['directory'], find: RegExp, replacement: string = ''): Edit {
  return { directory, find, replacement };
}

export const SETTINGS: readonly Setting[] = [
  {
    name: 'semi-space-growth',
    loads: ['agent', 'agent-start'],
    edit: flag('bin', /--semi-space-growth-factor=[^`]*/g),
  },
  { name: 'malloc-trim', loads: ['agent'], edit: code('bin', /trim\(0\);/g) },
  { name: 'bulk-work', loads: ['agent', 'transfer'], edit: code('bin', /tepui:bulk-work/g, 'unused') },
  { name: 'bulk-margin', loads: ['transfer'], edit: flag('bin', /--heap-growing-percent=[^`]*/g) },
  {
    name: 'young-buffers',
    loads: ['transfer'],
    edit: flag('bin', /--scavenger-max-new-space-capacity-mb=4/g),
  },
  { name: 'helper-semi-space', loads: ['agent'], edit: flag('dist/bundle', /--max-semi-space-size=1/g) },
  { name: 'master-arena', loads: ['writes'], edit: code('bin', /MALLOC_ARENA_MAX=/g, 'UNUSED=') },
  { name: 'master-heap', loads: ['writes'], edit: flag('dist/bundle', /--heap-growing-percent=[^`]*/g) },
  { name: 'direct-socket', loads: ['reads'], edit: code('dist/bundle', /inside\._handle/g, 'null') },
  {
    name: 'compiled-code',
    loads: ['command'],
    edit: code('bin', /readIfPossible\(compiledFile\)/g, 'Buffer.alloc(0)'),
  },
];
