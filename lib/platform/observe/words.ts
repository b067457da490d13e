import { shellWord } from '../../base/primitives/index.js';

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Quotes text as the last argument of a `tepui` command, after `--` if the text looks like a flag. */
export function lastShellArgument(text: string): string {
  return `${text.startsWith('-') ? '-- ' : ''}${shellWord(text)}`;
}
