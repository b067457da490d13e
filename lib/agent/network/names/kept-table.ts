import { nftUpdateScript, type Ruleset } from './ruleset.js';

/** Keeps an nftables table equal to a ruleset. One transaction runs at a time. */
export abstract class KeptTable {
  /** The table's family and name, such as `ip names`. */
  protected readonly name: string;
  private readonly nft: (script: string) => Promise<void>;
  /** The ruleset that was last written, or null if the kernel's table is not known. */
  protected applied: Ruleset | null = null;
  private running: Promise<unknown> = Promise.resolve();
  private next: Promise<void> | null = null;
  private isClosed = false;

  constructor(name: string, nft: KeptTable['nft']) {
    this.name = name;
    this.nft = nft;
  }

  /**
   * Writes the current ruleset, and resolves once the kernel has it or a later one. Calls that wait share a
   * transaction.
   */
  update(): Promise<void> {
    if (this.next === null) {
      this.next = this.running.then(() => {
        this.next = null;
        if (this.isClosed) throw new Error('the cluster network is down');
        return this.apply();
      });
      this.running = this.next.catch(() => {});
    }
    return this.next;
  }

  /** Refuses further transactions, and resolves when the running one has ended. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.running;
  }

  protected abstract apply(): Promise<void>;

  protected async write(ruleset: Ruleset): Promise<void> {
    const { applied, name } = this;
    const script = nftUpdateScript(applied, ruleset, name);
    this.applied = null;
    // If the incremental script fails, another program may have changed the table, so replace the whole table.
    if (script !== '')
      await this.nft(`${script}\n`).catch((error: unknown) => {
        if (applied === null) throw error;
        return this.nft(`${nftUpdateScript(null, ruleset, name)}\n`);
      });
    this.applied = ruleset;
  }
}
