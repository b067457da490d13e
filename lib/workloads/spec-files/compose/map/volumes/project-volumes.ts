/**
 * Turns each of a project's volumes into a shared volume with its own name, so that editing a service never changes
 * where the data is.
 */
import { isRecord, type KeyPath } from '../../../../../base/documents/index.js';
import type { ComposeFrame, VolumeNeed, ComposeWorkload } from '../frame.js';
import { asLabel } from '../names.js';
import { COPY_KEYS, copyOverrides, OVERRIDES, overrideValue, overridesIn } from '../overrides.js';

const KEYS = ['size', 'constraints', 'name', 'backup', ...COPY_KEYS];

interface ProjectVolume {
  /** Describes the volume's source in the project. Two different sources must not get the same name in the cluster. */
  readonly identity: string;
  readonly role: unknown;
}

/**
 * Returns whether a workload can have volumes. It cannot if it runs on every agent, runs two versions side by side, or
 * has the role `*`.
 */
export function allowsVolumes({ instances, overrides, draft }: ComposeWorkload): boolean {
  const { strategy = 'rolling' } = isRecord(overrides['update']) ? overrides['update'] : {};
  return (
    instances !== 'per-agent' && strategy === 'rolling' && (overrides['role'] ?? draft.get('role')) !== '*'
  );
}

export class ProjectVolumes {
  private readonly frame: ComposeFrame;
  private readonly known = new Map<string, ProjectVolume>();

  constructor(frame: ComposeFrame) {
    this.frame = frame;
  }

  /** Registers a use of one of the project's `volumes`, and returns that volume's name in the cluster. */
  named(key: string, user: ComposeWorkload): string {
    const { frame } = this;
    const at = ['volumes', key];
    const volume = frame.project.volumes[key]!;
    const overrides = overridesIn(volume);
    const name = this.nameOfNamed(key);
    if (!this.claim(name, `the volume ${volume.name}`, user, at)) return name;
    if (volume[OVERRIDES] !== undefined && !isRecord(volume[OVERRIDES]))
      frame.error([...at, OVERRIDES], 'must be a section, such as `size: 10G`');
    const allowed = volume.external === true ? ['name'] : KEYS;
    for (const other of Object.keys(overrides).filter((one) => !allowed.includes(one)))
      frame.error(
        [...at, OVERRIDES, other],
        `is not a key of this volume, which takes ${allowed.join(', ')}`,
      );
    const isExternal = volume.external === true;
    frame.needs.volumes.push({ name, at, origin: { kind: 'named', dockerName: volume.name, isExternal } });
    // An external volume has a spec only in the apply that copies it from Docker.
    if (isExternal && frame.answers.importKeys?.[name]?.awaitImport !== true) return name;
    if ((volume.driver ?? 'local') !== 'local')
      frame.error(
        [...at, 'driver'],
        'is not supported. Mount that storage on each agent and bind its absolute path, or remove the driver to keep the data on one agent',
      );
    else if (Object.keys(volume.driver_opts ?? {}).length > 0)
      frame.error(
        [...at, 'driver_opts'],
        'must have the type nfs or cifs, or `o: bind` and a device. For a disk, mount it on an agent and bind its absolute path; for memory, write `type: tmpfs` in the service',
      );
    this.emit(name, at, overrides);
    return name;
  }

  /** Registers a use of the volume `name`, which stands for an anonymous volume or a bind, and returns the name. */
  implied(
    name: string,
    origin: Exclude<VolumeNeed['origin'], { kind: 'named' }>,
    user: ComposeWorkload,
    at: KeyPath,
  ): string {
    const isBind = origin.kind === 'bind';
    const identity = isBind ? `the directory ${origin.source}` : `${origin.target} of ${origin.service}`;
    if (!this.claim(name, identity, user, at)) return name;
    this.frame.needs.volumes.push({ name, at, origin });
    this.emit(name, at, {}, isBind && origin.hasFiles);
    return name;
  }

  nameOfNamed(key: string): string {
    const { project } = this.frame;
    const volume = project.volumes[key]!;
    const given = overrideValue(overridesIn(volume), 'service', 'name');
    if (typeof given === 'string') return given;
    return volume.name === `${project.name}_${key}` ? this.nameOf(key) : `volumes/${asLabel(volume.name)}`;
  }

  nameOf(key: string): string {
    return `${this.frame.group}/volumes/${asLabel(key)}`;
  }

  /** Records a use of a volume's name, and reports a clash of names or roles. Returns whether this is the first use. */
  private claim(name: string, identity: string, user: ComposeWorkload, at: KeyPath): boolean {
    const role = overrideValue(user.overrides, user.kind, 'role') ?? user.draft.get('role');
    const first = this.known.get(name);
    if (first === undefined) this.known.set(name, { identity, role });
    else if (first.identity !== identity)
      this.frame.error(
        at,
        `${identity} and ${first.identity} would both be ${name} in the cluster. Rename one`,
      );
    else if (first.role !== role)
      this.frame.error(
        at,
        `${user.key} has another role than the volume's other users. Give them all one role`,
      );
    return first === undefined;
  }

  /** Replaces `backup.service`, which is a key of the file's `services`, with that service's name in the cluster. */
  private withClusterName(backup: unknown, at: KeyPath): unknown {
    if (!isRecord(backup) || typeof backup['service'] !== 'string') return backup;
    const user = this.frame.workloads.get(backup['service']);
    if (user?.kind !== 'service')
      this.frame.error(
        [...at, OVERRIDES, 'backup', 'service'],
        'must name an active service of this project',
      );
    return { ...backup, service: user?.name };
  }

  private emit(
    name: string,
    at: KeyPath,
    { size, constraints, backup, ...others }: Readonly<Record<string, unknown>>,
    awaitImport = false,
  ): void {
    const content = {
      kind: 'volume',
      name,
      role: this.known.get(name)!.role,
      ...(size !== undefined && { size }),
      ...(constraints !== undefined && { constraints }),
      ...(backup !== undefined && { backup: this.withClusterName(backup, at) }),
      ...copyOverrides(this.frame.project, others),
      ...(this.frame.answers.importKeys?.[name] ?? (awaitImport && { awaitImport })),
    };
    this.frame.extras.push({ at, content });
  }
}
