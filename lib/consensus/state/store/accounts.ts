/**
 * The bit of a record's version byte that says that the record ends with its account, as a u32. A record of
 * account 0 has neither.
 */
export const HAS_ACCOUNT = 0x80;

export function hasAccount(record: { readonly value: Uint8Array }): boolean {
  return ((record.value[0] ?? 0) & HAS_ACCOUNT) !== 0;
}

export interface AccountUsage {
  bytes: number;
  records: number;
}

/**
 * Sums up one table's records by account. An account stands for a team, and a record belongs to the account whose command
 * created it or last enlarged it. Account 0 stands for admins and the masters themselves: it is not counted, and its
 * commands take no record over. The sums are derived from the records.
 */
export class AccountSums {
  private readonly sums: Map<number, AccountUsage> = new Map();
  /** Holds the account of the running command. All tables share the object. */
  readonly payer: { account: number };

  constructor(payer: AccountSums['payer'] = { account: 0 }) {
    this.payer = payer;
  }

  of(account: number): Readonly<AccountUsage> {
    return this.sums.get(account) ?? UNUSED;
  }

  add(account: number, bytes: number, records: number): void {
    if (account === 0) return;
    let sum = this.sums.get(account);
    if (sum === undefined) this.sums.set(account, (sum = { bytes: 0, records: 0 }));
    sum.bytes += bytes;
    sum.records += records;
    if (sum.records === 0) this.sums.delete(account);
  }
}

const UNUSED: AccountUsage = { bytes: 0, records: 0 };
