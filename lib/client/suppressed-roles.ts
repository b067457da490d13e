interface Change {
  readonly suppressed: boolean;
  /** None: all. */
  readonly roles: readonly string[];
  /** Its call has ended, and was done or may have been. */
  counts: boolean;
}

/**
 * Roles in which the program wants no offers. A subscription replaces what the group knows of them, so each new one
 * says it again.
 */
export class SuppressedRoles {
  private own: readonly string[];
  /** By the changes before the first one that is open. */
  private settled: readonly string[] = [];
  private readonly changes: Change[] = [];

  constructor(own: readonly string[]) {
    this.own = own;
  }

  /** The framework has these roles from now on. New ones are not suppressed. */
  setRoles(own: readonly string[]): void {
    this.own = own;
    this.settled = this.settled.filter((role) => own.includes(role));
  }

  /** With all changes that were not taken back. */
  get list(): readonly string[] {
    return this.changes.reduce((list, change) => this.after(list, change), this.settled);
  }

  /** Changes these roles, all of them when none is named. Returns what is to be told, once, whether that counts. */
  change(suppressed: boolean, roles: readonly string[]): (counts: boolean) => void {
    const { changes } = this;
    const change = { suppressed, roles, counts: false };
    changes.push(change);
    return (counts) => {
      if (counts) change.counts = true;
      else changes.splice(changes.indexOf(change), 1);
      while (changes[0]?.counts === true) this.settled = this.after(this.settled, changes.shift()!);
    };
  }

  private after(list: readonly string[], { suppressed, roles }: Change): string[] {
    return this.own.filter((role) =>
      roles.length === 0 || roles.includes(role) ? suppressed : list.includes(role),
    );
  }
}
