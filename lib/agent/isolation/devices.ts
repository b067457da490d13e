import fs from 'node:fs';
import type { SpawnOrder } from '../holder/port.js';
import { requestOf } from './demand.js';
import type { IsolationSettings } from './settings.js';
import type { Container, Isolator } from './types.js';

/**
 * Gives each device file to one container at a time, from its start to its exit. With enforcement, a container cannot
 * open the declared devices that it was not given.
 */
export class DevicesIsolator implements Isolator {
  readonly enforces: readonly string[];
  private readonly declared: IsolationSettings['devices'];
  private readonly hides: boolean;
  /** Keeps the assignments across agent restarts. It is not synced, since no container outlives the host. */
  private readonly file: string;
  /** Container ids by device file. */
  private readonly holders: Map<string, string> = new Map();

  constructor({ devices, enforce }: IsolationSettings, file: string) {
    this.declared = devices;
    this.hides = enforce && process.platform === 'linux' && process.getuid?.() === 0;
    this.file = file;
    this.enforces = this.hides ? Object.keys(devices) : [];
  }

  recover(containers: readonly Container[]): void {
    if (containers.length === 0 || !fs.existsSync(this.file)) return;
    const live = new Set(containers.map(({ id }) => id));
    for (const [device, id] of JSON.parse(fs.readFileSync(this.file, 'utf8')) as [string, string][])
      if (live.has(id)) this.holders.set(device, id);
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    const given = Object.keys(this.declared).flatMap((name) => this.choose(name, requestOf(container, name)));
    for (const device of given) this.holders.set(device, container.id);
    if (given.length > 0) {
      fs.writeFileSync(`${this.file}.new`, JSON.stringify([...this.holders]));
      fs.renameSync(`${this.file}.new`, this.file);
    }
    return this.enter(container, order);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const isOwn = (device: string): boolean => this.holders.get(device) === container.id;
    const env = { ...order.env };
    for (const [name, devices] of Object.entries(this.declared)) {
      env[`TEPUI_DEVICES_${name.toUpperCase()}`] = devices.filter(isOwn).join(',');
      // CUDA numbers the GPUs that it can open, so this is needed only where it can open all.
      if (name === 'gpus' && !this.hides)
        env['CUDA_VISIBLE_DEVICES'] = devices.flatMap((one, i) => (isOwn(one) ? [i] : [])).join(',');
    }
    const hidden = this.hides ? Object.values(this.declared).flat() : [];
    const covers = hidden
      .filter((device) => !isOwn(device) && fs.existsSync(device))
      .map((device) => ({ source: device, target: device, readOnly: true }));
    return {
      ...order,
      env,
      ...(covers.length === 0 ? {} : { mounts: [...(order.mounts ?? []), ...covers] }),
    };
  }

  /** The device files that a container was given. */
  of({ id }: Container): string[] {
    return [...this.holders].filter(([, holder]) => holder === id).map(([device]) => device);
  }

  destroy({ id }: Container): void {
    for (const [device, holder] of this.holders) if (holder === id) this.holders.delete(device);
  }

  private choose(name: string, count: number): string[] {
    if (!Number.isInteger(count)) throw new Error(`${name} are whole devices, so ${count} cannot be given`);
    const free = this.declared[name]!.filter((device) => !this.holders.has(device) && fs.existsSync(device));
    if (free.length < count)
      throw new Error(
        `${count} ${name} are needed, but ${free.length} of isolation.devices.${name} exist and are free`,
      );
    return free.slice(0, count);
  }
}
