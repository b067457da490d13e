import { createHash, timingSafeEqual } from 'node:crypto';
import { MAX_SECRET_BYTES, TepuiError, orElse, type Clock } from '../../../base/primitives/index.js';
import { sealedKeyId, type KeyRing } from '../../pki/index.js';
import { commit, currentState, updateRecords, type Replica } from '../../../consensus/replica/index.js';
import type { StateMachine, RecordView, RecordWrite } from '../../../consensus/state/index.js';
import { ownCodec, type api } from '../../../protocol/wire/index.js';

export const NAMESPACE = 'secrets';
const SHA256_BYTES = 32;
export const STORED = ownCodec<api.StoredSecret>('tepui.v1.StoredSecret');

/**
 * Stores the cluster's secrets. A value is encrypted before it is proposed, so the log, the state and backups never
 * contain the plaintext.
 */
export class SecretStore {
  private readonly replica: Replica;
  private readonly ring: KeyRing;
  private readonly clock: Clock;

  constructor(replica: Replica, ring: KeyRing, clock: Clock) {
    this.replica = replica;
    this.ring = ring;
    this.clock = clock;
  }

  async list(prefix: string): Promise<api.ListSecretsReply> {
    const { store, revision } = await currentState(this.replica);
    const secrets = store
      .list(NAMESPACE, prefix)
      .map(({ key, version, value }) => infoOf(key, version, STORED.decode(value)));
    return { index: revision, secrets };
  }

  /**
   * Encrypts and stores a secret. `alongside` returns further writes, which are committed atomically with the secret.
   */
  async set(
    name: string,
    value: Uint8Array,
    principal: string,
    alongside: (stateMachine: StateMachine) => RecordWrite[] = () => [],
    account: number = 0,
  ): Promise<api.SecretInfo> {
    if (value.length > MAX_SECRET_BYTES)
      throw new TepuiError(
        'TOO_LARGE',
        `secret ${name} has ${value.length} bytes; the limit is ${MAX_SECRET_BYTES}`,
      );
    const sealed = await this.ring.seal(value, contextOf(name));
    const nowMs = this.clock.wallMs();
    const stored = { sealed, created_ms: nowMs, updated_ms: nowMs, changed_ms: nowMs, updated_by: principal };
    const change = (stateMachine: StateMachine): RecordWrite[] => {
      const former = stateMachine.store.get(NAMESPACE, name);
      if (former !== null) {
        const before = STORED.decode(former.value);
        const plain = orElse(null, () => this.ring.open(before.sealed, contextOf(name)));
        const changedMs = valueChangedMs(stateMachine, name);
        stored.created_ms = before.created_ms;
        stored.changed_ms = plain?.equals(value) === true ? changedMs : Math.max(nowMs, changedMs + 1);
      }
      return [writeOf(name, former, stored), ...alongside(stateMachine)];
    };
    return infoOf(name, await updateRecords(this.replica, change, { account }), stored);
  }

  async compare(name: string, sha256: Uint8Array): Promise<api.CompareSecretReply> {
    const record = (await currentState(this.replica)).store.get(NAMESPACE, name);
    if (record === null) return { updated_ms: 0, equal: false };
    const { updated_ms } = STORED.decode(record.value);
    if (sha256.length !== SHA256_BYTES) return { updated_ms, equal: false };
    const own = createHash('sha256')
      .update(await this.open(record))
      .digest();
    return { updated_ms, equal: timingSafeEqual(own, sha256) };
  }

  /**
   * Deletes a secret, or rejects with UNKNOWN_SECRET. `check` runs against the current state first, and may throw to
   * prevent the deletion.
   */
  delete(name: string, check?: () => void): Promise<number> {
    return updateRecords(this.replica, () => {
      const record = this.recordOf(name);
      check?.();
      return [writeOf(name, record, null)];
    });
  }

  /** Returns a secret's plaintext from this master's local state. Rejects with UNKNOWN_SECRET or KEY_MISSING. */
  async valueOf(name: string): Promise<Buffer> {
    return this.open(this.recordOf(name));
  }

  /** Returns the names and record versions of the secrets with this prefix, from this master's local state. */
  versions(prefix: string): { name: string; version: number }[] {
    return this.replica.stateMachine.store
      .list(NAMESPACE, prefix)
      .map(({ key, version }) => ({ name: key, version }));
  }

  keyIdsInUse(): Set<string> {
    const records = this.replica.stateMachine.store.list(NAMESPACE);
    return new Set(records.map(({ value }) => sealedKeyId(STORED.decode(value).sealed)));
  }

  /**
   * Re-encrypts with the current key every secret that uses another key. Resolves with the number of secrets that it
   * re-encrypted.
   */
  async reseal(): Promise<number> {
    let count = 0;
    for (const record of (await currentState(this.replica)).store.list(NAMESPACE)) {
      const stored = STORED.decode(record.value);
      if (this.ring.isCurrent(stored.sealed)) continue;
      const sealed = await this.ring.seal(await this.open(record), contextOf(record.key));
      const writes = [writeOf(record.key, record, { ...stored, sealed })];
      try {
        await commit(this.replica, { kind: 'records-write', term: 0, writes });
        count++;
      } catch (error) {
        // BAD_VERSION means that the secret was set or deleted in the meantime, so skip it.
        if (!(error instanceof TepuiError && error.code === 'BAD_VERSION')) throw error;
      }
    }
    return count;
  }

  private async open({ key, value }: RecordView): Promise<Buffer> {
    const { sealed } = STORED.decode(value);
    try {
      return this.ring.open(sealed, contextOf(key));
    } catch {
      await this.ring.fetchMissing();
      return this.ring.open(sealed, contextOf(key));
    }
  }

  private recordOf(name: string): RecordView {
    const record = this.replica.stateMachine.store.get(NAMESPACE, name);
    if (record !== null) return record;
    throw new TepuiError('UNKNOWN_SECRET', `there is no secret ${name}`);
  }
}

export function hasSecret({ store }: StateMachine, name: string): boolean {
  return store.get(NAMESPACE, name) !== null;
}

/**
 * Returns the time at which the secret was last set, or null if it does not exist. Unlike the record's version, this
 * value does not change when the secret is re-encrypted.
 */
export function secretVersion({ store }: StateMachine, name: string): number | null {
  const record = store.get(NAMESPACE, name);
  return record && STORED.decode(record.value).updated_ms;
}

/** Returns when the secret last got another value, or 0 if it does not exist. Setting the same value does not count. */
export function valueChangedMs({ store }: StateMachine, name: string): number {
  const record = store.get(NAMESPACE, name);
  const stored = record && STORED.decode(record.value);
  return stored?.changed_ms ?? stored?.updated_ms ?? 0;
}

/**
 * Returns the associated data that is authenticated together with a secret's value, so that a ciphertext cannot be
 * decrypted under another name.
 */
export function contextOf(name: string): string {
  return `secret ${name}`;
}

function writeOf(key: string, former: RecordView | null, stored: api.StoredSecret | null): RecordWrite {
  return {
    namespace: NAMESPACE,
    key,
    expectedVersion: former?.version ?? 0,
    value: stored && STORED.encode(stored),
  };
}

function infoOf(name: string, index: number, stored: api.StoredSecret): api.SecretInfo {
  const { sealed, created_ms, updated_ms, updated_by } = stored;
  return { name, index, created_ms, updated_ms, updated_by, key_id: sealedKeyId(sealed) };
}
