// The znodes of schedulers, which are private to each team or principal.

export const SCHEDULERS_PATH = '/tepui-schedulers';

/** No principal's name is encoded like this, because `@` is escaped. */
const ANONYMOUS = '@anonymous';

/** Returns the znode below which a principal's schedulers live. The anonymous principal's name is empty. */
export function schedulersPathOf(principal: string): string {
  return `${SCHEDULERS_PATH}/${principal === '' ? ANONYMOUS : encodeName(principal)}`;
}

/** Returns the znode below which the schedulers of a team live. `team` is a uid owner, such as `team:shop`. */
export function teamSchedulersPathOf(team: string): string {
  return `${SCHEDULERS_PATH}/@${encodeName(team)}`;
}

export function teamSchedulerPathOf(team: string, name: string): string {
  return `${teamSchedulersPathOf(team)}/${encodeName(name)}`;
}

export function schedulerPathOf(principal: string, name: string): string {
  return `${schedulersPathOf(principal)}/${encodeName(name)}`;
}

/** The inverse of `schedulerPathOf`. Returns null for any other path. */
export function parseSchedulerPath(
  path: string,
): { readonly principal: string; readonly name: string } | null {
  const [, , owner, last, more] = path.split('/', 5);
  if (owner === undefined || last === undefined || more !== undefined) return null;
  try {
    const principal = owner === ANONYMOUS ? '' : decodeURIComponent(owner);
    const name = decodeURIComponent(last);
    return schedulerPathOf(principal, name) === path ? { principal, name } : null;
  } catch {
    return null;
  }
}

/** Returns whether the path belongs to some principal's schedulers. */
export function isBelowSchedulers(path: string): boolean {
  return path.startsWith(SCHEDULERS_PATH) && path[SCHEDULERS_PATH.length] === '/';
}

function encodeName(name: string): string {
  // The round trip replaces lone surrogates, which `encodeURIComponent` refuses.
  const encoded = encodeURIComponent(Buffer.from(name).toString());
  return encoded === '.' || encoded === '..' ? encoded.replaceAll('.', '%2E') : encoded;
}
