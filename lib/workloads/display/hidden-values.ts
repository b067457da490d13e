/**
 * Decides which values of a spec are hidden unless the user asks for them. A password looks like any other word, so the
 * decision rests on the value's key or on its place in a command.
 */

const FREE_TEXT = /(?:^|\.)(?:env|envTemplates|labels|annotations|content|bundle\.data)(?:\.|$)/;
const COMMAND = /(?:^|\.)(?:command|rankZeroCommand|args|dump|verify)(?:\.|$)/;
/** Matches a URL that may hold a secret: one with a login, a query or inline data. */
const IN_URL = /:\/\/\S{0,1000}@|\?[\w.%-]{1,100}=|^data:[\w/;=+-]{0,100},/;

/** The ways in which programs take a password on the command line. */
const PASSWORD_PLACES: readonly RegExp[] = [
  /pass|pwd?\b|secret|token|key|auth|cred|login|bearer|cookie|identified|salt/i,
  // `mysql -pWORD`, and `redis-cli -a WORD` unless the value is a port, a count, a path, a variable or the next flag.
  /\s-[pP](?!ort\b)[^\s$]/,
  /(?<!mkdir)\s-[pPaw] {1,20}(?!\d{1,5}(?:\s|$)|[ $/.-])/,
  // `curl -u USER:WORD`, and `USER:WORD@HOST` without a scheme.
  /\s(?:-[uU]|--user)[ =]?\S{1,200}[:%]/,
  /\w[:/][^\s@]{1,200}@/,
  // A variable that is set to a literal, like those of `env`.
  /(?:^|[\s;&|(])[A-Z_][A-Z\d_]{0,100}=[^\s$]/,
  // Text that is piped to a program's standard input, or a here-document.
  /\b(?:echo|printf)\s[^|;&\n]{0,1000}\|(?!\|)|<</,
];
/** Matches the program's name in each command of a script, so that `python3` is not taken for a password. */
const PROGRAM = /(?:^|[;&|\n]) {0,100}(?:exec )?[\w./-]+(?=\s|$)/g;

/**
 * Returns whether a spec's value may hold a secret. `key` is a dotted path, such as `sidecars.0.env.TOKEN`. Pass all
 * words of a command together.
 */
export function isHiddenValue(key: string, value: unknown): boolean {
  const texts = [value].flat().filter((one): one is string => typeof one === 'string' && one !== '');
  if (texts.length === 0) return false;
  if (FREE_TEXT.test(key) || texts.some((one) => IN_URL.test(one))) return true;
  return (
    COMMAND.test(key) && mayHoldPassword((key.endsWith('args') ? ['program', ...texts] : texts).join(' '))
  );
}

function mayHoldPassword(command: string): boolean {
  const text = command.replace(/\\\n|\t/g, ' ').replace(/["']/g, '');
  if (PASSWORD_PLACES.some((place) => place.test(text))) return true;
  // If no pattern matches, only a word of 6 or more characters with letters and digits counts as a password.
  const words = text.replace(PROGRAM, ' ').split(/[^\w+!@#%^*$]/);
  return words.some(
    (word) => word.length >= 6 && !word.startsWith('$') && /\d/.test(word) && /[a-z]/i.test(word),
  );
}
