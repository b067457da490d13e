import type { ConnectionDecoder, DecodedMessage } from '../client-traffic/decoder.js';
import { GrpcDecoder } from '../client-traffic/grpc-decoder.js';
import { HttpDecoder } from '../client-traffic/http-decoder.js';
import { ZooKeeperDecoder } from '../client-traffic/zookeeper-decoder.js';
import { LinkProxy, type ConnectionTap } from './proxy.js';

export const PROTOCOLS = ['grpc', 'zookeeper', 'http'] as const;

const DECODERS = { grpc: GrpcDecoder, zookeeper: ZooKeeperDecoder, http: HttpDecoder };

export type ClientProtocol = (typeof PROTOCOLS)[number];

/** The addresses at which a replica reaches the masters, as `host:port` and in the order of the masters' ids. */
export type ReplicaEndpoints = Readonly<Record<ClientProtocol, readonly string[]>>;

/** The path from one replica of the user's program to one listener of one master. */
interface ReplicaLink {
  readonly replica: string;
  readonly master: string;
  readonly protocol: ClientProtocol;
}

/** One connection of a replica. All its events carry the same object. */
export interface ReplicaConnection extends ReplicaLink {
  /** The ids of the sessions that the replica has used on it. */
  readonly sessions: ReadonlySet<string>;
  /** The keys of the gRPC znode sessions that the replica has opened or used on it. */
  readonly znodeSessionKeys: ReadonlySet<string>;
  /** Whether a framework is subscribed on it, or a `Scheduler` that is no standby is attached on it. */
  readonly isSubscribed: boolean;
  /** Whether a `Scheduler` has submitted a task or asked for a result on it. */
  readonly hasSchedulerWork: boolean;
}

/** After `undecodable`, a connection's only further event is `closed`. */
export type ReplicaTraffic = DecodedMessage | { readonly kind: 'opened' | 'undecodable' | 'closed' };

type TrafficListener = (connection: ReplicaConnection, event: ReplicaTraffic) => void;

/** The proxies through which the replicas of the user's program reach the masters. Each replica has its own. */
export class ReplicaProxies {
  private readonly links: readonly (ReplicaLink & { readonly proxy: LinkProxy })[];
  /** The open connections. */
  private readonly connections: Set<ReplicaConnection> = new Set();
  private readonly listeners: Set<TrafficListener> = new Set();

  /** `targets` maps each master's id to the port of its listener. `takePort` returns a free port for a proxy. */
  constructor(
    replicas: readonly string[],
    masters: readonly string[],
    targets: Readonly<Record<ClientProtocol, ReadonlyMap<string, number>>>,
    takePort: () => number,
  ) {
    this.links = replicas.flatMap((replica) => {
      const proxyPorts = new Map<number, number>();
      return PROTOCOLS.flatMap((protocol) =>
        masters.map((master) => {
          const link = { replica, master, protocol };
          const target = targets[protocol].get(master)!;
          const proxy = new LinkProxy(takePort(), target, () => this.newTap(link, proxyPorts));
          proxyPorts.set(target, proxy.port);
          return { ...link, proxy };
        }),
      );
    });
  }

  async open(): Promise<void> {
    await Promise.all(this.links.map(({ proxy }) => proxy.open()));
  }

  close(): void {
    for (const { proxy } of this.links) proxy.close();
  }

  /** Returns the proxies of these replicas, for the given protocols. */
  of(replicas: readonly string[], protocols: readonly ClientProtocol[] = PROTOCOLS): LinkProxy[] {
    return this.links
      .filter(({ replica, protocol }) => replicas.includes(replica) && protocols.includes(protocol))
      .map(({ proxy }) => proxy);
  }

  /** Returns how many connections these replicas have open. */
  connectionCount(replicas: readonly string[], protocols: readonly ClientProtocol[] = PROTOCOLS): number {
    return this.connectionsOf(replicas, protocols).length;
  }

  /** Returns whether one of these replicas is subscribed as a framework. */
  hasSubscription(replicas: readonly string[]): boolean {
    return this.subscriptionsOf(replicas).length > 0;
  }

  /** Returns the open connections on which these replicas are subscribed as frameworks. */
  subscriptionsOf(replicas: readonly string[]): ReplicaConnection[] {
    return this.connectionsOf(replicas, PROTOCOLS).filter(({ isSubscribed }) => isSubscribed);
  }

