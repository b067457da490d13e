import { TepuiError } from '../../../base/primitives/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { EncodedMessage, type Handlers } from '../../../protocol/net/index.js';
import { required, type RelayMethods } from '../../../protocol/wire/index.js';
import { checkAgentRequest, filteredReply, withCallersLimits, type ServiceLookups } from './relay-access.js';

export function relayHandlers(
  { relay }: AgentService,
  replica: Replica,
  lookups: ServiceLookups,
): Handlers<RelayMethods> {
  return {
    callAgent: async (request, { access }) => {
      if (request.write_session) required(request.write_session.input, 'input');
      await checkAgentRequest(replica, access, request, lookups);
      const relayed = withCallersLimits(replica.stateMachine, access, request);
      const answer = await new Promise<Uint8Array | TepuiError>((resolve) => relay.call(relayed, resolve));
      if (answer instanceof TepuiError) throw answer;
      return (
        filteredReply(replica.stateMachine, access, request, answer) ??
        new EncodedMessage([Buffer.from(answer)])
      );
    },
    readLogs: () => Promise.reject(new TepuiError('UNSUPPORTED', 'this master runs no schedulers')),
  };
}
