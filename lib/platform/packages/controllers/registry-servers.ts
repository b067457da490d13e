import type { RegistryStore } from '../../../cluster/master/secrets/index.js';
import { ServiceRecords, splitOwner, type OrchestratorView } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';

/** Finds the tasks that serve the cluster's own image registries. A build pushes its image to them through a tunnel. */
export class RegistryServers {
  private readonly registries: RegistryStore;
  private readonly view: OrchestratorView;

  constructor(registries: RegistryStore, view: OrchestratorView) {
    this.registries = registries;
    this.view = view;
  }

  /**
   * Returns the id of a ready task that serves a registry, and its port's name, or empty strings. Throws UNKNOWN_SECRET for
   * an unknown registry.
   */
  async find(address: string): Promise<api.RegistryServer> {
    const registry = await this.registries.login(address);
    const group = `${installationOf(registry.manager)}/`;
    for (const { kind, name } of this.view.world().owners().map(splitOwner)) {
      const records = kind === 'service' && name.startsWith(group) ? this.serverRecords(name) : null;
      const port = records && portOf(records, registry);
      const taskId = records?.instances().findLast(({ readyMs }) => readyMs !== undefined)?.taskIds[0];
      if (port && taskId !== undefined) return { task_id: taskId, port };
    }
    return { task_id: '', port: '' };
  }

  /**
   * Whether the service is a registry's server and, if `port` is given, serves it on that port. Only the call that opens a
   * tunnel gives a port; later calls carry image layers, and must be cheap.
   */
  async isServer(service: string, port: string | undefined): Promise<boolean> {
    const records = this.serverRecords(service);
    if (records === null) return false;
    return port === undefined || (await this.registries.list()).some((one) => portOf(records, one) === port);
  }

  /**
   * Returns the service's records if it mounts its package's registry key, or else null. Any user can claim that a package
   * manages a service, but only the real server has permission to mount that key.
   */
  private serverRecords(service: string): ServiceRecords | null {
    const records = new ServiceRecords(this.view.world(), service);
    const { manager = '', spec } = records.desired() ?? {};
    const key = `packages/${installationOf(manager)}/registry-key`;
    return Object.values(spec?.secretFiles ?? {}).includes(key) ? records : null;
  }
}

function installationOf(manager: string): string {
  return manager.replace(/^package:/, '');
}

function portOf(
  records: ServiceRecords,
  { address, manager }: Pick<api.RegistryInfo, 'address' | 'manager'>,
): string | undefined {
  if (records.desired()?.manager !== manager) return undefined;
  return Object.entries(records.slots()[0]?.ports ?? {}).find(([, port]) =>
    address.endsWith(`:${port}`),
  )?.[0];
}
