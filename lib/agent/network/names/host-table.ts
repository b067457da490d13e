import type { Router } from '../types.js';
import { hostRuleset, type HostTask } from './host-rules.js';
import { KeptTable } from './kept-table.js';
import type { TableInput } from './table.js';

/** Maintains the host's nftables table with the access rules for tasks in the host's network. */
export class HostTable extends KeptTable {
  private readonly router: Router;
  private readonly input: () => TableInput;
  private readonly tasks: () => readonly HostTask[];
  private isLost = false;

  constructor(router: Router, input: () => TableInput, tasks: HostTable['tasks']) {
    super(`ip ${router.host.table}`, async (script) => void (await router.host.nft(['-f', '-'], script)));
    this.router = router;
    this.input = input;
    this.tasks = tasks;
  }

  /** Updates the table, and rewrites it in full if a firewall's reload has removed it. */
  async review(): Promise<void> {
    const listed = await this.router.host.nft([`list chain ${this.name} output`]).catch(() => '');
    this.isLost ||= !listed.includes('goto access');
    await this.update();
  }

  protected async apply(): Promise<void> {
    if (this.isLost) this.applied = null;
    this.isLost = false;
    const tasks = this.tasks();
    try {
      await this.write(hostRuleset(this.input(), tasks, this.router.settings));
    } catch (error) {
      // nft fails if a cgroup vanishes before it reads the script, so retry. The retries end, since no process starts
      // meanwhile.
      const left = new Set(this.tasks().map(({ inode }) => inode));
      if (tasks.every(({ inode }) => left.has(inode))) throw error;
      await this.apply();
    }
  }
}
