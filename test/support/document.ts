import { readFileSync } from 'node:fs';

/** A fenced code block of a documentation page. `where` is the rest of its first line, after the language. */
export interface Block {
  readonly language: string;
  readonly where: string;
  readonly text: string;
}

export interface Command {
  readonly line: string;
  /** The lines that the page shows below the command. */
  readonly output: readonly string[];
}

export function blocksOf(file: string): Block[] {
  return parseBlocks(readFileSync(file, 'utf8'));
}

export function parseBlocks(page: string): Block[] {
  const blocks: Block[] = [];
  const fence = /^```(\S+) ?([^\n]*)\n(.*?)^```$/gms;
  for (const [, language, where, text] of page.matchAll(fence)) {
    blocks.push({ language: language!, where: where!, text: text! });
  }
  return blocks;
}

/** Returns the commands of a console block, each of which follows `$ `. */
export function commandsOf({ text }: Block): Command[] {
  return text
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [line, ...output] = part.trimEnd().split('\n');
      return { line: line!, output };
    });
}

/** Masks what differs from run to run in a command's output: commits, ids, numbers, Raft roles and column widths. */
export function maskVaryingOutput(output: string): string {
  return output
    .replaceAll(/\+[0-9a-f]{8}(\.modified)?\b/g, '')
    .replaceAll(/\b[0-9a-f]{16,32}\b/g, 'ID')
    .replaceAll(/\b(leader|follower)( m\d)?\b/g, 'ROLE')
    .replaceAll(/[\d,]*\d/g, 'N')
    .replaceAll(/[ \t]+/g, ' ')
    .trim();
}
