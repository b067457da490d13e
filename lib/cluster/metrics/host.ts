// The facts that both masters and agents measure about their host, for metrics and for `tepui doctor`.
import { X509Certificate } from 'node:crypto';
import { readFile, statfs } from 'node:fs/promises';
import { toolCounts } from '../../base/tools/index.js';
import type { api } from '../../protocol/wire/index.js';
import { samplesByLabel, buildFamilies, type MetricFamily, type MetricDefinition } from './family.js';
import type { Histogram } from './histogram.js';
import { rebootDueSinceMs } from './reboot-due.js';

export type HostMetrics = Omit<
  api.HostReport,
  'checked' | 'failing' | 'fault' | 'network' | 'images' | 'firewall' | 'copies' | 'volumes'
>;

export interface HostSource {
  readonly release: string;
  readonly dataDir: string;
  /**
   * The paths of the certificate and the CA bundle, and whether Tepui renews the certificate itself. Null without TLS.
   */
  readonly tls: { readonly cert: string; readonly ca: string; readonly managed?: boolean | undefined } | null;
  /** The paths of the certificate and the CA bundle that a master has for ZooKeeper clients alone. */
  readonly zookeeperTls?: { readonly cert?: string | undefined; readonly ca?: string | undefined };
}

export const HOST_METRICS = {
  tepui_build_info: {
    type: 'gauge',
    labels: ['release', 'component'],
    help: 'Always 1; the component is master or agent',
  },
  tepui_event_loop_delay_seconds: {
    type: 'histogram',
    help: 'How late a timer fires, sampled twice a second',
  },
  tepui_disk_free_bytes: { type: 'gauge', help: "Free space on the data directory's file system" },
  tepui_disk_size_bytes: { type: 'gauge', help: 'Size of the file system of the data directory' },
  tepui_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    labels: ['file'],
    help: 'When the certificate or its CA expires',
  },
  tepui_certificate_due_timestamp_seconds: {
    type: 'gauge',
    labels: ['file'],
    help: 'When the certificate or its CA should have been replaced',
  },
  tepui_tool_runs_total: {
    type: 'counter',
    labels: ['tool', 'result'],
    help: "Runs of the host's tools, such as `nft`: ok, failed, cancelled, or killed for passing a limit",
  },
  tepui_tool_seconds_total: { type: 'counter', labels: ['tool'], help: 'Time spent in runs of host tools' },
  tepui_tool_stuck_processes: {
    type: 'gauge',
    labels: ['tool'],
    help: 'Killed tools that still hang in the kernel',
  },
} as const satisfies Record<string, MetricDefinition>;

const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const WARNING_MS = 30 * 86_400_000;
/** The cluster's own CA backdates a certificate: its validity starts this long before the time of issue. */
const BACKDATED_MS = 3_600_000;

/**
 * Measures the host's disk space, certificate dates and pending reboot. An unreadable certificate is left out, and an
 * unreadable disk is reported as 0 bytes.
 */
export async function hostFacts({ release, dataDir, tls, zookeeperTls }: HostSource): Promise<HostMetrics> {
  const disk = await statfs(dataDir).catch(() => ({ bavail: 0, blocks: 0, bsize: 0 }));
  const certificates = (await Promise.all([tls ?? {}, zookeeperTls ?? {}].map(readTlsDates))).flat();
  const dueMs = await rebootDueSinceMs();
  return {
    release,
    ...(dueMs !== null && { reboot_due_since_ms: dueMs }),
    disk_free_bytes: disk.bavail * disk.bsize,
    disk_bytes: disk.blocks * disk.bsize,
    certificates,
  };
}

async function readTlsDates(
  files: NonNullable<HostSource['zookeeperTls']> & { readonly managed?: boolean | undefined },
): Promise<api.HostCertificate[]> {
  const [chain, bundle] = await Promise.all([
    files.cert === undefined ? [] : readCertificateDates(files.cert, files.managed === true),
    files.ca === undefined ? [] : readCertificateDates(files.ca, false),
  ]);
  // During a CA rotation the bundle holds both the old and the new CA, so report the CA that expires last.
  const authority = bundle.toSorted((a, b) => b.until_ms - a.until_ms)[0];
  return [chain[0], authority].filter((one) => one !== undefined);
}

async function readCertificateDates(file: string, renewed: boolean): Promise<api.HostCertificate[]> {
  try {
    return Array.from((await readFile(file, 'utf8')).matchAll(PEM), ([pem]) => {
      const { validFrom, validTo } = new X509Certificate(pem);
      return {
        file,
        from_ms: Math.max(0, Date.parse(validFrom)),
        until_ms: Math.max(0, Date.parse(validTo)),
        renewed,
      };
    });
  } catch {
    return [];
  }
}

/** Returns the time from the certificate's issue to its expiry, without the backdating by the cluster's own CA. */
export function lifetimeMsOf({ from_ms, until_ms, renewed }: api.HostCertificate): number {
  return Math.max(0, until_ms - from_ms - (renewed ? BACKDATED_MS : 0));
}

/**
 * Returns the time at which the certificate should have been replaced: 30 days before it expires, or when a third of
 * its lifetime is left, whichever is later. For a certificate that Tepui renews itself the fraction is a quarter, which
 * it reaches only after missing its renewals.
 */
export function replacementDueMs(certificate: api.HostCertificate): number {
  return (
    certificate.until_ms - Math.min(WARNING_MS, lifetimeMsOf(certificate) / (certificate.renewed ? 4 : 3))
  );
}

export function hostFamilies(
  component: 'master' | 'agent',
  facts: HostMetrics,
  loopDelay: Histogram,
): MetricFamily[] {
  // The certificate and its CA may be in the same file. Keep only the first entry of each file, because the file is the
  // samples' only label.
  const certificates = [...new Map(facts.certificates.toReversed().map((one) => [one.file, one])).values()];
  const tools = [...toolCounts()];
  return buildFamilies(HOST_METRICS, {
    tepui_tool_runs_total: tools.flatMap(([tool, { runs }]) =>
      Object.entries(runs).map(([result, count]) => [{ tool, result }, count] as const),
    ),
    tepui_tool_seconds_total: samplesByLabel(
      'tool',
      tools.map(([tool, { seconds }]) => [tool, seconds]),
    ),
    tepui_tool_stuck_processes: samplesByLabel(
      'tool',
      tools.map(([tool, { stuck }]) => [tool, stuck.size]),
    ),
    tepui_build_info: [[{ release: facts.release, component }, 1]],
    tepui_event_loop_delay_seconds: loopDelay,
    tepui_disk_free_bytes: facts.disk_free_bytes,
    tepui_disk_size_bytes: facts.disk_bytes,
    tepui_certificate_expiry_timestamp_seconds: certificates.map((one) => [
      { file: one.file },
      one.until_ms / 1000,
    ]),
    tepui_certificate_due_timestamp_seconds: certificates.map((one) => [
      { file: one.file },
      replacementDueMs(one) / 1000,
    ]),
  });
}
