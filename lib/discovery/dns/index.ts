import type { Replica } from '../../replica/index.js';
import { parseAddress } from '../../net/index.js';
import type { ServiceDirectory } from '../directory.js';
import { ClusterNames } from './cluster-names.js';
import { hostNameResolver } from './host-names.js';
import { Responder } from './responder.js';
import { DnsServer } from './server.js';

export interface DnsOptions {
  /** `host:port` */
  readonly listen: string;
  readonly domains: readonly string[];
  readonly ttlSeconds: number;
  readonly replica: Replica;
  readonly directory: ServiceDirectory;
}

/** Serves DNS until the result is called. Rejects with PORT_IN_USE or CONFIG. */
export async function startDns({
  listen,
  domains,
  ttlSeconds,
  replica,
  directory,
}: DnsOptions): Promise<() => void> {
  const names = new ClusterNames(replica, directory);
  const lookup = names.lookup.bind(names);
  const server = new DnsServer(new Responder({ domains, ttlSeconds, lookup, resolve: hostNameResolver() }));
  const { host, port } = parseAddress(listen);
  const stopNames = names.start();
  await server.start(host, port);
  return () => {
    server.stop();
    stopNames();
  };
}
