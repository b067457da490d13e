// Takes the messages of a gRPC stream apart into the requests and replies of recorded methods.
import { unbatch } from '../../lib/protocol/net/index.js';
import { ZnodeRequestReader, znodesService, type api } from '../../lib/protocol/wire/index.js';
import { unlessMalformed } from './decoder.js';
import { RECORDED_METHODS, type RecordedMethod } from './grpc-methods.js';

export interface RecordedRequest {
  readonly method: RecordedMethod;
  readonly request: object;
}

export interface RecordedReply extends RecordedRequest {
  readonly reply: unknown;
}

/** Reads the messages of one stream, in order. */
interface StreamReader {
  requests(message: Buffer): Iterable<RecordedRequest>;
  replies(message: Buffer): Iterable<RecordedReply>;
}

const { connect, transact, awaitLock } = znodesService.methods;

/** Returns a reader for a new stream of the method with this path, or null if the method is not recorded. */
export function streamReader(path: string): StreamReader | null {
  if (path === connect.path) return znodeStreamReader();
  const method = RECORDED_METHODS.get(path);
  return method === undefined ? null : methodReader(method);
}

function methodReader(method: RecordedMethod): StreamReader {
  let request: object | null = null;
  return {
    *requests(message) {
      for (const bytes of unbatch(message)) {
        const next = unlessMalformed(() => method.codecs.request.decode(bytes));
        if (next !== null) yield { method, request: (request = next) };
      }
    },
    *replies(message) {
      if (method.reply === undefined || request === null) return;
      for (const bytes of unbatch(message))
        yield { method, request, reply: method.codecs.response.decode(bytes) };
    },
  };
}

/** The items of `Znodes.Connect` mean the same as the messages of Transact and AwaitLock. */
function znodeStreamReader(): StreamReader {
  const [transacting, awaiting] = [
    RECORDED_METHODS.get(transact.path)!,
    RECORDED_METHODS.get(awaitLock.path)!,
  ];
  const transactions = new Map<number, api.ZnodeRequest>();
  const contenders = new Map<number, string>();
  const reader = new ZnodeRequestReader();
  return {
    *requests(message) {
      for (reader.push(message); reader.unreadBytes > 0;) {
        const bytes = reader.next();
        const item = unlessMalformed(() => ZnodeRequestReader.decode(bytes));
        if (item?.await_lock !== undefined) contenders.set(item.id, item.await_lock.contender);
        if (item?.cancel !== undefined) contenders.delete(item.id);
        const request = item?.transact ?? item?.lock;
        if (request === undefined) continue;
        transactions.set(item!.id, item!);
        yield { method: transacting, request };
      }
    },
    *replies(message) {
      for (const { id, transact: answer, lock, refused } of connect.response.decode(message).replies) {
        const contender = contenders.get(id);
        if (lock !== undefined && contender !== undefined)
          yield { method: awaiting, request: { contender }, reply: lock };
        const item = transactions.get(id);
        if (item === undefined || (answer ?? refused) === undefined) continue;
        transactions.delete(id);
        const request = (item.transact ?? item.lock)!;
        const created = answer?.committed?.results.at(-1);
        if (item.lock !== undefined && created !== undefined) contenders.set(id, created.path);
        yield { method: transacting, request, reply: answer ?? { sequence: request.sequence, refused } };
      }
    },
  };
}
