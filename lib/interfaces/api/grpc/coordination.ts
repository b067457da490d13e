import { accountOf } from '../../../protocol/auth/index.js';
import type { SessionId } from '../../../base/primitives/index.js';
import type { CoordinationService, OpenedSession } from '../../../cluster/coordination/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import type { CoordinationMethods } from '../../../protocol/wire/index.js';
import { settle } from './settle.js';

export function coordinationHandlers(service: CoordinationService): Handlers<CoordinationMethods> {
  return {
    openSession: async ({ timeout_ms }, { access }) => {
      const { session, timeoutMs, index } = await settle<OpenedSession>((done) =>
        service.openSession(timeout_ms, done, '', accountOf(access)),
      );
      return { session, timeout_ms: timeoutMs, index };
    },
    closeSession: ({ session }) => settle((done) => service.closeSession(session as SessionId, done)),
  };
}
