/**
 * Works around a difference between parsers. Compose lets quoted text, a `[…]` or a `{…}` continue on a line with any
 * indentation, which YAML forbids.
 */

const LINE =
  /( *(?:- +)*)((?:[^\s"'[{#][^\n:#]*|"[^\n"]*"|'[^\n']*'):(?: +|(?=\n)))?(?:[&!]\S* *)*([^\n]*)\n?/y;
const TOKEN = /"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*'|(?<=\s)#[^\n]*|[^\s,:[\]{}][^\s,[\]{}]*|[^]/y;

/** Indents the continuation lines of quoted text, `[…]` and `{…}`. This changes no value and no line number. */
export function withContinuedLinesIndented(text: string): string {
  let result = '';
  /** Lines that are indented further than this continue a plain value or a `|` block, and are left alone. */
  let valueIndent = Infinity;
  for (let at = 0; at < text.length;) {
    LINE.lastIndex = at;
    const [line, start = '', key, value = ''] = LINE.exec(text)!;
    let end = at + line.length;
    if (line.trim() !== '' && line.search(/\S/) <= valueIndent) {
      const isOpen = /^["'[{]/.test(value);
      valueIndent =
        isOpen || /^(?:#|$)/.test(value)
          ? Infinity
          : key === undefined
            ? start.lastIndexOf('-')
            : start.length;
      if (valueIndent < 0) valueIndent = Infinity;
      if (isOpen && start.length < 200) {
        const closed = endOfValue(text, at + line.lastIndexOf(value));
        result += text.slice(at, closed).replaceAll('\n', `\n${' '.repeat(start.length + 1)}`);
        at = closed;
        end = text.indexOf('\n', closed) + 1 || text.length;
      }
    }
    result += text.slice(at, end);
    at = end;
  }
  return result;
}

function endOfValue(text: string, start: number): number {
  TOKEN.lastIndex = start;
  let open = 0;
  do {
    const [token] = TOKEN.exec(text) ?? [];
    if (token === undefined) return text.length;
    if (token === '[' || token === '{') open++;
    if (token === ']' || token === '}') open--;
  } while (open > 0);
  return TOKEN.lastIndex;
}
