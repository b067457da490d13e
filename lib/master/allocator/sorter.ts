/** A role among its sibling roles, or a framework among those of its role. */
export interface SortCandidate {
  readonly kind: 'role' | 'framework';
  /** The role's full name, or the framework's id. A role's own frameworks compete with its child roles as `role/.`. */
  readonly name: string;
  readonly role: string;
  /** 1 for frameworks. */
  readonly weight: number;
  /** Thousandths by resource name, of tasks, executors and outstanding offers, with those of the roles below. */
  readonly held: ReadonlyMap<string, number>;
}

/** Decides who is served first. Quota, reservations and filters apply whatever it says. */
export interface Sorter {
  /**
   * The lowest rank is served first, and equal ranks in order of names. It is called when the candidate or the cluster's
   * `total` changes, three times or more for each offer, so it must be quick. It must not keep its arguments.
   */
  rank(candidate: SortCandidate, total: ReadonlyMap<string, number>): number;
}

/** Weighted dominant resource fairness (Ghodsi et al., NSDI 2011, sections 4 and 4.3). */
export const DRF_SORTER: Sorter = {
  rank({ held, weight }, total) {
    let share = 0;
    for (const [name, milli] of held) {
      const all = total.get(name) ?? 0;
      if (all > 0) share = Math.max(share, milli / all);
    }
    return share / weight;
  },
};

/** Falls back to DRF wherever `sorter` throws or returns no number. Only the first failure is reported. */
export function guarded(sorter: Sorter, failed: (why: string) => void): Sorter {
  let reported = false;
  return {
    rank({ kind, name, role, weight, held }, total) {
      // Copies: what a module does to them must not change the accounts.
      const candidate = { kind, name, role, weight, held: new Map(held) };
      let why = 'it returned no finite number';
      try {
        const rank = sorter.rank(candidate, new Map(total));
        if (Number.isFinite(rank)) return rank;
      } catch (error) {
        why = error instanceof Error ? error.message : 'it threw';
      }
      if (!reported) failed(why);
      reported = true;
      return DRF_SORTER.rank({ kind, name, role, weight, held }, total);
    },
  };
}
