export interface RecordWrite {
  readonly namespace: string;
  readonly key: string;
  /**
   * The version that the record must have. 0 means that the record must not exist, and `ANY_VERSION` skips the check.
   */
  readonly expectedVersion: number;
  /** The new value, or null to delete the record. */
  readonly value: Uint8Array | null;
}

/** Compares and sets several records atomically. Refused with BAD_VERSION if any record has an unexpected version. */
export interface RecordsWrite {
  readonly kind: 'records-write';
  /**
   * The term in which the write must be committed, or 0 for any term. In another term, the command is refused with
   * NOT_LEADER.
   */
  readonly term: number;
  /**
   * Version 2 marks the write as essential, so it is accepted even when the masters are low on disk or memory. A write
   * with a `term` is essential too, because the leader only carries out work that was accepted earlier.
   */
  readonly commandVersion?: 2;
  readonly writes: readonly RecordWrite[];
}

export interface RecordView {
  readonly namespace: string;
  readonly key: string;
  /** The revision of the record's last write. */
  readonly version: number;
  /** The value, by convention a protobuf message. The record store does not decode it. */
  readonly value: Uint8Array;
}

/**
 * Reads the record store: a key-value store for data that apply need not interpret, such as quotas, schedules and
 * specs. ZooKeeper clients cannot see it.
 */
export interface RecordsView {
  get(namespace: string, key: string): RecordView | null;
  /**
   * Returns the namespace's records whose keys start with `prefix`, sorted by key. An unchanged record is always the
   * same object.
   */
  list(namespace: string, prefix?: string): RecordView[];
  /**
   * Returns the namespace's keys at no cost, in an order that differs between masters. The set follows later changes until
   * it becomes empty.
   */
  keysOf(namespace: string): ReadonlySet<string>;
  /** Returns about how much of the memory budget the namespace's records use. */
  bytesOf(namespace: string): number;
  /** Returns the account that pays for the record, or 0. */
  accountOf(namespace: string, key: string): number;
}
