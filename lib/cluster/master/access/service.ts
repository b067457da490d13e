import {
  BUILT_IN_POLICIES,
  policyLevelFault,
  type Access,
  type Action,
  type Policy,
} from '../../../protocol/auth/index.js';
import { TepuiError, type Clock } from '../../../base/primitives/index.js';
import { currentState, requireLevel, updateRecords, type Replica } from '../../../consensus/replica/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import type { AuthMethods, api } from '../../../protocol/wire/index.js';
import type { Authority } from './authority.js';
import { addToken, deletePolicy, mintToken, putPolicies, revokeTokens, tokensToRevoke } from './changes.js';
import { customPolicies, storedTokens } from './records.js';
import { whoAmI } from './who-am-i.js';

/**
 * Returns the handlers of the gRPC service `Auth`, which manages tokens and policies. `checkUnused` throws to keep a
 * policy from being deleted.
 */
export function authHandlers(
  authority: Authority,
  replica: Replica,
  clock: Clock,
  checkUnused: (policy: string) => void = () => {},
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
      const ids = tokensToRevoke(await currentState(replica), request).map(({ info }) => info.id);
      checkWrite(access, 'token.write', ids.join(' '));
      for (;;) {
        const index = await updateRecords(replica, (stateMachine) =>
          revokeTokens(tokensToRevoke(stateMachine, request), nowMs()),
        );
        const items = tokensToRevoke(replica.stateMachine, request).map(({ info }) => info);
        if (items.every(({ revoked_ms }) => revoked_ms !== 0)) return { index, items };
      }
    },
    putPolicies: async ({ policies }, { access }) => {
      checkWrite(access, 'policy.write', policies.map(({ name }) => name).join(' '));
      const index = await updateRecords(replica, (stateMachine) => {
        const fault = policyLevelFault(policies);
        if (fault !== null) requireLevel(replica, fault.level, fault.error.message);
        return putPolicies(stateMachine, policies);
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
          checkUnused(name);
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
