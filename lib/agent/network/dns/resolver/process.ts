import type { ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { lockOwner } from '../../../common/lock.js';
import type { AgentDirectory } from '../../../common/names.js';
import type { Platform } from '../../../common/platform/index.js';
import { spawnResolver } from './launch.js';
import { resolverFile, type ResolverLaunch, type ResolverListener } from './protocol.js';

export interface ResolverHost {
  readonly directory: AgentDirectory;
  readonly platform: Platform;
  readonly lifelineFd?: number | undefined;
}

const POLL_MS = 10;
const EXIT_LIMIT_MS = 1000;

/** The process of one listener's resolver, whether this agent process or an earlier one started it. */
export class ResolverProcess {
  readonly socketFile: string;
  readonly outputFile: string;
  private readonly lockFile: string;
  private readonly host: ResolverHost;
  /** The resolver that this agent process started. It may not have taken the lock yet. */
  private child: ChildProcess | undefined;

  constructor(kind: ResolverListener['kind'], host: ResolverHost) {
    this.host = host;
    this.socketFile = resolverFile(host.directory.meta, kind, 'sock');
    this.outputFile = resolverFile(host.directory.meta, kind, 'out');
    this.lockFile = resolverFile(host.directory.meta, kind, 'lock');
  }

  get isRunning(): boolean {
    return this.pids().length > 0;
  }

  start(launch: ResolverLaunch): void {
    const { directory, lifelineFd } = this.host;
    const outputFd = fs.openSync(this.outputFile, 'a', 0o600);
    try {
      this.child = spawnResolver(launch, { dataDir: directory.root, outputFd, lifelineFd });
      this.child.on('error', () => {}).unref();
    } finally {
      fs.closeSync(outputFd);
    }
  }

  /**
   * Kills the resolver and waits for its exit. It uses SIGKILL, since a resolver has nothing to save and may be frozen.
   */
  async kill(): Promise<void> {
    for (let waitedMs = 0; this.isRunning && waitedMs < EXIT_LIMIT_MS; waitedMs += POLL_MS) {
      try {
        for (const pid of this.pids()) process.kill(pid, 'SIGKILL');
      } catch {
        // The process has just exited.
      }
      await pause(POLL_MS);
    }
  }

  private pids(): number[] {
    const { child } = this;
    const own = child?.exitCode === null && child.signalCode === null ? child.pid : undefined;
    return [own, lockOwner(this.lockFile, this.host.platform)?.pid].filter((pid) => pid !== undefined);
  }
}
