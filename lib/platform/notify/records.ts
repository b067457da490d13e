// A receiver has three records, which are created and deleted together: its settings, its progress, and a secret with its address.
import { utf8Decode, utf8Encode } from '../../base/primitives/index.js';
import { SECRETS_NAMESPACE } from '../../cluster/master/secrets/index.js';
import { ANY_VERSION, type StateMachine, type RecordWrite } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { FollowedNotice } from './notices.js';
import type { TrackedProblem } from './problems.js';

export const NAMESPACE = 'notifications';
export const SETTINGS = 'settings/';
export const PROGRESS = 'progress/';
/** The prefix of the secrets with receivers' addresses. No user's secret can have such a name. */
export const ADDRESS = '@receivers/';
export const KINDS = ['webhook', 'slack', 'ntfy', 'smtp', 'heartbeat'] as const;

const FAILURES_TO_REPORT = 3;

export interface NotificationReceiver {
  readonly name: string;
  readonly kind: (typeof KINDS)[number];
  /** How long a problem must last before it is sent. For a heartbeat, the interval. */
  readonly periodMs: number;
  readonly ignore: readonly string[];
  readonly label: string;
  readonly updatedMs: number;
  readonly updatedBy: string;
}

export interface ReceiverProgress {
  readonly problems: readonly TrackedProblem[];
  readonly notices?: readonly FollowedNotice[] | undefined;
  /** The times of the latest messages, oldest first. */
  readonly sentMs: readonly number[];
  readonly failure?: { readonly atMs: number; readonly count: number; readonly message: string } | undefined;
}

export const NO_PROGRESS: ReceiverProgress = { problems: [], sentMs: [] };

export function readReceivers({ store }: StateMachine): NotificationReceiver[] {
  return store
    .list(NAMESPACE, SETTINGS)
    .map(({ value }) => JSON.parse(utf8Decode(value)) as NotificationReceiver);
}

export function readProgress({ store }: StateMachine, name: string): ReceiverProgress {
  const record = store.get(NAMESPACE, PROGRESS + name);
  return record === null ? NO_PROGRESS : (JSON.parse(utf8Decode(record.value)) as ReceiverProgress);
}

export function recordVersion({ store }: StateMachine, key: string): number {
  return store.get(NAMESPACE, key)?.version ?? 0;
}

/** Returns a write that replaces the record's present version. A null value deletes the record. */
export function recordWrite(
  stateMachine: StateMachine,
  key: string,
  value: NotificationReceiver | ReceiverProgress | null,
): RecordWrite {
  return {
    namespace: NAMESPACE,
    key,
    expectedVersion: recordVersion(stateMachine, key),
    value: value && utf8Encode(JSON.stringify(value)),
  };
}

export function receiverDeletions(name: string): RecordWrite[] {
  const deletion = { expectedVersion: ANY_VERSION, value: null };
  return [
    { ...deletion, namespace: NAMESPACE, key: SETTINGS + name },
    { ...deletion, namespace: NAMESPACE, key: PROGRESS + name },
    { ...deletion, namespace: SECRETS_NAMESPACE, key: ADDRESS + name },
  ];
}

export function receiverInfo(
  receiver: NotificationReceiver,
  { sentMs, failure }: ReceiverProgress,
): api.ReceiverInfo {
  const { periodMs, updatedMs, updatedBy, ...rest } = receiver;
  return {
    ...rest,
    period_ms: periodMs,
    updated_ms: updatedMs,
    updated_by: updatedBy,
    last_sent_ms: sentMs.at(-1) ?? 0,
    failures: failure?.count ?? 0,
    failure: failure?.message ?? '',
  };
}

export function listReceivers(stateMachine: StateMachine): api.ReceiverInfo[] {
  return readReceivers(stateMachine).map((one) => receiverInfo(one, readProgress(stateMachine, one.name)));
}

export function failingReceivers(stateMachine: StateMachine): api.ReceiverInfo[] {
  return listReceivers(stateMachine).filter(({ failures }) => failures >= FAILURES_TO_REPORT);
}
