import { OwnDirectory } from '../../../tasks/supervisor/own-directory.js';
import { lockOwner } from '../../../common/lock.js';
import type { AgentDirectory } from '../../../common/names.js';
import type { Platform } from '../../../common/platform/index.js';

export const LOOK_MS = 5000;
const TIMEOUT_MS = 60_000;

/** Decides when a resolver that no agent is connected to exits by itself. */
export class DetachedProcessLifetime {
  private readonly directory: AgentDirectory;
  private readonly platform: Platform;
  private readonly meta: OwnDirectory;
  private unneededMs = 0;

  constructor(directory: AgentDirectory, platform: Platform) {
    this.directory = directory;
    this.platform = platform;
    this.meta = new OwnDirectory(directory.meta);
  }

  /** Returns whether the resolver should stay or exit. Call it every `LOOK_MS`. */
  review(hasAgent: boolean): 'stay' | 'exit' {
    if (!hasAgent && !this.meta.isThere) return 'exit';
    this.unneededMs = hasAgent || this.awaitsAgent() ? 0 : this.unneededMs + LOOK_MS;
    return this.unneededMs < TIMEOUT_MS ? 'stay' : 'exit';
  }

  /**
   * Returns whether the agent is down while its task supervisor runs. If the agent runs but does not connect, it is of
   * a release without resolver processes, and needs the DNS port itself.
   */
  private awaitsAgent(): boolean {
    const isHeld = (lock: string): boolean => lockOwner(lock, this.platform) !== undefined;
    return isHeld(this.directory.supervisorLock) && !isHeld(this.directory.agentLock);
  }
}
