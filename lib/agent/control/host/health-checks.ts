import { spawn } from 'node:child_process';
import { demoteIfLong } from '../../../base/tools/index.js';
import type { Logger, Timers } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';

export interface HostCheckSettings {
  readonly command: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** The failures in a row that make a passing check fail. `successes` in a row make a failing check pass. */
  readonly failures: number;
  readonly successes: number;
}

/** Runs a health check once. Resolves with the reason for its failure, or with null if it passed. */
export type RunCheck = (check: HostCheckSettings) => Promise<string | null>;

export interface HealthChecksOptions {
  readonly checks: Readonly<Record<string, HostCheckSettings>>;
  readonly run: RunCheck;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly changed: () => void;
}

const MESSAGE_LENGTH = 200;

/** Runs the host's health checks. A check's first result counts at once, so that an unhealthy host does not start as healthy. */
export class HealthChecks {
  private readonly options: HealthChecksOptions;
  /** Maps each check's name to its failure message, or to null while it passes. A check without a result has no entry. */
  readonly verdicts = new Map<string, string | null>();

  constructor(options: HealthChecksOptions) {
    this.options = options;
  }

  start(): void {
    for (const name of Object.keys(this.options.checks)) void this.check(name, 0);
  }

  report(): Pick<api.HostReport, 'checked' | 'failing'> {
    const failing = [...this.verdicts].flatMap(([name, message]) =>
      message === null ? [] : [{ name, message }],
    );
    const checked = failing.length > 0 || this.verdicts.size === Object.keys(this.options.checks).length;
    return { checked, failing: failing.sort((a, b) => (a.name < b.name ? -1 : 1)) };
  }

  /** Runs a check and schedules its next run. `against` counts the results in a row that contradicted the current verdict. */
  private async check(name: string, against: number): Promise<void> {
    const { checks, run, timers, logger, changed } = this.options;
    const check = checks[name]!;
    const failure = await run(check);
    const verdict = this.verdicts.get(name);
    let streak = (failure === null) === (verdict === null) ? 0 : against + 1;
    if (verdict === undefined || streak >= (failure === null ? check.successes : check.failures)) {
      streak = 0;
      this.verdicts.set(name, failure);
      if (failure === null) logger.info({ check: name }, 'a health check of this host passes');
      else logger.warn({ check: name, why: failure }, 'a health check of this host fails');
      changed();
    }
    timers.after(check.intervalMs, () => void this.check(name, streak));
  }
}

const running = new Set<() => void>();

function killRunning(): void {
  for (const kill of running) kill();
}

/** Runs the command in a shell. Any exit code but 0 is a failure, and so is a time-out, which kills its process group. */
export function runCommand({ command, timeoutMs }: HostCheckSettings): Promise<string | null> {
  return new Promise<string | null>((resolve) => {
    const env = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !name.startsWith('TEPUI_')),
    );
    const child = spawn('/bin/sh', ['-c', command], {
      detached: true,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    demoteIfLong(child);
    let output = '';
    const take = (text: string): void => void (output = (output + text).trimStart().slice(0, MESSAGE_LENGTH));
    const killGroup = (): void => {
      try {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
      } catch {
        // The process group has already exited.
      }
    };
    const finish = (how: string | null): void => {
      clearTimeout(timer);
      running.delete(killGroup);
      for (const stream of child.stdio) stream?.destroy();
      const line = output.split('\n')[0]!.trim();
      resolve(how === null || line === '' ? how : `${how}: ${line}`);
    };
    const timer = setTimeout(() => {
      killGroup();
      finish(`no result within ${timeoutMs / 1000} s`);
    }, timeoutMs);
    if (!process.listeners('exit').includes(killRunning)) process.on('exit', killRunning);
    running.add(killGroup);
    child.once('error', (error) => finish(`could not be started (${error.message})`));
    // Kill the command's background processes, which would keep the pipes open.
    child.once('exit', killGroup);
    child.once('close', (code, signal) => finish(code === 0 ? null : (signal ?? `exit ${code}`)));
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', take);
  }).catch((error: unknown) => `could not be started (${String(error)})`);
}
