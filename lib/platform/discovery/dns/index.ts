import { TepuiError, type AgentId, type Logger, type Timers } from '../../../base/primitives/index.js';
import { listenForDns, type DnsEndpoint } from '../../../workloads/dns/index.js';
import type { OrchestratorView } from '../../orchestrator/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { NAME_RECORDS, type NamesQuestion } from '../../../protocol/wire/index.js';
import { clusterHosts } from '../cluster-hosts.js';
import type { ServiceDirectory } from '../directory.js';
import { AgentFeed } from './agent-feed.js';
import { clusterClients } from './clients.js';
import { ClusterNames } from './cluster-names.js';
import { DnsFreshness } from './freshness.js';
import { NetworkTasks } from './network-tasks.js';

export interface DnsOptions {
  /** The address to listen on, as `host:port`. */
  readonly listen: string;
  readonly domains: readonly string[];
  readonly ttlSeconds: number;
  readonly maxStaleSeconds: number;
  readonly clients: 'any' | 'cluster';
  readonly allow: readonly string[];
  readonly logger: Logger;
}

const NAME_LIMIT = 255;

/** Resolves the cluster's names for this master's DNS listener and for its agents. It does nothing until its first use. */
export class NameService {
  private readonly replica: Replica;
  private readonly directory: ServiceDirectory;
  private readonly names: ClusterNames;
  private readonly freshness: DnsFreshness;
  private readonly feed: AgentFeed;
  private stopNames: (() => void) | null = null;

  constructor(replica: Replica, directory: ServiceDirectory, view: OrchestratorView) {
    this.replica = replica;
    this.directory = directory;
    this.names = new ClusterNames(replica, directory);
    this.freshness = new DnsFreshness(replica);
    const tasks = new NetworkTasks(replica, view);
    this.feed = new AgentFeed(directory, tasks, () => this.catchUp().then(() => tasks.refresh()));
  }

  /** Serves DNS, and resolves with a function that stops it. Rejects with PORT_IN_USE or CONFIG. */
  async listen(
    { maxStaleSeconds, clients, allow, ...options }: DnsOptions,
    timers: Timers,
  ): Promise<() => void> {
    const lookup = async (name: string): Promise<readonly DnsEndpoint[] | null> => {
      const found = this.freshness.ageMs > maxStaleSeconds * 1000 ? null : await this.lookup(name);
      return found ?? this.lookupCurrent(name);
    };
    const admits =
      clients === 'cluster' ? clusterClients(() => clusterHosts(this.replica), allow) : () => true;
    const stops = [await listenForDns({ ...options, lookup, admits }), this.freshness.start(timers)];
    return () => stops.forEach((stop) => stop());
  }

  /** Answers an agent's request to resolve a DNS name, or to get the catalogue's changes, with an encoded reply. */
  async answer(agentId: AgentId, question: NamesQuestion): Promise<Uint8Array> {
    if (question.kind === 'catalogue') return this.feed.changeSince(agentId, question.digest);
    if (question.name.length > NAME_LIMIT)
      throw new TepuiError('INVALID_ARGUMENT', 'this is too long for a DNS name');
    const found = await this.lookupCurrent(question.name);
    const endpoints = (found ?? []).map(({ host, port = 0 }) => ({ host, port }));
    return NAME_RECORDS.encode({ exists: found !== null, endpoints });
  }

  stop(): void {
    this.stopNames?.();
  }

  private lookup(name: string): Promise<readonly DnsEndpoint[] | null> {
    this.stopNames ??= this.names.start();
    return this.names.lookup(name);
  }

  /** Looks a name up after catching up with the leader. Only such a lookup may say that a name does not exist. */
  private async lookupCurrent(name: string): Promise<readonly DnsEndpoint[] | null> {
    await this.catchUp();
    return this.lookup(name);
  }

  private async catchUp(): Promise<void> {
    await this.freshness.catchUp();
    await this.directory.refreshFully();
  }
}
