// Reads and writes ACME's JSON records: the account, the host names, the DNS zones and their TXT records.
import { utf8Decode, utf8Encode } from '../../../base/primitives/index.js';
import { SECRETS_NAMESPACE } from '../../../cluster/master/secrets/index.js';
import { ANY_VERSION, type StateMachine, type RecordWrite } from '../../../consensus/state/index.js';
import type { HostRecord } from './history.js';
import type { TxtRecord, Zone } from './zones.js';

export const NAMESPACE = 'acme';
const ACCOUNT = 'account';
const HOSTS = 'host/';
const ZONES = 'zone/';
const TXT_RECORDS = 'txt/';

export interface AcmeSettings {
  readonly email: string;
  readonly directory: string;
  /** The CA certificate to trust for HTTPS to the ACME directory. Empty to trust the public CAs. */
  readonly directoryCa: string;
  readonly hostsPerWeek: number;
}

export interface Account extends AcmeSettings {
  readonly url: string;
  readonly thumbprint: string;
  readonly updatedMs: number;
}

export function readAccount(stateMachine: StateMachine): Account | undefined {
  return read(stateMachine, ACCOUNT) as Account | undefined;
}

/** Returns the thumbprint of the account's key, or an empty string without an account. */
export function accountThumbprint(stateMachine: StateMachine): string {
  return readAccount(stateMachine)?.thumbprint ?? '';
}

export function readHost(stateMachine: StateMachine, host: string): HostRecord | undefined {
  return read(stateMachine, HOSTS + host) as HostRecord | undefined;
}

export function recordedHosts({ store }: StateMachine): string[] {
  return store.list(NAMESPACE, HOSTS).map(({ key }) => key.slice(HOSTS.length));
}

export function accountWrite(stateMachine: StateMachine, account: Account | null): RecordWrite {
  return replacement(stateMachine, ACCOUNT, account);
}

export function hostWrite(stateMachine: StateMachine, host: string, record: HostRecord | null): RecordWrite {
  return replacement(stateMachine, HOSTS + host, record);
}

export function readZone(stateMachine: StateMachine, name: string): Zone | undefined {
  return read(stateMachine, ZONES + name) as Zone | undefined;
}

export function readZones(stateMachine: StateMachine): Zone[] {
  return readAll(stateMachine, ZONES) as Zone[];
}

export function zoneWrite(stateMachine: StateMachine, name: string, zone: Zone | null): RecordWrite {
  return replacement(stateMachine, ZONES + name, zone);
}

export function readTxtRecords(stateMachine: StateMachine): TxtRecord[] {
  return readAll(stateMachine, TXT_RECORDS) as TxtRecord[];
}

export function txtWrite(
  stateMachine: StateMachine,
  { value }: TxtRecord,
  record: TxtRecord | null,
): RecordWrite {
  return replacement(stateMachine, TXT_RECORDS + value, record);
}

export function secretDeletion(key: string): RecordWrite {
  return { namespace: SECRETS_NAMESPACE, key, expectedVersion: ANY_VERSION, value: null };
}

function read({ store }: StateMachine, key: string): unknown {
  const record = store.get(NAMESPACE, key);
  return record === null ? undefined : JSON.parse(utf8Decode(record.value));
}

function readAll({ store }: StateMachine, prefix: string): unknown[] {
  return store.list(NAMESPACE, prefix).map(({ value }): unknown => JSON.parse(utf8Decode(value)));
}

function replacement({ store }: StateMachine, key: string, value: object | null): RecordWrite {
  return {
    namespace: NAMESPACE,
    key,
    expectedVersion: store.get(NAMESPACE, key)?.version ?? 0,
    value: value && utf8Encode(JSON.stringify(value)),
  };
}
