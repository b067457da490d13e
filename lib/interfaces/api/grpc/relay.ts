import { TepuiError } from '../../../base/primitives/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import { currentState, type Replica } from '../../../consensus/replica/index.js';
import { EncodedMessage, type Handlers } from '../../../protocol/net/index.js';
import { required, type RelayMethods, type api } from '../../../protocol/wire/index.js';
import { readLogs } from './read-logs.js';
import {
  checkAgentRequest,
  filteredReply,
  findScheduledAttempt,
  toAttempt,
  withCallersLimits,
  type ServiceLookups,
} from './relay-access.js';

export function relayHandlers(
  { relay }: AgentService,
  replica: Replica,
  lookups: ServiceLookups,
): Handlers<RelayMethods> {
  const ask = (request: api.AgentRequest): Promise<Uint8Array> =>
    new Promise((resolve, reject) =>
      relay.call(request, (answer) => (answer instanceof TepuiError ? reject(answer) : resolve(answer))),
    );
  return {
    callAgent: async (request, { access }) => {
      if (request.write_session) required(request.write_session.input, 'input');
      const attempt = await findScheduledAttempt(replica, access, request, lookups);
      if (attempt === null) await checkAgentRequest(replica, access, request, lookups);
      const answer = await ask(
        attempt === null
          ? withCallersLimits(replica.stateMachine, access, request)
          : toAttempt(request, attempt),
      );
      return (
        filteredReply(replica.stateMachine, access, request, answer) ??
        new EncodedMessage([Buffer.from(answer)])
      );
    },
    readLogs: async (request, { access }) => {
      const { scheduler, id, task_id: taskId, framework } = request;
      const state = await currentState(replica);
      const attempt =
        taskId === ''
          ? lookups.attempts.ofTask(state, access, required(scheduler, 'scheduler'), id)
          : await lookups.attempts.withTaskId(state, access, framework, taskId);
      if (attempt === null)
        throw new TepuiError(
          'UNKNOWN_TASK',
          `no scheduler's task has the latest attempt ${JSON.stringify(taskId.slice(0, 255))}`,
        );
      return readLogs(ask, attempt, request.limit_bytes);
    },
  };
}
