// Lets the masters act for a caller after its call has ended, with the policies that the caller has by then.
import type { Access, Principal } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { CallerAccess } from './caller-access.js';

export type StoredIdentity = Pick<
  api.TaskOrigin,
  'principal' | 'kind' | 'groups' | 'token_id' | 'policies' | 'api_generation'
>;

/** Returns what `Authority.accessOfStored` needs. It holds no credential. */
export function storedIdentity(access: Access): StoredIdentity {
  const { name, kind, groups, tokenId = '' } = access.principal;
  const { policies = [], generation = 0 } = access instanceof CallerAccess ? access.identity : {};
  const ofTask = generation > 0 && { api_generation: generation };
  return { principal: name, kind, groups, token_id: tokenId, policies, ...ofTask };
}

export function principalOfStored({ principal, kind, groups, token_id: tokenId }: StoredIdentity): Principal {
  return { name: principal, kind: kind as Principal['kind'], groups, ...(tokenId !== '' && { tokenId }) };
}
