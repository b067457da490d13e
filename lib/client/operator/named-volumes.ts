import { TepuiError } from '../../base/primitives/index.js';
import type { VolumeInput } from '../../workloads/spec/index.js';
import { withVolumeSize } from '../../workloads/spec/compat/index.js';
import { orchestratorService, volumesService, type api } from '../../protocol/wire/index.js';
import { camel, type Camel } from './camel.js';
import type { Invoke, Services } from './services.js';

/** A volume of a service or job. protos/tepui/v1/volumes.proto describes the fields. */
export type NamedVolume = Camel<api.NamedVolume>;

const { methods } = volumesService;
/**
 * The manager of volumes that `create` applies. Having their own manager keeps `tepui apply --prune` from deleting
 * them.
 */
const MANAGER = 'volumes';
const MEASURE_MS = 3_000;

interface ReadOptions {
  /** Set to true to ask the agents for each volume's `usedMb`, which takes up to 3 s. */
  readonly measure?: boolean;
}

/**
 * The volumes of services and jobs, addressed by name, as `operator.namedVolumes`. To export, import or move their
 * files, use `operator.volumeData`.
 */
export class NamedVolumes {
  private readonly invoke: Invoke;
  private readonly services: () => Services;

  constructor(invoke: Invoke, services: () => Services) {
    this.invoke = invoke;
    this.services = services;
  }

  /** Lists the volumes of services and jobs, including those that no agent has at present. */
  async list({ measure }: ReadOptions = {}): Promise<NamedVolume[]> {
    return camel((await this.invoke(methods.listNamedVolumes, { measure }, MEASURE_MS)).volumes);
  }

  /**
   * Returns the volume with this name, or for `SERVICE:ORDINAL` all volumes of that instance. Rejects with
   * UNKNOWN_VOLUME if there is none.
   */
  async find(name: string, { measure }: ReadOptions = {}): Promise<[NamedVolume, ...NamedVolume[]]> {
    if (name === '') throw new TepuiError('UNKNOWN_VOLUME', 'the name of the volume is empty');
    const [first, ...rest] = camel(
      (await this.invoke(methods.listNamedVolumes, { name, measure }, MEASURE_MS)).volumes,
    );
    return [first!, ...rest];
  }

  /**
   * Applies the spec of a shared volume, which the orchestrator places on an agent soon afterwards. If the data of an
   * earlier volume with this name was kept, the new volume gets that data.
   */
  async create(volume: Omit<VolumeInput, 'kind'>): Promise<void> {
    const specs = [{ json: JSON.stringify({ ...volume, kind: 'volume' }) }];
    await this.invoke(orchestratorService.methods.apply, { specs, manager: MANAGER });
  }

  /** Creates the volumes of a stateful instance before its first start, so that they can be filled with an import. */
  async place(name: string): Promise<void> {
    await this.invoke(methods.placeVolume, { name });
  }

  /**
   * Enlarges a volume to `sizeMb`, which is its limit from then on. The tasks that write to the volume restart. For a
   * stateful service, the volumes of all instances get the new size.
   */
  async resize(name: string, sizeMb: number): Promise<void> {
    const [{ name: found, shared, declared, holder, ordinal }, ...others] = await this.find(name);
    if (others.length > 0)
      throw new TepuiError('INVALID_ARGUMENT', `${name} has several volumes; name one, such as ${found}`);
    if (!declared)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `to resize ${name}, set its \`size\` in the spec of ${holder} and apply that`,
      );
    const stored = await this.services().get(holder);
    const spec = stored.spec!;
    const volumes = spec.volumes.map((one) =>
      found === `${holder}:${ordinal}/${one.path}` ? { ...one, size: sizeMb } : one,
    );
    await this.services().apply([shared ? withVolumeSize(spec, sizeMb) : { ...spec, volumes }], {
      manager: stored.manager,
      basedOn: [stored],
    });
  }

  /** Deletes a volume and its data. It is refused if a service or job still needs the volume. */
  async remove(name: string, { dryRun = false }: { readonly dryRun?: boolean } = {}): Promise<void> {
    await this.invoke(methods.removeVolume, { name, dry_run: dryRun });
  }
}
