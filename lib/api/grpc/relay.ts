import { TepuiError } from '../../base/index.js';
import type { AgentService } from '../../master/agents/index.js';
import { EncodedMessage, type Handlers, type RelayMethods } from '../../wire/index.js';

export function relayHandlers({ relay }: AgentService): Handlers<RelayMethods> {
  return {
    callAgent: (request) =>
      new Promise((resolve, reject) => {
        relay.call(request, (answer) => {
          if (answer instanceof TepuiError) reject(answer);
          else resolve(new EncodedMessage([Buffer.from(answer)]));
        });
      }),
  };
}
