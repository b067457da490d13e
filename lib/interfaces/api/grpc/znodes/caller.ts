import { accountOf, shareNameOf, znodeAccount } from '../../../../protocol/auth/index.js';
import { addressIdentity, type ZnodeCaller } from '../../../../cluster/coordination/index.js';
import { hostOf, type TreeGuard } from '../../../../cluster/master/access/index.js';
import type { Caller } from '../../../../protocol/net/index.js';

/** Returns the rights in the tree of a caller that the listener has admitted. Without `guard`, only ACLs apply. */
export function znodeCallerOf(caller: Caller, guard: TreeGuard | undefined): ZnodeCaller {
  const { name } = caller.access.principal;
  const host = hostOf(caller.peer);
  const address = addressIdentity(host);
  const account = accountOf(caller.access);
  return {
    name: shareNameOf(caller.access, host),
    accountFor: (ops) => znodeAccount(account, ops),
    identities: name === '' ? [address] : [address, { scheme: 'sasl', id: name }],
    refusal: (action, path) => guard?.refusal(caller, action, path) ?? null,
    aclRefusal: (path) => guard?.aclRefusal(caller, path) ?? null,
    allows: (action, path) => guard?.allows(caller, action, path) ?? true,
    // ACLs decide by the address and the principal, so a watch that resumes with others may see other znodes.
    rightsFingerprint: () => `${name}@${address.id}/${guard?.readFingerprint(caller) ?? ''}`,
  };
}
