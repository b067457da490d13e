// Maps a Kerberos principal to a `sasl` id exactly as ZooKeeper's KerberosName and SaslServerCallbackHandler do.
import { RE2JS } from 're2js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { NameSettings } from './messages.js';

/** Takes the realm followed by the principal's components. Returns null if the rule does not apply. */
type Rule = (parts: readonly string[]) => string | null;

/** A backslash escapes a separator. Java and the host's library print such names differently, so they are refused. */
const PRINCIPAL = /^([^/@\\]+)(?:\/([^/@\\]*))?@([^/@\\]*)$/;
/** Policies know other kinds of login by a prefix, as in `cert:web`. No realm may issue a name that looks like one. */
const RESERVED = /^[^/@]*:/;
const RULE = /^\s*(?:DEFAULT|RULE:\[(\d+):([^\]]*)](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?)/;
const PARAMETER = /\$(\d*)/g;
const QUOTED = /\\Q.*?(?:\\E|$)|\\./g;
/** Java reads `[a[b]]` and `[a&&b]` as operations on sets. RE2 accepts both, but with another meaning. */
const SET_OPERATION = /\[[^\]]*(?:\[|&&)/;

export class PrincipalMapper {
  private readonly settings: NameSettings;
  private readonly rules: readonly Rule[];

  /** Throws CONFIG for a rule that is not valid. */
  constructor(settings: NameSettings, defaultRealm: string) {
    this.settings = settings;
    this.rules = (settings.authToLocal ?? ['DEFAULT']).flatMap((text) => parseRules(text, defaultRealm));
  }

  /** Returns null for a principal that can have no id, such as one with three components. */
  saslId(principal: string): string | null {
    const id = this.map(principal);
    return id === null || id.trim() === '' || RESERVED.test(id) ? null : id;
  }

  private map(principal: string): string | null {
    const [, name, host, realm] = PRINCIPAL.exec(principal) ?? [];
    if (name === undefined || realm === undefined) return null;
    const short = this.shortName(host === undefined ? [realm, name] : [realm, name, host]);
    // ZooKeeper takes the authorization id that the client sent here. Its clients send their principal, but a client
    // could send any name.
    if (short === null || /[/@]/.test(short)) return principal;
    const { removeHostFromPrincipal, removeRealmFromPrincipal } = this.settings;
    const hostPart = host === undefined || removeHostFromPrincipal ? '' : `/${host}`;
    return short + hostPart + (removeRealmFromPrincipal ? '' : `@${realm}`);
  }

  private shortName(parts: readonly string[]): string | null {
    for (const rule of this.rules) {
      const name = rule(parts);
      if (name !== null) return name;
    }
    return null;
  }
}

function parseRules(text: string, defaultRealm: string): Rule[] {
  const rules: Rule[] = [];
  for (let rest = text.trim(); rest !== '';) {
    const found = RULE.exec(rest);
    if (found === null) throw invalidRule(rest, 'write DEFAULT or RULE:[COUNT:FORMAT](PATTERN)s/FROM/TO/');
    const isDefault = found[1] === undefined;
    rules.push(isDefault ? ([realm, name]) => (realm === defaultRealm ? name! : null) : compileRule(found));
    rest = rest.slice(found[0].length);
  }
  return rules;
}

function compileRule([text, count, format = '', match, from, to = '', repeat]: RegExpExecArray): Rule {
  for (const [parameter, digits] of format.matchAll(PARAMETER)) {
    if (digits === '' || Number(digits) > Number(count))
      throw invalidRule(text, `replace ${parameter} with one of $0 to $${count}`);
  }
  const filter = match === undefined ? null : compilePattern(match, text);
  const search = from === undefined ? null : compilePattern(from, text);
  for (const [reference, digit] of to.matchAll(/\\.|\$(\d?)/g)) {
    if (digit === '' || Number(digit) > search!.groupCount())
      throw invalidRule(text, `${reference} is not the number of a group in ${from}`);
  }
  return (parts) => {
    if (parts.length - 1 !== Number(count)) return null;
    const base = format.replaceAll(PARAMETER, (_, digits: string) => parts[Number(digits)]!);
    if (filter !== null && !filter.matches(base)) return null;
    if (search === null) return base;
    const matcher = search.matcher(base);
    const javaSyntax = true;
    return repeat === undefined ? matcher.replaceFirst(to, javaSyntax) : matcher.replaceAll(to, javaSyntax);
  };
}

/** RE2's syntax is closer to Java's than JavaScript's is: it has `\Q…\E`, which Hadoop's distributions write. */
function compilePattern(pattern: string, rule: string): RE2JS {
  if (SET_OPERATION.test(pattern.replaceAll(QUOTED, '_')))
    throw invalidRule(rule, `write ${pattern} without [ or && inside a character class`);
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    throw invalidRule(rule, `write ${pattern} in the syntax of RE2 (${(error as Error).message})`);
  }
}

function invalidRule(rule: string, remedy: string): TepuiError {
  return new TepuiError('CONFIG', `zookeeper.kerberos.authToLocal: ${rule.trim()} is not valid: ${remedy}`);
}
