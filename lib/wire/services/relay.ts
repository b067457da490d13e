import { messageCodec, type MessageCodec } from '../codec.js';
import { ownCodec } from '../generated-service.js';
import type * as api from '../generated/tepui.js';
import { CLIENT_MESSAGE_LIMIT_BYTES } from '../limits.js';
import { agentCall } from '../mesos/mesos-codecs.js';
import type * as agent from '../mesos/generated/agent.js';
import { relayService as generated } from '../generated/relay-service.js';
import { withCodecs, type Service, type Unary } from '../methods.js';
import {
  bare,
  bool,
  bytes,
  embedded,
  foreign,
  nested,
  nestedOrNull,
  oneOf,
  repeated,
  struct,
  text,
  uint64,
  uint64OrNull,
  type Codec,
  type FieldCodec,
} from '../struct.js';

// relay.proto describes the fields.

/** The most file data or output in one relayed request or reply. */
export const RELAY_CHUNK_BYTES: number = 128 << 10;

export interface TaskTarget {
  readonly frameworkId: string;
  readonly taskId: string;
  /** Empty for a command task. */
  readonly executorId: string;
  readonly launchRevision: number;
  readonly terminal: boolean;
}

export interface ReadOutput {
  readonly stderr: boolean;
  readonly cursor: string;
  readonly tailLines: number | null;
  readonly wait: boolean;
  readonly timed?: TimedRead | undefined;
}

export interface TimedRead {
  readonly sinceMs: number;
  readonly previous: boolean;
}

export interface OutputMark {
  readonly offset: number;
  readonly timeMs: number;
  readonly restart: boolean;
}

const FRAME_TYPES = ['DATA', 'CONNECT', 'CONNECTED', 'CREDIT', 'END', 'RESET'] as const;

export interface TunnelFrame {
  readonly connection: number;
  readonly type: (typeof FRAME_TYPES)[number];
  readonly data: Uint8Array;
  readonly credit: number;
}

export interface TunnelBatch {
  readonly sequence: number;
  readonly frames: readonly TunnelFrame[];
}

export interface TunnelCall {
  readonly id: string;
  readonly step:
    | { readonly kind: 'open'; readonly value: string }
    | { readonly kind: 'read'; readonly value: number }
    | ({ readonly kind: 'write' } & TunnelBatch)
    | { readonly kind: 'close'; readonly value: boolean };
}

export const PROTOCOL_OF_TUNNELS = 2;
export const PROTOCOL_OF_REWRITES = 2;

export interface AgentRequest {
  readonly agentId: string;
  readonly task: TaskTarget | null;
  readonly withoutRoot?: boolean;
  readonly request:
    | { readonly kind: 'call'; readonly value: agent.Call }
    | { readonly kind: 'diagnose'; readonly value: string }
    | { readonly kind: 'volume'; readonly value: Uint8Array }
    | { readonly kind: 'rewrite'; readonly value: Uint8Array }
    | ({ readonly kind: 'tunnel' } & TunnelCall)
    | ({ readonly kind: 'readOutput' } & ReadOutput)
    | { readonly kind: 'readSession'; readonly container: string; readonly position: number }
    | {
        readonly kind: 'writeSession';
        readonly container: string;
        readonly sequence: number;
        readonly input: agent.ProcessIO;
      };
}

export interface TaskOutput {
  readonly data: Uint8Array;
  readonly cursor: string;
  readonly more: boolean;
  readonly ended: boolean;
  readonly skipped: boolean;
  readonly times?: { readonly marks: readonly OutputMark[] } | undefined;
}

export interface SessionOutput {
  readonly chunks: readonly agent.ProcessIOData[];
  readonly position: number;
  readonly waitStatus: number | null;
}

export interface AgentReply {
  readonly response: agent.Response | null;
  readonly output: TaskOutput | null;
  readonly session: SessionOutput | null;
  readonly busy: boolean;
  readonly tunnel?: TunnelBatch | undefined;
}

export interface RelayMethods {
  readonly callAgent: Unary<AgentRequest, AgentReply>;
}

/** A message that older releases do not have. */
function optional<T>(codec: Codec<T>): FieldCodec<T | undefined> {
  const field = nestedOrNull(codec);
  return {
    read: (raw, name) => field.read(raw, name) ?? undefined,
    write: (raw, name, value) => field.write(raw, name, value ?? null),
  };
}

const tunnelBatch = struct<TunnelBatch>({
  sequence: uint64,
  frames: repeated(
    struct<TunnelFrame>({ connection: uint64, type: oneOf(FRAME_TYPES), data: bytes, credit: uint64 }),
  ),
});

const outputTimes = struct({
  marks: repeated(struct<OutputMark>({ offset: uint64, timeMs: uint64, restart: bool })),
});

export const agentRequest: MessageCodec<AgentRequest> = messageCodec(
  'relay',
  'tepui.v1.AgentRequest',
  struct<AgentRequest>({
    agentId: text,
    withoutRoot: bool,
    task: nestedOrNull(
      struct<TaskTarget>({
        frameworkId: text,
        taskId: text,
        executorId: text,
        launchRevision: uint64,
        terminal: bool,
      }),
    ),
    request: embedded<AgentRequest['request']>({
      call: bare(nested(agentCall)),
      diagnose: bare(text),
      volume: bare(bytes),
      rewrite: bare(bytes),
      readOutput: nested(
        struct<ReadOutput>({
          stderr: bool,
          cursor: text,
          tailLines: uint64OrNull,
          wait: bool,
          timed: optional(struct<TimedRead>({ sinceMs: uint64, previous: bool })),
        }),
      ),
      tunnel: nested(
        struct<TunnelCall>({
          id: text,
          step: embedded<TunnelCall['step']>({
            open: bare(text),
            read: bare(uint64),
            write: nested(tunnelBatch),
            close: bare(bool),
          }),
        }),
      ),
      readSession: nested(struct({ container: text, position: uint64 })),
      writeSession: nested(
        struct({ container: text, sequence: uint64, input: nested(foreign<agent.ProcessIO>()) }),
      ),
    }),
  }),
  2 * RELAY_CHUNK_BYTES,
);

export const agentReply: MessageCodec<AgentReply> = messageCodec(
  'relay',
  'tepui.v1.AgentReply',
  struct<AgentReply>({
    response: nestedOrNull(foreign<agent.Response>()),
    output: nestedOrNull(
      struct<TaskOutput>({
        data: bytes,
        cursor: text,
        more: bool,
        ended: bool,
        skipped: bool,
        times: optional(outputTimes),
      }),
    ),
    session: nestedOrNull(
      struct<SessionOutput>({
        chunks: repeated(foreign<agent.ProcessIOData>()),
        position: uint64,
        waitStatus: uint64OrNull,
      }),
    ),
    busy: bool,
    tunnel: optional(tunnelBatch),
  }),
  CLIENT_MESSAGE_LIMIT_BYTES,
);

export const rewriteCall: MessageCodec<api.RewriteCall> = ownCodec('tepui.v1.RewriteCall');
export const volumeCall: MessageCodec<api.VolumeCall> = ownCodec('tepui.v1.VolumeCall');
export const volumeAnswer: MessageCodec<api.VolumeAnswer> = ownCodec('tepui.v1.VolumeAnswer');

export const relayService: Service<RelayMethods> = withCodecs<RelayMethods>(generated, {
  callAgent: { request: agentRequest, response: agentReply },
});
