import { unlessMalformed, type ConnectionDecoder, type EmitDecoded, type StreamDecoder } from './decoder.js';
import { streamReader } from './grpc-exchanges.js';
import { GrpcMessages } from './grpc-messages.js';
import { emitRequest } from './grpc-methods.js';
import { GrpcPaths } from './grpc-paths.js';
import { stepsDecoder } from './scheduler-steps.js';

type StreamStep = (stream: StreamDecoder) => void;

/** Finds the calls of `RECORDED_METHODS`, the steps of schedulers, and their replies in a gRPC connection. */
export class GrpcDecoder implements ConnectionDecoder {
  private readonly emit: EmitDecoded;
  private readonly streams: Map<number, StreamDecoder> = new Map();
  /** The steps of each stream whose path is not decoded yet. */
  private readonly postponed: Map<number, StreamStep[]> = new Map();
  private readonly paths: GrpcPaths = new GrpcPaths((id, path) => this.identify(id, path));
  private readonly requests: GrpcMessages = new GrpcMessages('client', {
    headers: (id, frame) => {
      this.postponed.set(id, []);
      this.paths.push(frame);
    },
    message: (id, bytes) => this.onStream(id, (stream) => stream.request(bytes)),
    ended: (id, reset) => (reset ? this.end(id) : undefined),
  });
  private readonly replies: GrpcMessages = new GrpcMessages('server', {
    message: (id, bytes) => this.onStream(id, (stream) => stream.reply(bytes)),
    ended: (id) => this.end(id),
  });

  constructor(emit: EmitDecoded) {
    this.emit = emit;
  }

  fromClient(bytes: Buffer): void {
    this.requests.push(bytes);
  }

  fromMaster(bytes: Buffer): void {
    this.replies.push(bytes);
  }

  close(): void {
    this.paths.close();
  }

  private identify(id: number, path: string): void {
    const steps = this.postponed.get(id) ?? [];
    this.postponed.delete(id);
    const stream = stepsDecoder(path, id, this.emit) ?? methodDecoder(path, id, this.emit);
    if (stream !== null) this.streams.set(id, stream);
    for (const step of steps) this.onStream(id, step);
  }

  private onStream(id: number, step: StreamStep): void {
    const stream = this.streams.get(id);
    if (stream === undefined) this.postponed.get(id)?.push(step);
    else unlessMalformed(() => step(stream));
  }

  private end(id: number): void {
    this.onStream(id, (stream) => {
      this.streams.delete(id);
      stream.end();
      if (stream.isSubscribed && ![...this.streams.values()].some((other) => other.isSubscribed))
        this.emit({ kind: 'unsubscribed' });
    });
  }
}

/** Returns a decoder for a new stream of the method with this path, or null if the method is not recorded. */
function methodDecoder(path: string, id: number, emit: EmitDecoded): StreamDecoder | null {
  const reader = streamReader(path);
  if (reader === null) return null;
  /** The ids of the calls that have no reply yet. */
  const unanswered = new Set<string>();
  return {
    request(bytes) {
      for (const { method, request } of reader.requests(bytes)) {
        const call = emitRequest(method, request, (sequence) => `${id} ${sequence}`, emit);
        if (call !== null) unanswered.add(call);
      }
    },
    reply(bytes) {
      for (const { method, request, reply: message } of reader.replies(bytes)) {
        const reply = method.reply!(message, request);
        if (reply === null) continue;
        if ('kind' in reply) emit(reply);
        else if (unanswered.delete(`${id} ${reply.sequence}`))
          emit({ kind: 'outcome', id: `${id} ${reply.sequence}`, outcome: reply.outcome });
      }
    },
    end() {
      const outcome = { kind: 'unknown', reason: 'the stream ended before the reply' } as const;
      for (const call of unanswered) emit({ kind: 'outcome', id: call, outcome });
    },
  };
}
