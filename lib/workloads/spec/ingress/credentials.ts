// Parses the value of a secret that `lb.basicAuth` names. No message here quotes any of that value.

const MOST_LINES = 1000;
const LONGEST_LINE = 1024;
/** Matches a line with a hash from htpasswd or crypt(3). Used as a password, a hash would let in whoever has seen it. */
const HASH = /^[^:]+:(?:\$\$?(?:apr1|[1567]|2[abxy]?|g?y|argon2\w*)\$|\{S?SHA\})/;

/**
 * Returns the valid `user:password` lines of a secret, and its fault if it has one. A fault invalidates all lines,
 * except that a line in another encoding invalidates only itself: release 0.4.0 stored such lists, and their other
 * users must still get in.
 */
export function parseCredentials(value: string): { credentials: string[]; fault?: string } {
  const refused = (fault: string) => ({ credentials: [], fault });
  if (/^[^]{0,3}\0/.test(value)) return refused('it is UTF-16 or binary: save it as UTF-8');
  const lines = value
    .replace(/^\uFEFF/, '')
    .replace(/\r?\n$/, '')
    .split(/\r?\n/, MOST_LINES + 1);
  if (lines.length > MOST_LINES) return refused(`it has more than ${MOST_LINES} lines`);
  const byUser = new Map<string, string>();
  let misencoded: string | undefined;
  for (const [i, line] of lines.entries()) {
    if (line.trim() === '' || line.startsWith('#')) continue;
    if (line.includes('\uFFFD')) {
      misencoded ??= `line ${i + 1} is not UTF-8 (Latin-1 or Windows-1252?): save it as UTF-8`;
      continue;
    }
    const user = line.split(':', 1)[0]!;
    const fault = lineFault(line) ?? (byUser.has(user) ? 'repeats a user; remove the old password' : null);
    if (fault !== null) return refused(`line ${i + 1} ${fault}`);
    byUser.set(user, line);
  }
  const credentials = [...byUser.values()];
  if (misencoded !== undefined) return { credentials, fault: misencoded };
  return byUser.size > 0 ? { credentials } : refused('it has no line of user:password');
}

function lineFault(line: string): string | null {
  if (line.length > LONGEST_LINE) return `has more than ${LONGEST_LINE} characters`;
  if (!/^[^:\p{Cc}]+:\P{Cc}+$/u.test(line)) return 'is not user:password';
  if (/^ |^[^:]*(?: :|: )| $/.test(line)) return 'has a space around the user or the password; remove it';
  return HASH.test(line) ? 'has a password hash; write the password itself' : null;
}
