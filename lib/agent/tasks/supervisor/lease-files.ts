import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { orElse } from '../../../base/primitives/index.js';
import { mayWrite, type LeaseTerms } from '../../../workloads/leases/index.js';
import { swapFileSync } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { TaskMark } from '../../common/platform/index.js';

const RUN_DIR = '/run/tepui/leases';

/** A container that uses the leased volumes, with the marks and the cgroup by which its processes are found. */
export interface LeaseUser extends TaskMark {
  readonly cgroup?: string | undefined;
}

/** A lease on a set of copied volumes. Times are from `hostClockMs`. */
export interface HeldLease {
  readonly id: string;
  readonly epoch: number;
  readonly terms: LeaseTerms;
  readonly peers: readonly api.CopyPeer[];
  readonly leaderUntilMs: number;
  /** Maps each agent id to the time up to which that agent's copy has every write. */
  readonly copiedMs: Readonly<Record<string, number>>;
  readonly users: readonly LeaseUser[];
}

export interface GuardState {
  readonly release: string;
  readonly aliveMs: number;
  /** When each copy's grant of the lease expires, by set id and then by agent id. */
  readonly copiesUntilMs: Readonly<Record<string, Readonly<Record<string, number>>>>;
}

/** Returns a monotonic time that all processes share. Unlike `process.hrtime`, it advances while the host is suspended. */
export function hostClockMs(): number {
  return Math.round(os.uptime() * 1000);
}

export function isInForce({ id, terms, leaderUntilMs }: HeldLease, guard: GuardState | undefined): boolean {
  return mayWrite(terms, { leaderUntilMs, copiesUntilMs: guard?.copiesUntilMs[id] ?? {} }, hostClockMs());
}

/**
 * The lease files that the agent, its lease guard and its task supervisor share. They are in memory, so a full disk stops
 * no writer. A supervisor outlives upgrades, so fields may be added but never change their meaning.
 */
export class LeaseFiles {
  readonly guardLock: string;
  private readonly directory: string;

  constructor(dataDir: string, bootId: string) {
    const name = createHash('sha256').update(`${bootId} ${dataDir}`).digest('hex').slice(0, 16);
    this.directory = path.join(RUN_DIR, name);
    this.guardLock = path.join(this.directory, 'guard.lock');
  }

  readHeld(): HeldLease[] {
    return (this.read('held.json') as HeldLease[] | undefined) ?? [];
  }

  /** Writes the held leases, or removes the files if there are none. Only the agent calls this. */
  writeHeld(leases: readonly HeldLease[]): void {
    if (leases.length === 0) return this.remove();
    fs.mkdirSync(RUN_DIR, { recursive: true });
    fs.mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    this.write('held.json', leases);
  }

  readGuard(): GuardState | undefined {
    return this.read('guard.json') as GuardState | undefined;
  }

  /** Writes the guard's state. Only the guard calls this. */
  writeGuard(state: GuardState): void {
    this.write('guard.json', state);
  }

  remove(): void {
    fs.rmSync(this.directory, { recursive: true, force: true });
  }

  private read(name: string): unknown {
    const file = path.join(this.directory, name);
    return orElse(undefined, () =>
      fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : undefined,
    );
  }

  private write(name: string, value: object): void {
    swapFileSync(path.join(this.directory, name), JSON.stringify(value));
  }
}
