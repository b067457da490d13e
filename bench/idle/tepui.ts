import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { stringify } from 'yaml';
import { HOST_PACKAGES } from '../../chaos/host-loss/command.js';
import { pushImage } from '../../chaos/host-loss/image.js';
import { BRIDGE_ADDRESS } from '../../chaos/hosts/host.js';
import type { Site } from '../../chaos/hosts/site.js';
import { debianPackages } from '../../test/support/debian-packages.js';
import { PROJECT, composeServices, writeBusyboxLayer, type System } from './workload.js';

/** Call it outside the box, which has no network. */
export function installHostTools(): void {
  debianPackages(...Object.keys(HOST_PACKAGES), 'btrfs-progs', 'busybox-static', 'restic');
}

/** Besides the containers, it has load balancers, a copy of the volume, backups and a notification receiver. */
export class IdleTepui implements System {
  readonly name: string;
  readonly site: Site;
  readonly hosts: Site['hosts'];
  private readonly receiver = createServer((request, response) =>
    request.resume().on('end', () => response.end()),
  );

  constructor(name: string, site: Site) {
    this.name = name;
    this.site = site;
    this.hosts = site.hosts;
  }

  async start(containers: number): Promise<void> {
    await this.site.start();
    await this.deploy(containers);
    await this.backUp();
    await once(this.receiver.listen(0, BRIDGE_ADDRESS), 'listening');
    const { port } = this.receiver.address() as AddressInfo;
    await this.site.tepui('notifications', 'add', 'pager', '--webhook', `http://${BRIDGE_ADDRESS}:${port}/`);
  }

  async healthyContainers(): Promise<string[]> {
    const { items } = await this.site.operator.services.list({ details: true });
    return items
      .filter(({ name }) => name.startsWith(`${PROJECT}/`))
      .flatMap(({ instances }) => instances)
      .filter(({ state, ready }) => state === 'running' && ready)
      .map(({ taskIds, restarts }) => `${taskIds.join()} with ${restarts} restarts`);
  }

  async leader(): Promise<string | null> {
    return (await this.site.operator.status()).leader;
  }

  stop(): Promise<void> {
    this.receiver.close().closeAllConnections();
    return this.site.stop();
  }

  private async deploy(containers: number): Promise<void> {
    const { site } = this;
    const file = path.join(site.dir, 'compose.yaml');
    await Promise.all(['registry', 'lb'].map((name) => site.tepui('install', name)));
    const image = await pushImage(site, PROJECT, writeBusyboxLayer);
    const services = composeServices(image, containers, {}, { ports: ['8080:80'] });
    const data = site.hosts.length > 1 ? { 'x-tepui': { copies: 2 } } : {};
    writeFileSync(file, stringify({ name: PROJECT, services, volumes: { data } }));
    await site.tepui('apply', '--file', file);
    // Swarm's hosts run no registry either.
    await site.tepui('uninstall', 'registry', '--volumes', '--yes');
  }

  /** Runs the first backups now, so that none is due for an hour. */
  private async backUp(): Promise<void> {
    const { site } = this;
    const repository = path.join(site.dir, 'backups');
    const password = path.join(site.dir, 'password');
    const daily = `0 ${(new Date().getUTCHours() + 12) % 24} * * *`;
    mkdirSync(repository);
    writeFileSync(password, randomUUID(), { mode: 0o600 });
    const flags = ['--repository', repository, '--password', `@${password}`, '--schedule', daily];
    await site.tepui('backups', 'configure', ...flags);
    await Promise.all([PROJECT, '@cluster'].map((name) => site.tepui('backups', 'run', name)));
  }
}
