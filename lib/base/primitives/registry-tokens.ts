// The passwords of image registries that are tokens with an expiry.
import { HOUR_MS } from './text/index.js';

declare const atob: (base64: string) => string;

/** The users of Google's access tokens, GitLab's job tokens and Alibaba Cloud's temporary passwords. */
const HOURLY_USERS = ['oauth2accesstoken', 'gitlab-ci-token', 'cr_temp_user'];
/** Google's access tokens, and the tokens of GitHub's apps and workflows. */
const HOURLY_PASSWORD = /^(?:ya29\.|ghs_)/;
/** GitLab puts a prefix before its JWTs. */
const JWT = /^(?:[a-z]+-)?eyJ[\w-]*\.([\w-]+)\.[\w-]*$/;

/** Null for a password of no known kind. A token that states no time gets its usual lifetime from `issuedMs`. */
export function registryTokenExpiryMs(
  { username, password }: { readonly username: string; readonly password: string },
  issuedMs: number,
): number | null {
  // Amazon ECR's password is JSON in base64, and Azure's is a JWT.
  const statedMs = timeIn(password, 'expiration') ?? timeIn(JWT.exec(password)?.[1] ?? '', 'exp');
  if (statedMs !== null) return statedMs;
  return HOURLY_USERS.includes(username) || HOURLY_PASSWORD.test(password) ? issuedMs + HOUR_MS : null;
}

function timeIn(base64: string, key: string): number | null {
  try {
    const json = atob(base64.replaceAll('-', '+').replaceAll('_', '/'));
    const seconds = (JSON.parse(json) as Record<string, unknown>)[key];
    const ms = typeof seconds === 'number' ? Math.floor(seconds * 1000) : 0;
    return ms > 0 && Number.isSafeInteger(ms) ? ms : null;
  } catch {
    return null;
  }
}
