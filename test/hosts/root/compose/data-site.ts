// Two hosts that can lose power, a registry, and a directory for Compose projects.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { stringify } from 'yaml';
import { BRIDGE_ADDRESS } from '../../../../chaos/hosts/host.js';
import { TepuiProcess } from '../../../support/tepui-process.js';
import { ACCOUNT, Registry } from '../images/registry.js';
import { NetworkSite, until } from '../../../support/network-site.js';

/** The registry listens on the loopback of the box, so the hosts reach it through this address on their bridge. */
const RELAY = { host: BRIDGE_ADDRESS, port: 5001 };
const RELAY_ADDRESS = `${RELAY.host}:${RELAY.port}`;
const UNAVAILABLE = 'HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n';

export class DataSite extends NetworkSite {
  readonly registry: Registry = new Registry(this.at('registry'));
  /** Of the CLI. */
  readonly env: Record<string, string> = {
    HOME: this.dir,
    DOCKER_HOST: `unix://${this.at('none.sock')}`,
    REGISTRY: RELAY_ADDRESS,
    TEPUI_TIMEOUT: '60',
  };

  /** While it is true, the hosts get 503 from the registry. */
  isRegistryDown = false;

  override async start(): Promise<void> {
    await this.registry.start();
    const registries = JSON.stringify([{ host: RELAY_ADDRESS, insecure: true, ...ACCOUNT }]);
    await this.setUp({ agents: 2, diskMb: 4000, agent: [`containers.registries=${registries}`] });
    net
      .createServer((client) => {
        if (this.isRegistryDown) client.on('error', () => {}).once('data', () => client.end(UNAVAILABLE));
        else pipeline(client, net.connect(5000, '127.0.0.1'), client, () => {});
      })
      .listen(RELAY)
      .unref();
    const { token, ca } = this.initialized;
    Object.assign(this.env, {
      TEPUI_MASTERS: this.access.addresses.join(),
      TEPUI_TOKEN: token,
      TEPUI_TLS_CA: ca,
    });
  }

  override close(): Promise<void> {
    this.registry.stop();
    return super.close();
  }

  at(name: string): string {
    return path.join(this.dir, name);
  }

  write(name: string, content: string | Buffer): void {
    fs.mkdirSync(path.dirname(this.at(name)), { recursive: true });
    fs.writeFileSync(this.at(name), content);
  }

  /** Returns the project's directory. */
  writeProject(name: string, project: object): string {
    const quick = { update: { stableFor: 0.2 }, drainDelay: 0 };
    this.write(`${name}/compose.yaml`, stringify({ 'x-tepui': quick, ...project }));
    return this.at(name);
  }

  /** Runs the CLI, which must succeed, and resolves with all its output. */
  async succeed(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await new TepuiProcess(args, { env: this.env }).whenEnded;
    assert.equal(code, 0, stderr + stdout);
    return stderr + stdout;
  }

  async fail(args: string[], env: Record<string, string> = {}): Promise<string> {
    const { code, stdout, stderr } = await new TepuiProcess(args, { env: { ...this.env, ...env } }).whenEnded;
    assert.notEqual(code, 0, stderr + stdout);
    return stderr;
  }

  async inside(service: string, script: string): Promise<string> {
    const { instances } = await this.operator.services.get(service);
    return (await this.succeed('exec', instances[0]!.taskIds[0]!, '--', 'sh', '-c', script)).trim();
  }

  /** Cuts the power of the agents' hosts, and waits until these services run again. */
  async reboot(...services: string[]): Promise<void> {
    const instances = () =>
      Promise.all(services.map(async (name) => (await this.operator.services.get(name)).instances[0]));
    const before = (await instances()).map((one) => one!.taskIds[0]);
    await Promise.all(this.agentHosts.map((host) => host.powerOff()));
    for (const host of this.agentHosts) {
      await this.bootHost(host);
      this.startDaemon(host, 'agent');
    }
    await until('the services run again', async () =>
      (await instances()).every((one) => one?.ready === true && !before.includes(one.taskIds[0])),
    );
  }
}
