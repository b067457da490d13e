import { spawn, type ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Logger } from '../../../base/primitives/index.js';
import { RENEW_MS } from '../../../workloads/leases/index.js';
import { killProcess } from '../../tasks/supervisor/signals.js';
import { LIFELINE_VARIABLE } from '../../common/lifeline.js';
import { lockOwner } from '../../common/lock.js';
import type { AgentDirectory } from '../../common/names.js';
import type { Platform } from '../../common/platform/index.js';
import { hostClockMs, type LeaseFiles } from '../../tasks/supervisor/lease-files.js';

const MAIN = fileURLToPath(new URL('./guard-main.js', import.meta.url));
/** A small young generation keeps the guard's memory small. */
const NODE_FLAGS = ['--max-semi-space-size=1'];
/** A lease guard that is silent for this long is replaced. That leaves its successor time to renew the leases. */
const HUNG_MS = 3 * RENEW_MS;
const START_MS = 60_000;

export interface GuardHost {
  readonly directory: AgentDirectory;
  readonly platform: Platform;
  readonly release: string;
  readonly lifelineFd?: number | undefined;
  readonly logger: Logger;
}

/** Keeps a lease guard process running, whichever agent process started it. A guard without leases exits by itself. */
export class GuardProcess {
  private readonly files: LeaseFiles;
  private readonly host: GuardHost;
  private child: ChildProcess | undefined;
  stop(): void {
    const pid = this.findPid();
    if (pid !== undefined) killProcess(pid, 'SIGKILL');
  }

  private findPid(): number | undefined {
    return lockOwner(this.files.guardLock, this.host.platform)?.pid ?? this.child?.pid;
  }

  private startedMs: number = -Infinity;

  constructor(files: LeaseFiles, host: GuardHost) {
    this.files = files;
    this.host = host;
  }

  ensure(): void {
    const { release, logger } = this.host;
    const state = this.files.readGuard();
    const nowMs = hostClockMs();
    const isStarting = this.child !== undefined && (state?.aliveMs ?? 0) < this.startedMs;
    if (nowMs - this.startedMs < (isStarting ? START_MS : RENEW_MS)) return;
    const pid = this.findPid();
    if (pid === undefined) return this.start();
    if (state?.release === release && nowMs - state.aliveMs < HUNG_MS) return;
    logger.info({ guardPid: pid }, 'replacing a lease guard that hangs or is of another release');
    killProcess(pid, 'SIGKILL');
  }

  private start(): void {
    const { directory, release, lifelineFd } = this.host;
    this.startedMs = hostClockMs();
    const output = fs.openSync(path.join(directory.meta, 'lease-guard.out'), 'a', 0o600);
    const gone = (): void => void (this.child = undefined);
    try {
      this.child = spawn(process.execPath, [...NODE_FLAGS, MAIN, directory.root, release], {
        cwd: '/',
        detached: true,
        env: lifelineFd === undefined ? {} : { [LIFELINE_VARIABLE]: '3' },
        stdio: ['ignore', output, output, lifelineFd ?? 'ignore'],
      });
      this.child.on('error', gone).on('exit', gone).unref();
    } finally {
      fs.closeSync(output);
    }
  }
}
