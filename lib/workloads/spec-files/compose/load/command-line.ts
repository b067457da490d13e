/** Splits a `command` into words as Compose does: with a shell's quotes, but without a shell. */
import { orBlank, refuseKind, sequence, spelling, text, replacedWhole, type Reader } from './readers.js';
import { derivedValue, isList } from './tree.js';

const USE_SHELL = 'No shell runs a command: write ["sh", "-c", "…"] for one';
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t' };

type Split = { readonly words: string[]; readonly operator?: string } | { readonly problem: string };

function splitWords(line: string): Split {
  const words: string[] = [];
  let word: string | undefined;
  /** The character that ends the open quote. A command substitution also counts as a quote, but keeps its delimiters. */
  let closer: string | undefined;
  const append = (part: string): void => void (word = (word ?? '') + part);
  const finish = (): string[] => {
    if (word !== undefined) words.push(word);
    word = undefined;
    return words;
  };
  for (let i = 0; i < line.length; i++) {
    const character = line[i]!;
    if (character === '\\' && closer !== "'") {
      if (++i === line.length) return { problem: 'ends with a \\: remove it, or write \\\\' };
      append(closer === '`' || closer === ')' ? `\\${line[i]}` : (ESCAPES[line[i]!] ?? line[i]!));
    } else if (closer === '"' || closer === "'") {
      if (character === closer) closer = undefined;
      else append(character);
    } else if (closer !== undefined) {
      if (character === closer) closer = undefined;
      append(character);
    } else if (/[ \t\r\n]/.test(character)) finish();
    else if (character === '"' || character === "'") {
      closer = character;
      append('');
    } else if (character === '`' || (character === '(' && line[i - 1] === '$')) {
      closer = character === '`' ? '`' : ')';
      append(character);
    } else if (character === '(' || character === ')')
      return { problem: `has a ${character} outside quotes. ${USE_SHELL}` };
    else if (/[;&|<>]/.test(character)) {
      if (character === '>' && /^\d+$/.test(word ?? '')) word = undefined;
      return { words: finish(), operator: character };
    } else append(character);
  }
  return closer === undefined ? { words: finish() } : { problem: `has no closing ${closer}` };
}

const words: Reader = (tree, loading) => {
  if (isList(tree.value)) return sequence(text)(tree, loading);
  const line = spelling(tree);
  if (line === undefined)
    return refuseKind(tree, 'text or a list. Put text that contains ": " in quotes', loading);
  const split = splitWords(line);
  if ('problem' in split) return loading.refuse(tree, split.problem);
  loading.count(tree, split.words.length);
  if (split.operator !== undefined)
    loading.warn(tree, `everything from the ${split.operator} on is dropped, as Compose does. ${USE_SHELL}`);
  return derivedValue(
    tree,
    split.words.map((word) => derivedValue(tree, word)),
  );
};

/** Reads `command` or `entrypoint`. A key without a value resets an earlier file's value, so that the image's applies. */
export const commandLine: Reader = orBlank(replacedWhole(words), (tree) => ({ ...tree, tag: 'reset' }));
