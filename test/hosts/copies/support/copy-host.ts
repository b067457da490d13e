import { execFileSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { CopyCalls } from '../../../../lib/agent/data/copies/calls.js';
import { CopySets } from '../../../../lib/agent/data/copies/copy-sets.js';
import { CopiedVolumes } from '../../../../lib/agent/data/copies/volumes.js';
import { VOLUME_SETTINGS } from '../../../../lib/agent/data/volumes/settings.js';
import { VolumeStore } from '../../../../lib/agent/data/volumes/store.js';
import { VolumeDirectoryUsers } from '../../../../lib/agent/data/volumes/users.js';
import type { AgentId, Logger } from '../../../../lib/base/primitives/index.js';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import {
  COPY_PLAN,
  type AgentAnswer,
  type VolumeDirectory,
  type api,
} from '../../../../lib/protocol/wire/index.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { tempDirectory } from '../../../support/temp-directory.js';

export const WAIT_MS = 90_000;
export const DATA: VolumeDirectory = { id: 'data', instance: 1, root: '' };
/** An interval so long that only FLUSH sends snapshots after the first round. */
const NEVER_MS = 3_600_000;

export function sh(directory: string, script: string): string {
  return execFileSync('sh', ['-ec', script], { cwd: directory, encoding: 'latin1', stdio: 'pipe' });
}

export function makePlan(
  epoch: number,
  [primary, ...copies]: readonly { readonly peer: api.CopyPeer }[],
  volumes: readonly VolumeDirectory[] = [DATA],
): api.CopySetPlan {
  return {
    id: 'set',
    epoch,
    primary: primary!.peer,
    copies: copies.map(({ peer }) => peer),
    members: volumes.map((volume) => ({
      name: `db:0/${volume.id}`,
      volume,
      size_mb: 32,
      unlimited: false,
      used: false,
    })),
    interval_ms: NEVER_MS,
  };
}

/** The volumes and copy sets of one agent, in this process and on a disk of 1 GB. The test plays the masters. */
export class CopyHost {
  readonly directory: string;
  readonly mount: string;
  id: string;
  peer!: api.CopyPeer;
  store!: VolumeStore;
  users!: VolumeDirectoryUsers;
  sets!: CopySets;
  private calls!: CopyCalls;
  private plan: api.CopyPlan = { digest: '', sets: [] };
  private boots: number = 0;
  private readonly events: EventEmitter = new EventEmitter();
  private readonly temporary: ReturnType<typeof tempDirectory> = tempDirectory();

  constructor(id: string, type: 'ext4' | 'btrfs' = 'ext4') {
    this.id = id;
    this.directory = path.join(this.temporary.path, 'disk');
    this.mount = path.join(this.directory, 'copies/set/fs');
    sh(
      this.temporary.path,
      `mkdir disk; truncate -s 1G image; /sbin/mkfs.${type} -q image; mount -o loop image disk`,
    );
  }

  async start(hasMasters: boolean = true): Promise<this> {
    const ignore = (): void => {};
    const logger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => logger };
    const ports = { clock: SYSTEM.clock, timers: SYSTEM.timers, logger };
    const agentId = (): AgentId => this.id as AgentId;
    this.store = new VolumeStore(this.directory, agentId, VOLUME_SETTINGS, ports);
    this.store.recover([]);
    this.users = new VolumeDirectoryUsers(
      () => [],
      ({ volume }) => this.store.pathOf(volume),
    );
    this.sets = new CopySets({
      ...ports,
      agentId,
      dataDir: this.directory,
      listen: '127.0.0.1:0',
      bootId: `boot ${this.boots}`,
      store: this.store,
      users: this.users,
      mayBeUsed: () => false,
      kill: ignore,
      onReport: ignore,
      settings: { eviction: { enabled: true, minFreeDiskMb: 0 } },
      enforcesSize: true,
      questions: {
        ask: async (question, signal) => {
          this.events.emit('asked');
          if ('digest' in question && question.digest === this.plan.digest)
            await once(this.events, 'plan', { signal });
          const answer: Partial<AgentAnswer> = { copies: COPY_PLAN.encode(this.plan) };
          return answer as AgentAnswer;
        },
      },
    });
    this.store.use(new CopiedVolumes(this.sets, () => []));
    this.calls = new CopyCalls(this.sets, SYSTEM.clock);
    await this.sets.mount();
    this.sets.start();
    if (hasMasters) this.sets.connected();
    const { port, key } = await this.sets.host();
    this.peer = { agent_id: this.id, address: '127.0.0.1', port, key };
    return this;
  }

  async stop(): Promise<void> {
    this.store.trash.close();
    await this.sets.close();
  }

  async reboot(hasMasters: boolean = true): Promise<void> {
    await this.stop();
    sh('/', `umount --lazy ${this.mount}`);
    this.boots++;
    await this.start(hasMasters);
  }

  async remove(): Promise<void> {
    await this.stop();
    sh('/', `umount --lazy ${this.directory}`);
    this.temporary.remove();
  }

  /** Sends the agent a plan of copy sets, and resolves when the agent has taken it. */
  async give(...sets: api.CopySetPlan[]): Promise<void> {
    this.plan = { digest: `${this.plan.digest}+`, sets };
    this.events.emit('plan');
    await once(this.events, 'asked');
    await this.sets.host();
  }

  ask(
    verb: api.CopyCallVerb,
    set: api.CopySetPlan,
    more: Partial<api.CopyCall> = {},
  ): Promise<api.CopyAnswer> {
    return this.calls.serve({ verb, set, to_agent_id: '', ...more }, AbortSignal.timeout(1000));
  }

  async finish(...call: Parameters<CopyHost['ask']>): Promise<void> {
    while (!(await this.ask(...call)).done);
  }

  status(): api.CopySetStatus {
    return this.sets.get('set')!.status();
  }

  /** Runs a script in a volume. */
  run(script: string, volume: VolumeDirectory = DATA): string {
    return sh(this.store.open(volume), script);
  }

  snapshots(): string[] {
    return fs.readdirSync(path.join(this.mount, 'snapshots'));
  }

  /** Returns the cause of the trash's only entry, and the content of its `file`. Undefined unless there is exactly one. */
  readTrash(): [string | undefined, string] | undefined {
    const [entry, ...others] = this.store.trash.list();
    if (entry === undefined || others.length > 0) return undefined;
    const { files, release } = this.store.trash.borrow(entry.id);
    release();
    return [entry.cause, sh(files, 'cat file')];
  }

  /** Fills the disk completely, including the space that is reserved for root. */
  fillDisk(): void {
    sh(
      this.directory,
      'fallocate -l $(($(stat -f -c "%a * %S" .) * 9 / 10)) filler; cat /dev/zero >> filler || true',
    );
  }

  freeDisk(): void {
    sh(this.directory, 'rm filler; sync -f .');
  }
}

/** Makes the first host the primary, and waits until the others have copies. */
export async function replicate(
  hosts: readonly CopyHost[],
  plan: api.CopySetPlan = makePlan(1, hosts),
): Promise<api.CopySetPlan> {
  for (const host of hosts.toReversed()) await host.give(plan);
  await hosts[0]!.finish('CONVERT', plan);
  await hosts[0]!.finish('FLUSH', plan);
  return plan;
}

export async function switchTo(host: CopyHost, plan: api.CopySetPlan): Promise<void> {
  await host.finish('FENCE', plan);
  await host.finish('PROMOTE', plan);
}

/** Returns a function that starts a host. Call this in a `describe` block; the hosts are removed after each test. */
export function useHosts(): (id: string, type?: 'ext4' | 'btrfs') => Promise<CopyHost> {
  const hosts: CopyHost[] = [];
  before(() => debianPackages('btrfs-progs', 'attr'));
  afterEach(() => Promise.all(hosts.splice(0).map((host) => host.remove())));
  return (id, type) => {
    hosts.push(new CopyHost(id, type));
    return hosts.at(-1)!.start();
  };
}