  /**
   * Returns the masters on which these replicas have a subscription or a session, those with a subscription first. If there
   * are none, it returns the masters of all open connections.
   */
  mastersOf(replicas: readonly string[]): string[] {
    const all = this.connectionsOf(replicas, PROTOCOLS);
    const withSession = all.filter(
      ({ sessions, znodeSessionKeys }) => sessions.size + znodeSessionKeys.size > 0,
    );
    const used = [...this.subscriptionsOf(replicas), ...withSession];
    return [...new Set((used.length > 0 ? used : all).map(({ master }) => master))];
  }

  /** Returns the ids of the sessions that these replicas have used on their open connections. */
  sessionsOf(replicas: readonly string[], protocols: readonly ClientProtocol[]): string[] {
    return [...new Set(this.connectionsOf(replicas, protocols).flatMap(({ sessions }) => [...sessions]))];
  }

  /** Returns the keys of the gRPC znode sessions that these replicas have used on their open connections. */
  znodeSessionKeysOf(replicas: readonly string[]): string[] {
    return [...new Set(this.connectionsOf(replicas, PROTOCOLS).flatMap((one) => [...one.znodeSessionKeys]))];
  }

  /**
   * Calls `listener` with the events of all connections, until the returned function is called. A call is reported
   * before its reply can pass the proxy.
   */
  onTraffic(listener: TrafficListener): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  endpointsFor(replica: string): ReplicaEndpoints {
    const addresses = (protocol: ClientProtocol) =>
      this.of([replica], [protocol]).map(({ port }) => `127.0.0.1:${port}`);
    return { grpc: addresses('grpc'), zookeeper: addresses('zookeeper'), http: addresses('http') };
  }

  private connectionsOf(
    replicas: readonly string[],
    protocols: readonly ClientProtocol[],
  ): ReplicaConnection[] {
    return [...this.connections].filter(
      ({ replica, protocol }) => replicas.includes(replica) && protocols.includes(protocol),
    );
  }

  private newTap(link: ReplicaLink, proxyPorts: ReadonlyMap<number, number>): ConnectionTap {
    const connection = {
      ...link,
      sessions: new Set<string>(),
      znodeSessionKeys: new Set<string>(),
      isSubscribed: false,
      hasSchedulerWork: false,
    };
    const emit = (event: ReplicaTraffic): void => {
      if (event.kind === 'session') connection.sessions.add(event.session);
      if (event.kind === 'znode-session') connection.znodeSessionKeys.add(event.key);
      if (event.kind === 'notice' && ['subscribed', 'error'].includes(event.notice.kind))
        connection.isSubscribed = event.notice.kind === 'subscribed';
      if (event.kind === 'work' || event.kind === 'watch') connection.hasSchedulerWork = true;
      if (event.kind === 'unsubscribed') connection.isSubscribed = false;
      for (const listener of this.listeners) listener(connection, event);
    };
    const decoder: ConnectionDecoder = new DECODERS[link.protocol](emit);
    let isDecodable = true;
    const decode = (direction: 'fromClient' | 'fromMaster', bytes: Buffer): void => {
      try {
        if (isDecodable) decoder[direction](bytes);
      } catch {
        // A program may send anything, such as the four-letter word `ruok`. The master answers that itself.
        isDecodable = false;
        emit({ kind: 'undecodable' });
      }
    };
    this.connections.add(connection);
    emit({ kind: 'opened' });
    return {
      request: (bytes) => {
        decode('fromClient', bytes);
        return bytes;
      },
      reply: (bytes) => {
        decode('fromMaster', bytes);
        // A gRPC client keeps the addresses that it was given, unless it asks for others.
        return link.protocol === 'grpc' ? bytes : withProxyPorts(bytes, proxyPorts);
      },
      closed: () => {
        decoder.close?.();
        this.connections.delete(connection);
        emit({ kind: 'closed' });
      },
    };
  }
}

/**
 * Replaces the masters' ports in a reply with those of their proxies. A client would otherwise bypass the proxies once
 * it has read `/mesos` or `/zookeeper/config`, or followed a redirect. All leased ports have five digits, so the lengths
 * in the reply stay right.
 */
export function withProxyPorts(bytes: Buffer, proxyPorts: ReadonlyMap<number, number>): Buffer {
  const text = bytes
    .toString('latin1')
    .replaceAll(/(?<=127\.0\.0\.1:|"port":)\d{5}(?!\d)/g, (port) =>
      String(proxyPorts.get(Number(port)) ?? port),
    );
  return Buffer.from(text, 'latin1');
}
