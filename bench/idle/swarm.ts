import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { eventually } from '../../test/support/eventually.js';
import { SwarmCluster } from '../support/swarm.js';
import { PROJECT, composeServices, writeBusyboxLayer, type System } from './workload.js';

const IMAGE = 'busybox-server:1';

/** It has no virtual addresses and no published port, since both need a kernel with IPVS. */
export class IdleSwarm extends SwarmCluster implements System {
  readonly name = 'Swarm';

  async start(containers: number): Promise<void> {
    const layer = path.join(this.dir, 'layer.tar');
    const file = path.join(this.dir, 'compose.yaml');
    await writeBusyboxLayer(layer);
    await this.form(layer, IMAGE);
    const services = composeServices(IMAGE, containers, { endpoint_mode: 'dnsrr' }, {});
    writeFileSync(file, stringify({ version: '3.8', services, volumes: { data: {} } }));
    await this.docker('stack deploy --resolve-image never --compose-file', file, PROJECT);
    const areHealthy = async () => (await this.healthyContainers()).length === containers;
    await eventually(areHealthy, 600_000, 'all containers of Swarm are healthy', 3000);
  }

  async healthyContainers(): Promise<string[]> {
    const lists = await Promise.all(
      this.hosts.map((host) => this.dockerOn(host, 'ps --quiet --filter health=healthy')),
    );
    return lists.flatMap((list) => list.split('\n')).filter(Boolean);
  }
}
