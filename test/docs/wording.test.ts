import assert from 'node:assert/strict';
import { pages, read, withoutCodeBlocks } from './pages.js';

/** Words that only this project's source uses in that sense, and what a reader would search for. */
const PRIVATE_WORDS: readonly (readonly [pattern: RegExp, instead: string])[] = [
  [/\bdoors?\b/gi, 'listener, port or API'],
  [/\bfolders?\b/gi, 'directory'],
  [/\brooms?\b/gi, 'module; space'],
  [/(?<!power )\bcuts?\b(?! (off|short))/gi, 'state flush; network partition'],
  [/\bholders?\b/gi, 'task supervisor'],
  [/\bwitness(es)?\b/gi, 'vote file'],
  [/(?<!state |virtual )\bmachines?\b/gi, 'state machine; host'],
  [/\b(stood|stands?) still\b/gi, 'the event loop stalled'],
  [/\bupkeep\b/gi, 'autopilot'],
  [/\b(process|master|member|agent|task|command) (ends|ended)\b(?! (an?|the|its) )/gi, 'exits'],
  [/\btells\b/gi, 'reports'],
  [/\bmend(s|ed)?\b/gi, 'fixes'],
  [/\bjudge[sd]?\b/gi, 'checks; checker'],
];

/** Code, file names and link targets are exempt. */
function privateWordsIn(markdown: string): string[] {
  const text = withoutCodeBlocks(markdown)
    .replaceAll(/`[^`]*`|\]\([^)]*\)/g, '…')
    .replaceAll(/\s+/g, ' ');
  return PRIVATE_WORDS.flatMap(([pattern, instead]) =>
    Array.from(text.matchAll(pattern), ({ index }) => {
      return `"${text.slice(Math.max(0, index - 25), index + 25)}" (write: ${instead})`;
    }),
  );
}

describe('the wording of the docs', () => {
  it("has none of the source's private words", () => {
    assert.deepEqual(
      pages().flatMap((page) => privateWordsIn(read(page)).map((found) => `${page}: ${found}`)),
      [],
    );
  });

  it('is checked in prose, but not in file names or ordinary phrases', () => {
    assert.equal(privateWordsIn('The holder ends a cut at the\nHTTP door.').length, 3);
    assert.deepEqual(
      privateWordsIn('A state\nmachine, a power cut, `holder.log`, [why](007-holder.md).'),
      [],
    );
  });
});
