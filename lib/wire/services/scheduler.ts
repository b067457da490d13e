import type { SessionId, TaskId } from '../../base/index.js';
import { messageCodec, type MessageCodec } from '../codec.js';
import { refusal, type Refusal } from './common.js';
import { CLIENT_MESSAGE_LIMIT_BYTES } from '../limits.js';
import { call, event } from '../mesos/mesos-codecs.js';
import type { Call, Event } from '../mesos/index.js';
import { serviceOf, type Bidi, type Service, type Unary } from '../methods.js';
import {
  branded,
  bytes,
  int32,
  nested,
  repeatedOrAbsent,
  struct,
  uint64,
  union,
  type Codec,
} from '../struct.js';

export interface SchedulerRequest {
  readonly session: SessionId;
  /** 1, 2, 3, … within the session. */
  readonly sequence: number;
  readonly call: Call;
  readonly acknowledgedBelow: number;
  /** With a call of type UNKNOWN. See scheduler.proto. */
  readonly acknowledgements?: readonly { readonly taskId: TaskId; readonly uuid: Uint8Array }[] | undefined;
}

export type SchedulerReply =
  | {
      readonly kind: 'accepted';
      readonly sequence: number;
      /** Revision at which the call took effect; 0 when it changes nothing that is replicated. */
      readonly index: number;
      /** Those of the request's `acknowledgements` that were refused. */
      readonly exceptions?: readonly { readonly position: number; readonly refusal: Refusal }[] | undefined;
    }
  | { readonly kind: 'refused'; readonly sequence: number; readonly refusal: Refusal }
  | {
      readonly kind: 'event';
      readonly index: number;
      readonly event: Event;
      /** See scheduler.proto. */
      readonly patienceMs?: number;
      readonly acknowledgementLimit?: number;
    };

export interface SchedulerMethods {
  readonly connect: Bidi<SchedulerRequest, SchedulerReply>;
  readonly call: Unary<SchedulerRequest, SchedulerReply>;
}

const request: Codec<SchedulerRequest> = struct<SchedulerRequest>({
  session: branded(),
  sequence: uint64,
  call: nested(call),
  acknowledgedBelow: uint64,
  acknowledgements: repeatedOrAbsent(struct({ taskId: branded<TaskId>(), uuid: bytes })),
});

const reply: Codec<SchedulerReply> = union<SchedulerReply>('reply', {
  accepted: nested(
    struct({
      sequence: uint64,
      index: uint64,
      exceptions: repeatedOrAbsent(struct({ position: int32, refusal: nested(refusal) })),
    }),
  ),
  refused: nested(struct({ sequence: uint64, refusal: nested(refusal) })),
  event: nested(
    struct({ index: uint64, event: nested(event), patienceMs: int32, acknowledgementLimit: int32 }),
  ),
});

function message<T>(name: string, codec: Codec<T>): MessageCodec<T> {
  return messageCodec('scheduler', `tepui.v1.${name}`, codec, CLIENT_MESSAGE_LIMIT_BYTES);
}

const requestMessage = message('SchedulerRequest', request);
const replyMessage = message('SchedulerReply', reply);

export const schedulerService: Service<SchedulerMethods> = serviceOf<SchedulerMethods>('tepui.v1.Scheduler', {
  connect: { shape: 'bidi', request: requestMessage, response: replyMessage },
  call: { shape: 'unary', request: requestMessage, response: replyMessage },
});
