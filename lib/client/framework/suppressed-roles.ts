interface Change {
  readonly suppressed: boolean;
  /** The roles that the change applies to. An empty list means all of the framework's roles. */
  readonly roles: readonly string[];
  /** True once the change's call has ended and has, or may have, taken effect. */
  confirmed: boolean;
}

/**
 * Tracks the roles for which the program has suppressed offers. Each SUBSCRIBE replaces the masters' list of suppressed
 * roles, so the client must send the whole list again.
 */
export class SuppressedRoles {
  private own: readonly string[];
  /** The suppressed roles that result from all changes before the first change whose call is still pending. */
  private settled: readonly string[] = [];
  private readonly changes: Change[] = [];

  constructor(own: readonly string[]) {
    this.own = own;
  }

  /** Replaces the framework's roles. Added roles are not suppressed. */
  setRoles(own: readonly string[]): void {
    this.own = own;
    this.settled = this.settled.filter((role) => own.includes(role));
  }

  /** The suppressed roles, assuming that all pending changes succeed. */
  get list(): readonly string[] {
    return this.changes.reduce((list, change) => this.applyChange(list, change), this.settled);
  }

  /**
   * Suppresses or revives these roles, or all roles if the list is empty. Returns a function to call once when the call
   * has ended: with true to keep the change, or with false to undo it.
   */
  change(suppressed: boolean, roles: readonly string[]): (confirmed: boolean) => void {
    const { changes } = this;
    const change = { suppressed, roles, confirmed: false };
    changes.push(change);
    return (confirmed) => {
      if (confirmed) change.confirmed = true;
      else changes.splice(changes.indexOf(change), 1);
      while (changes[0]?.confirmed === true) this.settled = this.applyChange(this.settled, changes.shift()!);
    };
  }

  private applyChange(list: readonly string[], { suppressed, roles }: Change): string[] {
    return this.own.filter((role) =>
      roles.length === 0 || roles.includes(role) ? suppressed : list.includes(role),
    );
  }
}
