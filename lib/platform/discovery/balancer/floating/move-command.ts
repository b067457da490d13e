import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { signalIfAlive } from '../haproxy.js';

export interface MoveSettings {
  readonly command: string;
  readonly timeoutMs: number;
  readonly env: NodeJS.ProcessEnv;
}

const TRIES = 3;
const RETRY_MS = 2000;
/**
 * The wait before a successful command is repeated for the first time. The provider may carry out the previously elected
 * host's last request late, and so undo the move.
 */
const CONFIRM_MS = 30_000;
const REPEAT_MS = 300_000;
const OUTPUT_LIMIT = 65_536;
const SHOWN_CHARACTERS = 300;

/** Runs the operator's command, which asks a provider to route the address here, for as long as this host is elected. */
export class MoveCommand {
  /** Why the last run failed, or null. */
  failure: string | null = null;
  hasSucceeded = false;
  /** The command has failed `TRIES` times in a row, so another host should try. */
  hasGivenUp = false;
  private readonly settings: MoveSettings;
  private readonly addresses: readonly string[];
  private readonly stopping: AbortController = new AbortController();

  constructor(settings: MoveSettings, addresses: readonly string[]) {
    this.addresses = addresses;
    this.settings = settings;
  }

  async repeat(): Promise<void> {
    const { signal } = this.stopping;
    let failures = 0;
    while (!signal.aborted && !this.hasGivenUp) {
      this.failure = await this.runForEach().catch((error: Error) => `did not start: ${error.message}`);
      failures = this.failure === null ? 0 : failures + 1;
      const pauseMs = failures > 0 ? failures * RETRY_MS : this.hasSucceeded ? REPEAT_MS : CONFIRM_MS;
      this.hasSucceeded ||= failures === 0;
      this.hasGivenUp = failures >= TRIES;
      await delay(pauseMs, undefined, { signal }).catch(() => {});
    }
  }

  /** Stops the repeats, and kills the command if it is running. */
  stop(): void {
    this.stopping.abort();
  }

  /**
   * Runs the command for one address after the other, since a provider may lock the server during a move. Returns the
   * first failure.
   */
  private async runForEach(): Promise<string | null> {
    for (const address of this.addresses) {
      const failure = this.stopping.signal.aborted ? 'was stopped' : await this.runOnce(address);
      if (failure !== null) return failure;
    }
    return null;
  }

  private async runOnce(address: string): Promise<string | null> {
    const { command, timeoutMs, env } = this.settings;
    const child = spawn('/bin/sh', ['-c', command], {
      env: { ...env, FLOATING_ADDRESS: address },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    await once(child, 'spawn');
    const streams = [child.stdout, child.stderr];
    let output = '';
    for (const stream of streams)
      stream
        .setEncoding('utf8')
        .on('data', (text: string) => (output = (output + text).slice(-OUTPUT_LIMIT)));
    let isKilled = false;
    const kill = (): void => {
      isKilled = true;
      signalIfAlive(-child.pid!, 'SIGKILL');
      for (const stream of streams) stream.destroy();
    };
    const timer = setTimeout(kill, timeoutMs);
    this.stopping.signal.addEventListener('abort', kill);
    await once(child, 'close');
    clearTimeout(timer);
    this.stopping.signal.removeEventListener('abort', kill);
    if (child.exitCode === 0) return null;
    const token = env['PROVIDER_TOKEN']?.trim();
    const shown = (token ? output.replaceAll(token, '[token]') : output).replaceAll(/\s+/g, ' ').trim();
    const how = isKilled
      ? `did not finish in ${timeoutMs / 1000} s`
      : `exited with ${child.exitCode ?? child.signalCode}`;
    return shown === '' ? how : `${how}: ${shown.slice(-SHOWN_CHARACTERS)}`;
  }
}
