// Parses a JAAS login configuration, as Java's sun.security.provider.ConfigFile does.
import { TepuiError } from '../../base/primitives/index.js';

export interface LoginModule {
  readonly className: string;
  readonly options: ReadonlyMap<string, string>;
}

interface Token {
  readonly kind: 'text' | '{' | '}' | ';' | '=' | 'other' | 'end';
  readonly text: string;
  readonly offset: number;
}

/** As in Java's StreamTokenizer, a single slash begins a comment too. Java refuses `#` and single quotes, but their meaning is plain. */
const TOKEN =
  /\s+|\/\*[^]*?\*\/|(?:\/(?!\*)|#).*|"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'|([\w$*.\-\u00a1-\uffff]+)|([^])/g;
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};
const CONTROL_FLAG = /^(required|requisite|sufficient|optional)$/i;

/** Returns the login modules by section. Throws CONFIG, without quoting the text, which has passwords. */
export function parseJaas(file: string, text: string): Map<string, LoginModule[]> {
  const tokens = tokenize(text);
  let at = 0;
  const wrong = ({ offset }: Token, why: string): TepuiError =>
    new TepuiError('CONFIG', `${file}, line ${text.slice(0, offset).split('\n').length}: ${why}`);
  const isNext = (kind: Token['kind']): boolean => tokens[at]!.kind === kind;
  const take = (kind: Token['kind'], expected: string): Token => {
    if (!isNext(kind)) throw wrong(tokens[at]!, `expected ${expected}`);
    return tokens[at++]!;
  };
  const loginModule = (): LoginModule => {
    const className = take('text', 'the class of a login module, or }').text;
    const flags = 'required, requisite, sufficient or optional';
    const flag = take('text', flags);
    if (!CONTROL_FLAG.test(flag.text)) throw wrong(flag, `expected ${flags}`);
    const options = new Map<string, string>();
    while (!isNext(';')) {
      const key = take('text', 'an option, or a semicolon after the last option').text;
      take('=', '= after the name of an option');
      options.set(key, take('text', 'a value, in double quotes on one line').text);
    }
    at++;
    return { className, options };
  };
  const sections = new Map<string, LoginModule[]>();
  while (!isNext('end')) {
    const name = take('text', 'the name of a section');
    if (sections.has(name.text)) throw wrong(name, 'an earlier section has this name: remove one');
    take('{', '{ after the name of a section');
    const modules: LoginModule[] = [];
    while (!isNext('}')) modules.push(loginModule());
    at++;
    take(';', 'a semicolon after }');
    sections.set(name.text, modules);
  }
  return sections;
}

function tokenize(text: string): Token[] {
  const tokens = [...text.matchAll(TOKEN)].flatMap(
    ({ 1: double, 2: single, 3: word, 4: sign, index }): Token[] => {
      const quoted = double ?? single;
      if (quoted !== undefined || word !== undefined)
        return [{ kind: 'text', text: word ?? unescaped(quoted!), offset: index }];
      if (sign === undefined) return [];
      return [{ kind: '{};='.includes(sign) ? (sign as Token['kind']) : 'other', text: '', offset: index }];
    },
  );
  return [...tokens, { kind: 'end', text: '', offset: text.trimEnd().length }];
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(?:([0-3][0-7]{0,2}|[4-7][0-7]?)|(.))/g, (_, octal?: string, letter = '') =>
    octal === undefined
      ? (ESCAPES[letter as string] ?? (letter as string))
      : String.fromCodePoint(parseInt(octal, 8)),
  );
}
