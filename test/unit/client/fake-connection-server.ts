import type { TepuiError } from '../../../lib/base/primitives/index.js';
import { GrpcServer, serverCredentials } from '../../../lib/protocol/net/index.js';
import {
  CLIENT_MESSAGE_LIMIT_BYTES,
  coordinationService,
  schedulerService,
} from '../../../lib/protocol/wire/index.js';
import type { ServerEnd } from './fake-connection.js';
import type { FakeGroup } from './fake-group.js';

/** Serves the in-memory cluster through a real gRPC listener. */
export async function serve(group: FakeGroup): Promise<{ server: GrpcServer; address: string }> {
  const server = new GrpcServer({
    credentials: serverCredentials(null, 'ignored'),
    messageLimitBytes: CLIENT_MESSAGE_LIMIT_BYTES,
  });
  let address = '';
  server.add(schedulerService, {
    connect: (stream) => {
      const end: ServerEnd<'scheduler'> = {
        address,
        method: 'scheduler',
        reply: (message) => void stream.write(message),
        end: (error?: TepuiError) => {
          if (error === undefined) stream.end();
          else stream.fail(error);
        },
      };
      stream.listen({
        message: (request) => group.request(end, request),
        closed: () => group.ended(end),
      });
    },
    connectWithTransactions: (stream) => stream.end(),
    call: () => Promise.reject(new Error('not used')),
  });
  server.add(coordinationService, {
    openSession: (request) => group.call(address, coordinationService.methods.openSession, request),
    closeSession: (request) => group.call(address, coordinationService.methods.closeSession, request),
  });
  address = `127.0.0.1:${await server.listen('127.0.0.1', 0)}`;
  return { server, address };
}
