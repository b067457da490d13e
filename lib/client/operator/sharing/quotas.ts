import type { Quantities, quota } from '../../../protocol/wire/index.js';
import { read, type SendCall } from './calls.js';

/** A role's quota. The amounts are by resource name, with `mem` and `disk` in megabytes. */
export interface Quota {
  /** The amounts that the allocator keeps available for the role. */
  readonly guarantees: Quantities;
  /** The upper limits. The role gets no offers beyond these amounts. */
  readonly limits: Quantities;
}

export interface QuotaOptions {
  /** Set to true to accept guarantees above the cluster's capacity, and limits below what the role already consumes. */
  readonly force?: boolean;
}

/** Reads and changes the quotas of roles, as `operator.quotas`. */
export class Quotas {
  private readonly send: SendCall;

  constructor(send: SendCall) {
    this.send = send;
  }

  /** Lists the quota of every role that has one. */
  async list(): Promise<(Quota & { readonly role: string })[]> {
    const { configs = [] } = (await read(this.send, 'GET_QUOTA')).get_quota.status;
    return configs.map(({ role, guarantees, limits }) => ({
      role,
      guarantees: fromScalars(guarantees),
      limits: fromScalars(limits),
    }));
  }

  /** Replaces the role's whole quota, so omitted guarantees and limits are removed. */
  async set(
    role: string,
    { guarantees, limits }: Partial<Quota>,
    { force = false }: QuotaOptions = {},
  ): Promise<void> {
    const config = { role, guarantees: toScalars(guarantees), limits: toScalars(limits) };
    await this.send({ type: 'UPDATE_QUOTA', update_quota: { quota_configs: [config], force } });
  }

  /** Removes the role's guarantees and limits. */
  async remove(role: string): Promise<void> {
    await this.send({ type: 'REMOVE_QUOTA', remove_quota: { role } });
  }
}

type Scalars = NonNullable<quota.QuotaConfig['limits']>;

function toScalars(quantities: Quantities = {}): Scalars {
  return Object.fromEntries(Object.entries(quantities).map(([name, value]) => [name, { value }]));
}

function fromScalars(scalars: Scalars = {}): Quantities {
  return Object.fromEntries(Object.entries(scalars).map(([name, { value }]) => [name, value]));
}
