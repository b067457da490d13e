import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Cluster } from '../cluster/cluster.js';
import { RESTART_LIMIT_MS, type Fault } from './fault.js';

const STEP_SECONDS = 30;
const DRIFT = 'x1.2';
/** HTTP dates have whole seconds, so a smaller lead cannot be shown. */
const MIN_LEAD_MS = 500;

/** Where Debian, Fedora or a build from source put libfaketime; null if it is not installed. */
export function faketimeLibrary(): string | null {
  const multiarch = existsSync('/usr/lib')
    ? readdirSync('/usr/lib').filter((name) => name.includes('-linux-'))
    : [];
  const places = [...multiarch.map((name) => `/usr/lib/${name}`), '/usr/lib64', '/usr/lib', '/usr/local/lib'];
  return (
    places.map((place) => `${place}/faketime/libfaketimeMT.so.1`).find((file) => existsSync(file)) ?? null
  );
}

/**
 * A master restarts under libfaketime and is made the leader. Then its wall clock jumps, forwards or backwards, or all
 * its clocks run a fifth too fast. A second restart gives it the host's clocks again.
 */
export class WrongClock implements Fault {
  readonly victims: readonly string[];
  private readonly cluster: Cluster;
  private readonly victim: string;
  /** Null: it drifts. */
  private readonly stepSeconds: number | null;
  private offsetMs = 0;

  constructor(cluster: Cluster, victim: string, kind: 'clock-step' | 'clock-drift', draw: number) {
    this.cluster = cluster;
    this.victim = victim;
    this.victims = [victim];
    this.stepSeconds = kind === 'clock-drift' ? null : draw % 2 === 0 ? STEP_SECONDS : -STEP_SECONDS;
  }

  async inject(): Promise<void> {
    const { cluster, victim, stepSeconds } = this;
    const file = path.join(cluster.dir, `${victim}.faketime`);
    writeFileSync(file, '+0');
    const clock =
      stepSeconds === null
        ? { FAKETIME: `+0 ${DRIFT}` }
        : { FAKETIME_TIMESTAMP_FILE: file, FAKETIME_CACHE_DURATION: '1', FAKETIME_DONT_FAKE_MONOTONIC: '1' };
    await cluster.restart(victim, { env: { LD_PRELOAD: faketimeLibrary()!, ...clock } });
    await cluster.makeLeader(victim);
    if (stepSeconds !== null) writeFileSync(file, `${stepSeconds > 0 ? '+' : ''}${stepSeconds}`);
    this.offsetMs = await cluster.waitFor(`the clock of ${victim} is wrong`, RESTART_LIMIT_MS, async () => {
      const offsetMs = await this.measure();
      const shows = stepSeconds === null ? offsetMs > MIN_LEAD_MS : offsetMs / stepSeconds > 500;
      return shows ? offsetMs : null;
    });
  }

  async heal(): Promise<string> {
    await this.cluster.restart(this.victim, {});
    return `its clock was off by ${(this.offsetMs / 1000).toFixed(1)} s`;
  }

  /** By the date in a response of the master; NaN without one. */
  private async measure(): Promise<number> {
    const { http, masters } = this.cluster;
    const url = `http://${http[masters.indexOf(this.victim)]}/health`;
    const response = await fetch(url, { signal: AbortSignal.timeout(2000) }).catch(() => null);
    await response?.body?.cancel();
    return Date.parse(response?.headers.get('date') ?? '') - Date.now();
  }
}
