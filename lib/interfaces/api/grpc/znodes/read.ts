import { inSlice } from '../../../../base/offload/index.js';
import {
  apiAcl,
  readZnode,
  type ZnodeCaller,
  type ZnodeServices,
} from '../../../../cluster/coordination/index.js';
import type { TreeGuard } from '../../../../cluster/master/access/index.js';
import { currentState } from '../../../../consensus/replica/index.js';
import type { Handlers } from '../../../../protocol/net/index.js';
import type { api, ZnodesMethods } from '../../../../protocol/wire/index.js';
import { znodeCallerOf } from './caller.js';
import { apiStat } from './stat.js';

export function readHandlers(
  znodes: ZnodeServices,
  guard: TreeGuard | undefined,
): Pick<Handlers<ZnodesMethods>, 'readZnode'> {
  return {
    async readZnode(request, caller) {
      if (request.consistency !== 'LOCAL') await currentState(znodes.replica);
      const answer = (): api.ReadZnodeReply => readReply(znodes, znodeCallerOf(caller, guard), request);
      // Many reads can be confirmed at once, and each may sort a long list of children.
      return request.children ? inSlice(answer) : answer();
    },
  };
}

/** Answers a read from this master's present state. Throws if the read is refused. */
export function readReply(
  { replica: { stateMachine } }: ZnodeServices,
  caller: ZnodeCaller,
  request: Omit<api.ReadZnodeRequest, 'consistency'>,
): api.ReadZnodeReply {
  const index = stateMachine.revision;
  const found = readZnode(stateMachine, caller, request);
  if (found === null) return { index, children: [], acl: [] };
  const znode = { path: request.path, data: found.znode.data, stat: apiStat(found.znode.stat) };
  const reply: api.ReadZnodeReply = { index, znode, children: found.children, acl: found.acl.map(apiAcl) };
  const { ephemeralOwner } = found.znode.stat;
  const owner = ephemeralOwner === null ? null : stateMachine.coordination.get(ephemeralOwner);
  return owner === null ? reply : Object.assign(reply, { owner_timeout_ms: owner.timeoutMs });
}
