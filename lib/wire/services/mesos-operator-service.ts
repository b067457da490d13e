import { messageCodec, type MessageCodec } from '../codec.js';
import { CLIENT_MESSAGE_LIMIT_BYTES, CLIENT_REPLY_LIMIT_BYTES } from '../limits.js';
import { masterCall, masterEvent, masterResponse } from '../mesos/mesos-codecs.js';
import type * as master from '../mesos/generated/master.js';
import { serviceOf, type ServerStreaming, type Service, type Unary } from '../methods.js';
import type { EventsRequest, ListReply } from './operator.js';
import {
  double,
  repeated,
  struct,
  text,
  textOrNull,
  texts,
  uint64,
  type Codec,
  type FieldCodec,
} from '../struct.js';

/** Scalar resources by name: processors for `cpus`, megabytes for `mem` and `disk`. */
export type Quantities = Readonly<Record<string, number>>;

/** The amounts include those of the roles below. */
export interface RoleStatus {
  readonly role: string;
  readonly weight: number;
  /** The dominant share of `allocated` in the cluster, from 0 to 1, not divided by the weight. */
  readonly share: number;
  readonly guarantees: Quantities;
  readonly limits: Quantities;
  /** What tasks and executors hold. */
  readonly allocated: Quantities;
  readonly reserved: Quantities;
  /** What counts against quota: reservations, and what is allocated of unreserved, non-revocable resources. */
  readonly consumed: Quantities;
  /** The ids of the frameworks in the role itself. */
  readonly frameworks: readonly string[];
}

export interface ExplainRequest {
  /** framework | role | agent */
  readonly kind: string;
  readonly name: string;
}

/** Why the leader makes no more offers. */
export interface ExplainReply {
  /** Outstanding offers. */
  readonly offers: number;
  /** How many were looked at. */
  readonly agents: number;
  readonly frameworks: number;
  /** What rules out every offer at once; null when `reasons` explain them one by one. */
  readonly obstacle: string | null;
  /** One count for each agent and each role of each framework, the most frequent reason first. */
  readonly reasons: readonly { readonly reason: string; readonly count: number }[];
}

export interface MesosOperatorMethods {
  readonly call: Unary<master.Call, master.Response>;
  readonly subscribe: ServerStreaming<EventsRequest, master.Event>;
  readonly listRoles: Unary<object, ListReply<RoleStatus>>;
  readonly explain: Unary<ExplainRequest, ExplainReply>;
}

const amounts = repeated(struct<{ name: string; value: number }>({ name: text, value: double }));

const quantities: FieldCodec<Quantities> = {
  read: (raw, field) => Object.fromEntries(amounts.read(raw, field).map(({ name, value }) => [name, value])),
  write: (raw, field, all) =>
    amounts.write(
      raw,
      field,
      Object.entries(all).map(([name, value]) => ({ name, value })),
    ),
};

const roleStatus = struct<RoleStatus>({
  role: text,
  weight: double,
  share: double,
  guarantees: quantities,
  limits: quantities,
  allocated: quantities,
  reserved: quantities,
  consumed: quantities,
  frameworks: texts<string>(),
});

const explainReply = struct<ExplainReply>({
  offers: uint64,
  agents: uint64,
  frameworks: uint64,
  obstacle: textOrNull,
  reasons: repeated(struct<ExplainReply['reasons'][number]>({ reason: text, count: uint64 })),
});

function request<T>(name: string, codec: Codec<T>): MessageCodec<T> {
  return messageCodec('mesosOperator', name, codec, CLIENT_MESSAGE_LIMIT_BYTES);
}

function reply<T>(name: string, codec: Codec<T>): MessageCodec<T> {
  return messageCodec('mesosOperator', name, codec, CLIENT_REPLY_LIMIT_BYTES);
}

export const mesosOperatorService: Service<MesosOperatorMethods> = serviceOf<MesosOperatorMethods>(
  'tepui.v1.MesosOperator',
  {
    call: {
      shape: 'unary',
      request: request('mesos.v1.master.Call', masterCall),
      response: reply('mesos.v1.master.Response', masterResponse),
    },
    subscribe: {
      shape: 'server-stream',
      request: request('tepui.v1.SubscribeRequest', struct<EventsRequest>({ afterIndex: uint64 })),
      response: reply('mesos.v1.master.Event', masterEvent),
    },
    listRoles: {
      shape: 'unary',
      request: request('tepui.v1.ListRolesRequest', struct<object>({})),
      response: reply(
        'tepui.v1.ListRolesReply',
        struct<ListReply<RoleStatus>>({ index: uint64, items: repeated(roleStatus) }),
      ),
    },
    explain: {
      shape: 'unary',
      request: request('tepui.v1.ExplainRequest', struct<ExplainRequest>({ kind: text, name: text })),
      response: reply('tepui.v1.ExplainReply', explainReply),
    },
  },
);
