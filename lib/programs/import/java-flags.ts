// Finds the system properties that a ZooKeeper server's start scripts give to Java. The scripts are read, never run.

/** The variables that reach the server's command line, in that order. `CLIENT_JVMFLAGS` is for `zkCli.sh` alone. */
const FLAG_VARIABLES = ['JAVA_TOOL_OPTIONS', 'JAVA_OPTS', 'SERVER_JVMFLAGS', 'JVMFLAGS'];
const QUOTED = String.raw`"(?:[^"\\]|\\[^])*"|'[^']*'`;
/** A comment, or a word of the shell. */
const TOKEN = new RegExp(String.raw`#.*|(?:${QUOTED}|\\[^]|[^\s;&|"'\\])+`, 'g');
const ESCAPE_OR_VARIABLE = String.raw`\\([^])|\$(\w+)|\$\{(\w+)(?::?[-=]([^}]*))?\}`;
const WORD_PART = new RegExp(`(${QUOTED})|${ESCAPE_OR_VARIABLE}`, 'g');
const QUOTED_PART = new RegExp(`()(?:${ESCAPE_OR_VARIABLE})`, 'g');
/** Comments and quoted words are matched too, so that a command in them is not taken for one that runs. */
const SOURCED = new RegExp(
  String.raw`#.*|${QUOTED}|(?:^|[;&|{]|\b(?:then|else|do)\b)[ \t]*(?:\.|source)[ \t]+([^\s;&|]+)`,
  'gm',
);
/** The system properties that are taken like keys of zoo.cfg. ZooKeeper turns those keys into the same properties. */
const CARRIED_PROPERTY =
  /^(?:zookeeper\.((?:ssl|kerberos|enforce\.auth|(?:X509|SASL|Digest)AuthenticationProvider)\..+|superUser(?:\..*)?|client\.portUnification|serverCnxnFactory|security\.auth_to_local|sasl\.serverconfig|sessionRequireClientSASLAuth|4lw\.commands\.whitelist|ensembleAuthName|maxCnxns)|(jute\.maxbuffer|readonlymode\.enabled|znode\.container\.checkIntervalMs))$/;

/** Returns the key of zoo.cfg that a system property is taken as, if any. */
export function carriedKey(property: string): string | undefined {
  const [, short, key = short] = CARRIED_PROPERTY.exec(property) ?? [];
  return key;
}

/** Returns the files that the scripts source, and the unknown variables and commands that stand for flags or their values. */
export function unreadSources(scripts: readonly string[], configDir: string): string[] {
  const files = scripts.flatMap((script) => [...script.matchAll(SOURCED)].flatMap(([, file]) => file ?? []));
  const flags = serverFlags(scripts, configDir);
  const values = [...systemProperties(flags)].flatMap(([name, value]) => (carriedKey(name) ? value : []));
  return [...new Set([...files, ...[...flags.split(/\s+/), ...values].filter((word) => /^[$`]/.test(word))])];
}

/**
 * Returns the server's flags after these scripts. Every assignment counts, also one under a condition. A variable that
 * the scripts do not set stays as it is written.
 */
export function serverFlags(scripts: readonly string[], configDir: string): string {
  const variables = new Map([['ZOOCFGDIR', configDir], ...FLAG_VARIABLES.map((name) => [name, ''] as const)]);
  for (const [token] of scripts.flatMap((script) => [...script.matchAll(TOKEN)])) {
    const [, name, appends, word = ''] = /^([A-Za-z_]\w*)(\+)?=(.*)$/s.exec(token) ?? [];
    if (name === undefined) continue;
    variables.set(name, (appends ? (variables.get(name) ?? '') : '') + expand(word, variables, false));
  }
  return FLAG_VARIABLES.map((name) => variables.get(name)).join(' ');
}

function expand(text: string, variables: ReadonlyMap<string, string>, isQuoted: boolean): string {
  return text.replaceAll(
    isQuoted ? QUOTED_PART : WORD_PART,
    (whole, quoted?: string, escaped?: string, bare?: string, braced?: string, fallback?: string) => {
      if (quoted)
        return quoted[0] === "'" ? quoted.slice(1, -1) : expand(quoted.slice(1, -1), variables, true);
      if (escaped === '\n') return '';
      if (escaped !== undefined) return isQuoted && !'"\\$`'.includes(escaped) ? whole : escaped;
      const value = variables.get((bare ?? braced)!);
      return fallback !== undefined && !value ? expand(fallback, variables, isQuoted) : (value ?? whole);
    },
  );
}

/** Returns the `-DKEY=VALUE` flags of a command line. Of two with one key, the later counts. */
export function systemProperties(flags: string): Map<string, string> {
  const words = [...flags.matchAll(/(?:"[^"]*"|'[^']*'|\S)+/g)].map(([word]) =>
    word.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2'),
  );
  return new Map(
    words.flatMap((word) => {
      const [, key, value] = /^-D([^=]+)=(.*)$/s.exec(word) ?? [];
      return key === undefined ? [] : [[key, value!] as const];
    }),
  );
}
