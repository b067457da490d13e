import { TepuiError } from '../../../base/primitives/index.js';
import {
  isShared,
  quantityOf,
  reservedRole,
  subtract,
  toMesos,
  volumeId,
  type ParsedResource,
} from '../../../base/resources/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { agentResources, allAgentResources, diskRoot } from './agent-resources.js';
import type { SendCall } from './calls.js';
import { defaultOwner, type AskIdentity } from './owner.js';

/** A Mesos persistent volume on an agent. */
export interface Volume {
  readonly agentId: string;
  readonly role: string;
  readonly id: string;
  readonly sizeMb: number;
  /** The path at which the volume appears in a sandbox, unless the task gives another. */
  readonly path: string;
  readonly shared: boolean;
  /** The root directory of the volume's disk. Null for the agent's default disk. */
  readonly disk: string | null;
  readonly inUse: boolean;
  /** True if the volume's agent is unreachable. `inUse` is then the last known value. */
  readonly unreachable: boolean;
}

export interface VolumeName {
  readonly id: string;
  /** The volume's role. It is needed only if several roles have a volume with this id on the agent. */
  readonly role?: string | undefined;
}

/** The description of a new volume for `Volumes.create`. */
export interface VolumeSpec {
  readonly id: string;
  readonly role: string;
  readonly sizeMb: number;
  /** The path at which the volume appears in a sandbox. Default: the id. */
  readonly path?: string | undefined;
  /** Set to true to let several tasks use the volume at once. */
  readonly shared?: boolean | undefined;
  /** The root directory of the disk to use. Default: the agent's default disk. */
  readonly disk?: string | undefined;
}

/** Reads and changes Mesos's persistent volumes, as `operator.volumes`. */
export class Volumes {
  private readonly send: SendCall;
  private readonly askIdentity: AskIdentity;

  constructor(send: SendCall, askIdentity: AskIdentity) {
    this.send = send;
    this.askIdentity = askIdentity;
  }

  /** Lists the persistent volumes of all agents, including unreachable agents. */
  async list(): Promise<Volume[]> {
    return (await allAgentResources(this.send)).flatMap(({ agentId, total, used, unreachable }) =>
      total
        .filter((one) => volumeId(one) !== null)
        .map((one) => ({
          agentId,
          role: reservedRole(one) ?? '',
          id: volumeId(one) ?? '',
          sizeMb: megabytes(one),
          path: one.traits?.disk?.volume?.containerPath ?? '',
          shared: isShared(one),
          disk: diskRoot(one),
          inUse: used.some(({ key }) => key === one.key),
          unreachable,
        })),
    );
  }

  /**
   * Creates a volume from disk space that is already reserved for its role. Rejects with INVALID_ARGUMENT if too little
   * reserved space is free.
   */
  async create(agentId: string, spec: VolumeSpec): Promise<void> {
    const { id, role, sizeMb, path = id, disk = null } = spec;
    const { total, used } = await agentResources(this.send, agentId);
    const pieces = subtract(total, used).filter(
      (one) =>
        one.name === 'disk' && volumeId(one) === null && reservedRole(one) === role && diskRoot(one) === disk,
    );
    const piece = pieces.find((one) => megabytes(one) >= sizeMb);
    if (piece === undefined) {
      const most = Math.max(0, ...pieces.map(megabytes));
      invalid(
        `volume ${id} needs ${sizeMb} MB, but ${role} has ${most} MB of free reserved disk on the agent; reserve more first`,
      );
    }
    const space = sized(piece, sizeMb);
    const principal = await defaultOwner(this.askIdentity, 'volume.delete', role);
    const persistence = principal === null ? { id } : { id, principal };
    const volume: mesos.Resource = {
      ...space,
      disk: { ...space.disk, persistence, volume: { container_path: path, mode: 'RW' } },
      ...(spec.shared === true ? { shared: {} } : {}),
    };
    await this.send({
      type: 'CREATE_VOLUMES',
      create_volumes: { agent_id: { value: agentId }, volumes: [volume] },
    });
  }

  /**
   * Destroys a volume and deletes its data. The disk space stays reserved. It is refused while a task uses the volume.
   */
  async destroy(agentId: string, name: VolumeName): Promise<void> {
    const volumes = toMesos([await this.find(agentId, name)]);
    await this.send({ type: 'DESTROY_VOLUMES', destroy_volumes: { agent_id: { value: agentId }, volumes } });
  }

  /**
   * Grows a volume into free disk space of the same reservation, or shrinks it. It is refused while a task uses the
   * volume.
   */
  async resize(agentId: string, name: VolumeName, sizeMb: number): Promise<void> {
    const found = await this.find(agentId, name);
    const change = sizeMb - megabytes(found);
    const subject = { agent_id: { value: agentId }, volume: sized(found, megabytes(found)) };
    if (change === 0) return;
    if (change < 0) {
      await this.send({ type: 'SHRINK_VOLUME', shrink_volume: { ...subject, subtract: { value: -change } } });
      return;
    }
    const { disk, ...space } = sized(found, change);
    const addition = disk?.source === undefined ? space : { ...space, disk: { source: disk.source } };
    await this.send({ type: 'GROW_VOLUME', grow_volume: { ...subject, addition } });
  }

  private async find(agentId: string, { id, role }: VolumeName): Promise<ParsedResource> {
    const { total } = await agentResources(this.send, agentId);
    const [found, ...others] = total.filter(
      (one) => volumeId(one) === id && (role === undefined || reservedRole(one) === role),
    );
    if (found === undefined)
      invalid(
        `the agent has no volume ${JSON.stringify(id)}${role === undefined ? '' : ` of the role ${role}`}`,
      );
    if (others.length > 0)
      invalid(
        `the roles ${[found, ...others].map(reservedRole).join(', ')} each have a volume ${JSON.stringify(id)} on the agent; name the role`,
      );
    return found;
  }
}

function megabytes(disk: ParsedResource): number {
  return quantityOf([disk], 'disk') / 1000;
}

function sized(disk: ParsedResource, sizeMb: number): mesos.Resource {
  return { ...toMesos([disk])[0]!, scalar: { value: sizeMb } };
}

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}
