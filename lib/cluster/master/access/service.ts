import {
  BUILT_IN_POLICIES,
  type Access,
  type Action,
  type ApiIdentity,
  type Policy,
} from '../../../protocol/auth/index.js';
import { TepuiError, type Clock } from '../../../base/primitives/index.js';
import { currentState, updateRecords, type Replica } from '../../../consensus/replica/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import type { AuthMethods, api } from '../../../protocol/wire/index.js';
import type { Authority } from './authority.js';
import { addToken, deletePolicy, mintToken, putPolicies, revokeTokens, tokensToRevoke } from './changes.js';
import { customPolicies, storedTokens, type StoredToken } from './records.js';
import { afterPolicyChange, afterTokenLoss, revokeTaskTokens, validTokensOf } from './task-revocation.js';
import { whoAmI } from './who-am-i.js';

const MOST_LEFTOVERS = 1_000;

/** What other modules know of the work that depends on tokens and policies. */
export interface PrincipalWork {
  /** Throws to keep a policy from being deleted. */
  checkUnused(policy: string): void;
  /** Returns the identities of the specs whose tasks get valid tokens. */
  apiIdentities(): ApiIdentity[];
  leftoversOf(principal: string): api.RevokeTokenReplyLeftover[];
}

const NO_WORK: PrincipalWork = { checkUnused: () => {}, apiIdentities: () => [], leftoversOf: () => [] };

/** Returns the handlers of the gRPC service `Auth`, which manages tokens and policies. */
export function authHandlers(
  authority: Authority,
  replica: Replica,
  clock: Clock,
  work: PrincipalWork = NO_WORK,
): Handlers<AuthMethods> {
  const nowMs = (): number => Math.floor(clock.wallMs());
  /**
   * Refuse writes while `auth` is not configured. Otherwise anybody could create a token or policy that becomes valid
   * once `auth` is turned on.
   */
  const checkWrite = (access: Access, action: Action, id: string): void => {
    if (authority.mode === 'off') {
      throw new TepuiError(
        'UNSUPPORTED',
        'this master has no `auth` in its configuration; see docs/guides/secure-a-cluster.md',
      );
    }
    access.check(action, { id });
  };
  return {
    whoAmI: async ({ questions }, { access }) => whoAmI(authority, replica.stateMachine, access, questions),
    createToken: async (request, { access }) => {
      const { token, stored } = mintToken(request, access.principal.name, nowMs());
      checkWrite(access, 'token.write', `${stored.info.id} of ${stored.info.principal}`);
      const index = await updateRecords(replica, (stateMachine) => addToken(stateMachine, stored));
      return { index, info: stored.info, token };
    },
    listTokens: async () => {
      const stateMachine = await currentState(replica);
      const items = storedTokens(stateMachine).map(({ info }) => info);
      return { index: stateMachine.revision, items: items.sort((a, b) => a.created_ms - b.created_ms) };
    },
    revokeToken: async (request, { access }) => {
      const state = await currentState(replica);
      // A principal of a certificate or of OIDC has no token, but its tasks may have some.
      const hasWork = request.principal !== '' && work.leftoversOf(request.principal).length > 0;
      const find = (latest: StateMachine): StoredToken[] => tokensToRevoke(latest, request, hasWork);
      const ids = find(state).map(({ info }) => info.id);
      const principal = request.principal || find(state)[0]!.info.principal;
      checkWrite(access, 'token.write', ids.join(' ') || principal);
      for (;;) {
        const index = await updateRecords(replica, (latest) => [
          ...revokeTokens(find(latest), nowMs()),
          ...(request.principal === ''
            ? afterTokenLoss(latest, work.apiIdentities(), find(latest)[0]!, nowMs())
            : [revokeTaskTokens(latest, principal)]),
        ]);
        const items = find(replica.stateMachine).map(({ info }) => info);
        if (items.some(({ revoked_ms }) => revoked_ms === 0)) continue;
        const stays = validTokensOf(replica.stateMachine, principal, nowMs()).length > 0;
        const leftovers = work
          .leftoversOf(principal)
          .filter((one) => !stays || one.has_valid_token !== undefined);
        return { index, items, leftovers: leftovers.slice(0, MOST_LEFTOVERS) };
      }
    },
    putPolicies: async ({ policies }, { access }) => {
      checkWrite(access, 'policy.write', policies.map(({ name }) => name).join(' '));
      const index = await updateRecords(replica, (stateMachine) => {
        const writes = putPolicies(stateMachine, policies);
        return [...writes, ...afterPolicyChange(stateMachine, work.apiIdentities(), policies, nowMs())];
      });
      return { index };
    },
    listPolicies: async () => {
      const stateMachine = await currentState(replica);
      return {
        index: stateMachine.revision,
        built_in: messages(BUILT_IN_POLICIES),
        items: messages(customPolicies(stateMachine)),
      };
    },
    deletePolicy: async ({ name }, { access }) => {
      checkWrite(access, 'policy.write', name);
      return {
        index: await updateRecords(replica, (stateMachine) => {
          const writes = deletePolicy(stateMachine, name, nowMs());
          work.checkUnused(name);
          return writes;
        }),
      };
    },
  };
}

/**
 * Casts policies to their protobuf type. The cast is safe because the encoder treats an absent field as its default.
 */
function messages(policies: readonly Policy[]): readonly api.AccessPolicy[] {
  return policies as readonly api.AccessPolicy[];
}
