import fs from 'node:fs';
import path from 'node:path';
import { swapFileSync } from '../../../base/tools/index.js';
import { hasImage, parseContainerSpec } from '../../../protocol/wire/index.js';
import type { SpawnOrder } from '../supervisor/port.js';
import { requestOf } from './demand.js';
import type { IsolationSettings } from './settings.js';
import type { Container, Isolator } from './types.js';

const VISIBLE_GPUS = 'CUDA_VISIBLE_DEVICES';
/** The device files that CUDA opens besides a GPU's own. All containers share them. */
const CONTROL_FILES = ['nvidiactl', 'nvidia-uvm', 'nvidia-uvm-tools'];

export interface GivenGpus {
  /** The container's GPUs, as device files or else as numbers. */
  readonly own: readonly string[];
  /** The agent's other GPUs. */
  readonly others: readonly string[];
  /** False if the container needs a CDI spec to get the GPUs' device files: it has its own /dev, and they are not declared. */
  readonly hasFiles: boolean;
}

/**
 * Gives each device file to one container at a time, from its start to its exit. With enforcement, a container cannot
 * open the declared devices that it was not given. GPUs that are offered without files are given out by number.
 */
export class DevicesIsolator implements Isolator {
  readonly enforces: readonly string[];
  private readonly declared: IsolationSettings['devices'];
  /** The GPUs' numbers: "0", "1", … Empty if the GPUs are declared with device files. */
  private readonly gpuNumbers: readonly string[];
  private readonly hides: boolean;
  /** The file that keeps the assignments across agent restarts. It is not synced, since no container survives a reboot. */
  private readonly file: string;
  /** Maps each assigned device file or GPU number to the id of the container that has it. */
  private readonly owners: Map<string, string> = new Map();

  /** `gpus` is the number of GPUs that the agent offers. */
  constructor({ devices, enforce }: IsolationSettings, gpus: number, file: string) {
    this.declared = devices;
    this.gpuNumbers = devices['gpus'] ? [] : Array.from({ length: gpus }, (_, i) => String(i));
    this.hides = enforce && process.platform === 'linux' && process.getuid?.() === 0;
    this.file = file;
    this.enforces = this.hides ? Object.keys(devices) : [];
  }

  recover(containers: readonly Container[]): void {
    if (containers.length === 0 || !fs.existsSync(this.file)) return;
    const live = new Set(containers.map(({ id }) => id));
    for (const [device, id] of JSON.parse(fs.readFileSync(this.file, 'utf8')) as [string, string][])
      if (live.has(id)) this.owners.set(device, id);
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    const given = [
      ...Object.keys(this.declared).flatMap((name) => this.choose(name, requestOf(container, name))),
      ...this.chooseNumbers(container, order),
    ];
    for (const device of given) this.owners.set(device, container.id);
    if (given.length > 0) swapFileSync(this.file, JSON.stringify([...this.owners]));
    return this.enter(container, order);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const isOwn = (device: string): boolean => this.owners.get(device) === container.id;
    const env = { ...order.env };
    for (const [name, devices] of Object.entries(this.declared)) {
      env[`TEPUI_DEVICES_${name.toUpperCase()}`] = devices.filter(isOwn).join(',');
      if (name !== 'gpus') continue;
      // CUDA numbers only the GPUs that it can open, so the indexes count within those.
      const openable = this.opensAll(container) ? devices : devices.filter(isOwn);
      env[VISIBLE_GPUS] = openable.flatMap((one, i) => (isOwn(one) ? [i] : [])).join(',');
    }
    const numbers = this.gpuNumbers.filter(isOwn);
    if (numbers.length > 0)
      env[VISIBLE_GPUS] = (hasOwnDev(container) ? [...numbers.keys()] : numbers).join(',');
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

  /** Returns the device files to create in a container with an image: its own, and CUDA's control files if it has a GPU. */
  of({ id }: Container): string[] {
    const isOwn = (device: string): boolean => this.owners.get(device) === id;
    const gpu = this.declared['gpus']?.find(isOwn);
    const controls = gpu === undefined ? [] : CONTROL_FILES.map((name) => path.join(path.dirname(gpu), name));
    return [...new Set([...Object.values(this.declared).flat().filter(isOwn), ...controls])];
  }

  gpusOf(container: Container): GivenGpus {
    const all = this.declared['gpus'] ?? this.gpuNumbers;
    const own = all.filter((gpu) => this.owners.get(gpu) === container.id);
    return {
      own,
      others: all.filter((gpu) => !own.includes(gpu)),
      hasFiles: 'gpus' in this.declared || !hasOwnDev(container),
    };
  }

  vacate({ id }: Container): void {
    for (const [device, owner] of this.owners) if (owner === id) this.owners.delete(device);
  }

  private opensAll(container: Container): boolean {
    return hasImage((container.task ?? container.executor)?.container) ? !hasOwnDev(container) : !this.hides;
  }

  private choose(name: string, count: number): string[] {
    if (!Number.isInteger(count)) throw new Error(`${name} are whole devices, so ${count} cannot be given`);
    const free = this.declared[name]!.filter((device) => !this.owners.has(device) && fs.existsSync(device));
    if (free.length < count)
      throw new Error(
        `${count} ${name} are needed, but ${free.length} of isolation.devices.${name} exist and are free`,
      );
    return free.slice(0, count);
  }

  /**
   * Picks free GPU numbers. Picks none for a task that chooses its own GPUs or shares one, or for an executor, whose
   * later tasks may bring more. These exceptions do not apply to a container with its own /dev.
   */
  private chooseNumbers(container: Container, { env }: SpawnOrder): string[] {
    if (this.gpuNumbers.length === 0) return [];
    const count = requestOf(container, 'gpus');
    const choosesItself = container.task === undefined || VISIBLE_GPUS in env || !Number.isInteger(count);
    if (choosesItself && !hasOwnDev(container)) return [];
    if (!Number.isInteger(count)) throw new Error(`an image gets whole gpus, so ${count} cannot be given`);
    const free = this.gpuNumbers.filter((number) => !this.owners.has(number));
    if (free.length < count) throw new Error(`${count} gpus are needed, but ${free.length} are free`);
    return free.slice(0, count);
  }
}

/** Whether the container sees only its own device files, which is so if it has an image and is not privileged. */
function hasOwnDev({ task, executor }: Container): boolean {
  const info = (task ?? executor)?.container;
  return hasImage(info) && !parseContainerSpec(info!).privileged;
}
