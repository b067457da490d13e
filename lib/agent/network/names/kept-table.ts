import { scriptFor, type Ruleset } from './ruleset.js';

/** Keeps an nftables table equal to a ruleset. One transaction runs at a time. */
export abstract class KeptTable {
  /** With its family. */
  protected readonly name: string;
  private readonly nft: (script: string) => Promise<void>;
  /** Null if the kernel's table is not known. */
  protected applied: Ruleset | null = null;
  private running: Promise<unknown> = Promise.resolve();
  private next: Promise<void> | null = null;
  private isClosed = false;

  constructor(name: string, nft: KeptTable['nft']) {
    this.name = name;
    this.nft = nft;
  }

  /** Resolves once the kernel has the input as of this call, or a later one. Calls that wait share a transaction. */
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

  /** No further transaction begins. Resolves when the last one is over. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.running;
  }

  protected abstract apply(): Promise<void>;

  protected async write(ruleset: Ruleset): Promise<void> {
    const { applied, name } = this;
    const script = scriptFor(applied, ruleset, name);
    this.applied = null;
    // Someone else may have changed the table.
    if (script !== '')
      await this.nft(`${script}\n`).catch((error: unknown) => {
        if (applied === null) throw error;
        return this.nft(`${scriptFor(null, ruleset, name)}\n`);
      });
    this.applied = ruleset;
  }
}
