// Turns a master's `listen.zookeeper`, `listen.zookeeperPlain` and `listen.zookeeperTls` into the listener's ports.
import type { ExtraZooKeeperPorts } from '../../cluster/master/index.js';
import type { ClientPortOptions } from '../../cluster/zookeeper/index.js';
import { isLoopback, parseAddress } from './addresses.js';
import type { LoadedTls } from './certificates.js';
import { listenOf } from './config/listeners.js';
import type { ListenerName } from './config/listeners.js';
import type { MasterConfig } from './config/master-config.js';
import type { LocalUserChecks } from './open-listeners.js';
import type { Secrets } from './secrets.js';

export interface ConfiguredPort extends ClientPortOptions {
  /** The files to watch for renewals. */
  readonly loaded: LoadedTls | null;
}

export function zooKeeperPortsOf(
  config: MasterConfig,
  secrets: Secrets,
  checks: LocalUserChecks,
): ConfiguredPort[] {
  const listen = listenOf(config);
  const port = (name: ListenerName, loaded: LoadedTls | null, alsoPlain = false): ConfiguredPort[] => {
    const address = listen[name];
    const tls = loaded?.material ?? null;
    return address === null
      ? []
      : [{ ...parseAddress(address), tls, alsoPlain, loaded, check: checks[name] }];
  };
  // `conf` shows the first port of each kind, so those that stand for `clientPort` and `secureClientPort` come first.
  return [
    ...port('zookeeperPlain', config.zookeeper.portUnification ? secrets.zookeeperOwnTls : null, true),
    ...port('zookeeperTls', secrets.zookeeperOwnTls),
    ...port('zookeeper', secrets.zookeeperTls),
  ];
}

export function advertisedExtraPorts(config: MasterConfig): ExtraZooKeeperPorts {
  const { zookeeperPlain, zookeeperTls } = { ...listenOf(config), ...config.advertise };
  return { plain: zookeeperPlain ?? '', tls: zookeeperTls ?? '' };
}

export function plainPortWarnings(config: MasterConfig): string[] {
  const address = listenOf(config).zookeeperPlain;
  if (address === null || isLoopback(address)) return [];
  const skipped = config.zookeeper.requireCertificate ? ', and its clients need no certificate' : '';
  return [
    `listen.zookeeperPlain: znodes, passwords and tokens cross the network in the clear at ${address}${skipped}`,
  ];
}
