/** Suggests the keys of `lb` that replace Traefik's middlewares. All label names here are in lower case. */

export interface MiddlewareAdvice {
  /** One phrase for each suggested key, such as "`lb.allow` for office". */
  readonly keys: readonly string[];
  /** The labels of routers with a middleware that no key replaces. */
  readonly untranslated: readonly string[];
}

const MOST_KEYS = 20;
const KEYS: ReadonlyMap<string, string> = new Map([
  ['basicauth', 'basicAuth'],
  ['ipallowlist', 'allow'],
  ['ipwhitelist', 'allow'],
  ['ratelimit', 'rateLimit'],
  ['headers', 'headers'],
  ['stripprefix', 'stripPath'],
  ['compress', 'compress'],
  ['redirectregex', 'redirectFrom'],
  ['redirectscheme', 'acme'],
]);

/** Takes the names of all labels in the project, and returns a function that gives the advice for one service's labels. */
export function middlewareAdvice(
  names: readonly string[],
): (labels: ReadonlyMap<string, string>) => MiddlewareAdvice {
  const replacements = new Map<string, string | undefined>();
  for (const name of names) {
    const [, middleware, type = ''] = /^traefik\.http\.middlewares\.([^.]+)\.([^.]+)/.exec(name) ?? [];
    // Skip request headers, because `lb.headers` changes only responses.
    if (middleware !== undefined && !name.includes('.customrequestheaders'))
      replacements.set(middleware, KEYS.get(type));
  }
  return (labels) => {
    const [keys, untranslated] = [new Set<string>(), new Set<string>()];
    for (const [name, value] of labels) {
      if (/^traefik\.http\..*\.sticky\b/.test(name) && value !== 'false')
        keys.add('`lb.sticky` for its cookie');
      if (!/^traefik\.http\.routers\.[^.]+\.middlewares$/.test(name)) continue;
      for (const used of value.split(',').map((one) => one.trim().replace(/@(?:docker|swarm)$/, ''))) {
        const key = replacements.get(used.toLowerCase());
        if (key === undefined) untranslated.add(name);
        else keys.add(`\`lb.${key}\` for ${used}`);
      }
    }
    return { keys: [...keys].slice(0, MOST_KEYS), untranslated: [...untranslated] };
  };
}
