import { createHash } from 'node:crypto';
import type { Logger } from '../../../base/primitives/index.js';
import type { CniAttachment } from '../containers/cni.js';
import { DOCKER_RESOLVER, redirectDockerResolver } from '../containers/docker-resolver.js';
import { BRIDGE_DEVICE, isOnBridge } from '../containers/networks.js';
import { iptables } from '../firewall/tools.js';
import { Resolver, type ResolverOptions } from './resolver/resolver.js';

/** The range of the bridge resolvers' ports. Agents of one host share the bridge, so each needs its own port. */
const PORTS = { first: 61_000, count: 4500 };

/** Forwards the queries of containers on the bridge to resolvers on the host's loopback. Its process runs only while a container uses it. */
export class BridgeResolver {
  private readonly resolver: Resolver;
  private readonly port: number;
  private readonly logger: Logger;
  /** The ids of the containers that use the resolver. */
  private readonly users: Set<string> = new Set();
  private isServing = false;
  private work: Promise<unknown> = Promise.resolve();

  constructor(options: ResolverOptions) {
    const hash = createHash('sha256').update(options.directory.root).digest().readUInt32BE();
    this.resolver = new Resolver('bridge', options);
    this.port = PORTS.first + (hash % PORTS.count);
    this.logger = options.logger;
  }

  /**
   * Sets up DNS for a container, and resolves with its name server. A failure only logs a warning, so the container
   * still starts.
   */
  admit(attachment: CniAttachment): Promise<string | undefined> {
    return this.inTurn(async () => {
      if (!isOnBridge(attachment)) throw new Error(`the network ${attachment.name} has no name server`);
      this.users.add(attachment.containerId);
      await redirectDockerResolver(attachment.netns, this.addressFor(attachment));
      await this.serve(attachment);
      return DOCKER_RESOLVER;
    });
  }

  /** Resumes serving a recovered container. If no container is recovered, a leftover resolver process exits by itself. */
  recover(attachment: CniAttachment): void {
    if (attachment.nameserver !== DOCKER_RESOLVER) return;
    this.users.add(attachment.containerId);
    void this.inTurn(() => this.serve(attachment));
  }

  async release(containerId: string): Promise<void> {
    if (!this.users.delete(containerId)) return;
    await this.inTurn(async () => {
      if (this.users.size > 0) return;
      this.isServing = false;
      await this.resolver.stop();
      for (const rule of this.inputRules()) await iptables('-D', ...rule).catch(() => {});
    });
  }

  /** Disconnects from the resolver process, which keeps answering. */
  close(): void {
    this.resolver.leave();
  }

  private addressFor({ result }: CniAttachment): string {
    return `${result!.ips![0]!.gateway}:${this.port}`;
  }

  private async serve(attachment: CniAttachment): Promise<void> {
    for (const rule of this.inputRules()) await iptables('-C', ...rule).catch(() => iptables('-I', ...rule));
    if (this.isServing) return;
    const { address, gateway } = attachment.result!.ips![0]!;
    await this.resolver.serve({
      kind: 'bridge',
      listen: this.addressFor(attachment),
      bridgeSubnet: `${gateway}/${address.split('/')[1]}`,
      domains: [],
      ttlSeconds: 0,
    });
    this.isServing = true;
  }

  /** Returns the iptables rules that admit queries from the bridge on hosts that drop by default, as with ufw. */
  private inputRules(): string[][] {
    return ['udp', 'tcp'].map((one) =>
      `INPUT -i ${BRIDGE_DEVICE} -p ${one} --dport ${this.port} -j ACCEPT`.split(' '),
    );
  }

  private inTurn<T>(task: () => Promise<T>): Promise<T | undefined> {
    const done = this.work.then(task).catch((error: Error) => {
      this.logger.warn(
        { error: error.message },
        "a container cannot ask the host's resolvers on loopback; install nftables and use the bridge, or set listen.dns",
      );
      return undefined;
    });
    this.work = done;
    return done;
  }
}
