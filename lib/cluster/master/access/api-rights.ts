// Who may put code into a task that has a token: only a caller who gains nothing by that token.
import {
  checkPrincipalName,
  findExcess,
  type ApiIdentity,
  type Permissions,
  type Principal,
} from '../../../protocol/auth/index.js';
import { TepuiError, remembered } from '../../../base/primitives/index.js';
import type { CallerIdentity } from './types.js';

interface PolicySource {
  permissionsOf(identity: CallerIdentity): Permissions | null;
  hasPolicy(name: string): boolean;
}

interface CallerRights {
  /** Null if the caller's rights cannot be compared with a token's. */
  readonly own: Permissions | null;
  readonly mayCreateTokens: boolean;
}

/** An apply asks about the same two identities for each of its specs, and a change of policies replaces the keys. */
const excessOver = remembered((own: Permissions) =>
  remembered((wanted: Permissions) => ({ excess: findExcess(own, wanted) })),
);

/**
 * Returns why the caller may not give a task this identity, or null. With `isNew`, the identity comes from the caller's
 * request, and its policies must exist: one that is created later would give rights that nobody has compared.
 */
export function apiFault(
  source: PolicySource,
  caller: Principal,
  { own, mayCreateTokens }: CallerRights,
  { principal, policies }: ApiIdentity,
  isNew: boolean,
): TepuiError | null {
  if (caller.kind === 'anonymous')
    return new TepuiError('UNAUTHENTICATED', 'a task with `api` needs credentials, and the request has none');
  const refuse = (why: string): TepuiError =>
    new TepuiError('PERMISSION_DENIED', `the task's token (\`api\`) ${why}`);
  if (!mayCreateTokens && own === null) return refuse(`needs token.write, which ${caller.name} lacks`);
  const isOwn = principal === caller.name;
  if (!mayCreateTokens && !isOwn && !own!.allows('principal.impersonate'))
    return refuse(
      `is for the principal ${JSON.stringify(principal)}, and ${caller.name} has no policy that allows principal.impersonate${isNew ? '' : `. The stored spec says so; ask ${principal} or an admin, or delete it and apply your own`}`,
    );
  const invalid = isNew ? findInvalid(source, isOwn ? null : principal, policies) : null;
  if (invalid !== null || mayCreateTokens) return invalid;
  const wanted = source.permissionsOf({
    principal: { name: principal, kind: 'task', groups: [] },
    policies,
    expiresMs: null,
  })!;
  const { excess } = excessOver(own!)(wanted);
  if (excess === null) return null;
  const lack = excess.startsWith('team:')
    ? `belongs to ${excess}, and ${caller.name} does not`
    : `allows ${excess} where the policies of ${caller.name} do not`;
  return refuse(`${lack}. Name only policies that you have, or ask someone who has them`);
}

function findInvalid(
  source: PolicySource,
  principal: string | null,
  policies: readonly string[],
): TepuiError | null {
  try {
    if (principal !== null) checkPrincipalName(principal);
  } catch (cause) {
    return new TepuiError('INVALID_ARGUMENT', `api.principal: ${(cause as Error).message}`, { cause });
  }
  const unknown = policies.find((name) => !source.hasPolicy(name));
  if (unknown === undefined) return null;
  return new TepuiError(
    'INVALID_ARGUMENT',
    `api.policies: there is no policy ${JSON.stringify(unknown)}; \`tepui whoami\` lists yours`,
  );
}
