import { readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { DAY_MS, FLOATING_LABELS, type Logger } from '../../base/primitives/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { assignedIpv6 } from '../../protocol/net/index.js';
import {
  CertificateAuthority,
  KeyFile,
  issueToFiles,
  renewalIntervalMs,
  type KeyRing,
  type KeySet,
} from '../../cluster/pki/index.js';
import { parseAddress } from './addresses.js';
import { listenOf } from './config/listeners.js';
import type { MasterConfig } from './config/master-config.js';
import { DEFAULT_LIFETIME_MS } from './config/tls.js';
import { keysDirOf } from './master-keys.js';

const CHECK_MS = 1_000;
const RETRY_MS = 10_000;
const CA_WARNING_MS = 180 * DAY_MS;

/** Null unless the cluster runs its own CA. */
export function managedLifetimeMs({ tls }: MasterConfig): number | null {
  return tls?.managed === true ? (tls.lifetimeMs ?? DEFAULT_LIFETIME_MS) : null;
}

/** Every name and address under which a client may reach this master. */
function hostsOf(config: MasterConfig): string[] {
  const addresses = [
    ...Object.values(listenOf(config)),
    ...Object.values(config.advertise),
    config.members[config.id],
  ];
  const hosts = addresses.flatMap((address) =>
    typeof address === 'string' ? [parseAddress(address).host] : [],
  );
  const floating: readonly string[] = Object.values(FLOATING_LABELS);
  const floatingIpv6 = assignedIpv6().flatMap((one) => (one.isFloating ? one.address : []));
  const local = (): string[] =>
    Object.entries(networkInterfaces()).flatMap(([label, list = []]) =>
      list.flatMap(({ address, scopeid }) =>
        scopeid || floating.includes(label) || floatingIpv6.includes(address) ? [] : [address],
      ),
    );
  const named = hosts.flatMap((host) => (host === '0.0.0.0' || host === '::' ? local() : [host]));
  const own = /^[\w.-]+$/.test(hostname()) ? [hostname()] : [];
  return [...new Set([...named, ...own, 'localhost', '127.0.0.1', ...(config.tls?.names ?? [])])];
}

/** A master has the CA's key, so it needs no other process for a certificate, however long it was down. */
export async function issueMasterCertificate(config: MasterConfig, keys?: KeySet): Promise<void> {
  const lifetimeMs = managedLifetimeMs(config);
  if (lifetimeMs === null) return;
  const order = {
    name: config.id,
    hosts: hostsOf(config),
    files: config.tls!,
    nowMs: Date.now(),
    lifetimeMs,
  };
  await issueToFiles(keys ?? new KeyFile(keysDirOf(config)).read(), { kind: 'master', ...order });
}

/** Renews a running master's certificate when it is due, and when the CAs change. */
export class MasterRenewal {
  private readonly config: MasterConfig;
  private readonly ring: KeyRing;
  private readonly logger: Logger;
  private failure: string | null = null;

  constructor(config: MasterConfig, ring: KeyRing, logger: Logger) {
    this.config = config;
    this.ring = ring;
    this.logger = logger;
  }

  /** `renewed` is called once the files have changed. Returns a function that stops it. */
  start(renewed: () => void): () => void {
    const lifetimeMs = managedLifetimeMs(this.config);
    if (lifetimeMs === null) return () => undefined;
    const intervalMs = renewalIntervalMs(lifetimeMs);
    // By the wall clock, which also counts the time that the host was suspended.
    let issued = { atMs: SYSTEM.clock.wallMs(), waitMs: intervalMs };
    let busy = false;
    // The ring may have changed while the master started.
    let changed =
      new CertificateAuthority(this.ring.keys).bundle !== readFileSync(this.config.tls!.ca, 'utf8');
    const check = async (): Promise<void> => {
      const atMs = SYSTEM.clock.wallMs();
      if (busy || (!changed && Math.abs(atMs - issued.atMs) < issued.waitMs)) return;
      [busy, changed] = [true, false];
      await this.renew();
      if (this.failure === null) renewed();
      issued = { atMs, waitMs: this.failure === null ? intervalMs : Math.min(intervalMs, RETRY_MS) };
      busy = false;
      await check();
    };
    this.ring.onChange(() => {
      changed = true;
      void check();
    });
    const timer = setInterval(() => void check(), CHECK_MS);
    return () => clearInterval(timer);
  }

  warnings(): string[] {
    if (managedLifetimeMs(this.config) === null) return [];
    if (this.failure !== null) return [`${this.config.id} cannot renew its certificate: ${this.failure}`];
    const { expiresMs } = new CertificateAuthority(this.ring.keys);
    if (expiresMs - SYSTEM.clock.wallMs() > CA_WARNING_MS) return [];
    return [`the cluster's CA expires on ${new Date(expiresMs).toISOString()}: run \`tepui keys rotate ca\``];
  }

  private async renew(): Promise<void> {
    try {
      await issueMasterCertificate(this.config, this.ring.keys);
      this.failure = null;
    } catch (error) {
      this.failure = (error as Error).message;
      this.logger.warn({ err: error }, 'the certificate could not be renewed');
    }
  }
}
