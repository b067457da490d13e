import type { Logger } from '../../../base/primitives/index.js';
import { LeaderTimer } from '../../../cluster/master/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { ServiceRecords, setIndexOf, splitOwner } from '../../orchestrator/index.js';
import { isRebuilding, trustRegistryAt, type RegistryParts } from '../../backups/rebuild/index.js';

const REVIEW_MS = 1000;
const PRINCIPAL = 'tepui master';

/**
 * While this master leads, tells the agents an installed image registry's new address, after the registry has moved to a
 * copy of its volume, or its port has changed.
 */
export class RegistryFollower {
  private readonly parts: RegistryParts;
  private readonly logger: Logger;
  /** The names of the services that mount a registry's TLS key, and so may be its server. */
  private readonly servers: Set<string> = new Set();
  private readonly timer: LeaderTimer;

  constructor(parts: RegistryParts, logger: Logger) {
    this.parts = parts;
    this.logger = logger;
    this.timer = new LeaderTimer(parts, () => this.review());
  }

  /** Starts to follow the registries, and returns a function that stops it. */
  start(): () => void {
    const { view } = this.parts;
    const wake = (): void => this.schedule();
    const stops = [
      setIndexOf(view).listen(wake),
      view.listen((owners) => this.noteServers([...owners].map(splitOwner))),
    ];
    this.noteServers(view.world().owners().map(splitOwner));
    stops.push(this.timer.start(wake));
    return () => {
      for (const stop of stops) stop();
    };
  }

  private noteServers(changed: readonly { readonly kind: string; readonly name: string }[]): void {
    for (const { kind, name } of changed) {
      if (kind !== 'service') continue;
      const secrets = new ServiceRecords(this.parts.view.world(), name).desired()?.spec.secretFiles ?? {};
      this.servers.delete(name);
      if (!Object.values(secrets).some((one) => one.endsWith('/registry-key'))) continue;
      this.servers.add(name);
      this.schedule();
    }
  }

  private schedule(): void {
    if (this.servers.size > 0) this.timer.after(REVIEW_MS);
  }

  private async review(): Promise<void> {
    const { replica, view } = this.parts;
    const members = setIndexOf(view)
      .sets()
      .flatMap((set) => set.members);
    // A rebuild from a backup updates its registries' addresses itself.
    if (isRebuilding(replica.stateMachine)) return this.schedule();
    try {
      for (const name of new Set(this.servers))
        await this.follow(
          name,
          members.some((one) => one.name === name),
        );
    } catch (error) {
      this.logger.warn({ err: error }, "cannot give a registry's new address to the agents yet");
      this.schedule();
    }
  }

  private async follow(name: string, hasCopies: boolean): Promise<void> {
    const records = new ServiceRecords(this.parts.view.world(), name);
    const [desired, [slot]] = [records.desired(), records.slots()];
    if (desired?.manager === undefined || desired.deleted === true || slot === undefined) return;
    const { spec, manager, versionMs } = desired;
    const trusted = (await this.parts.registries.list()).filter((one) => one.manager === manager);
    if (trusted.length === 0) return;
    const { fullName, recordsIn, registrySecrets } = await import('../index.js');
    const listed = { name, spec, manager, versionMs, role: spec.role, state: '', desired: 1, instances: [] };
    const installation = recordsIn([listed]).usable[0]?.installation;
    if (installation?.registry === undefined) return;
    const { service, port: portName, host } = installation.registry;
    const secrets = registrySecrets(installation.name);
    // Any user can write an installation's record, but only the real server may use the registry's key.
    const isServer =
      name === fullName(installation.name, service) &&
      Object.values(spec.secretFiles ?? {}).includes(secrets.key);
    // Without a replicated volume, the server does not restart for a new certificate, so follow only a new port on the same
    // host. `tepui upgrade` handles a fixed port.
    const hasFreePort = spec.ports.every(({ hostPort }) => hostPort === undefined);
    const isOnSameHost = trusted.some(({ address }) => parseAddress(address).host === slot.ip);
    if (!hasCopies && !(hasFreePort && isOnSameHost)) return;
    if (isServer && host === undefined && slot.ports[portName] !== undefined)
      await trustRegistryAt(this.parts, { manager, portName, secrets }, slot, trusted, PRINCIPAL);
  }
}
