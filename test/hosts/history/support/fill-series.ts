import { formatSamples, volumeLabel, type HistoryStore } from '../../../../lib/workloads/history/index.js';
import { SAMPLE_MS } from '../../../../lib/cluster/metrics/index.js';

const MB = 2 ** 20;
const DAY_MS = 86_400_000;

export interface Filling {
  readonly hosts?: readonly string[];
  /** The services, with one task each. `route` is a host name, and `volumeId` the name of a volume's directory. */
  readonly services?: readonly {
    name: string;
    role: string;
    host: string;
    route?: string;
    volumeId?: string;
  }[];
  readonly days?: number;
  readonly untilMs?: number;
}

/** Stores `samplesAt` for each sample time after `sinceMs`, and makes them visible. */
export async function insertSamples(
  store: HistoryStore,
  sinceMs: number,
  untilMs: number,
  samplesAt: (timeMs: number) => string,
): Promise<void> {
  let text = '';
  for (let timeMs = sinceMs - (sinceMs % SAMPLE_MS) + SAMPLE_MS; timeMs <= untilMs; timeMs += SAMPLE_MS) {
    text += samplesAt(timeMs);
    if (text.length < 2 * MB && timeMs + SAMPLE_MS <= untilMs) continue;
    await store.insert(text, { timeoutMs: 120_000 });
    text = '';
  }
  await store.read('/internal/force_flush', {}, { timeoutMs: 120_000 });
}

/**
 * Fills a store with invented samples that follow a daily wave. There is one OOM kill five hours before the end, and a
 * gap from 18 to 10 hours before.
 */
export function fillSeries(
  store: HistoryStore,
  { hosts = [], services = [], days = 30, untilMs = Date.now() }: Filling,
): Promise<void> {
  return insertSamples(store, untilMs - days * DAY_MS, untilMs, (timeMs) => {
    const hoursAgo = (Math.floor((untilMs - timeMs) / SAMPLE_MS) * SAMPLE_MS) / 3_600_000;
    if (hoursAgo >= 10 && hoursAgo < 18) return '';
    const load = 0.5 + 0.3 * Math.sin((2 * Math.PI * timeMs) / DAY_MS) + 0.1 * Math.sin(timeMs / 170_000);
    const [isKill, diskMb] = [hoursAgo === 5, Math.round(800 - hoursAgo)];
    const memory = (isKill ? 256 : Math.round(80 + 40 * load)) * MB;
    const ofHost = {
      cpus: 2 * load,
      cpus_reserved: 2,
      cpus_total: 4,
      memory_bytes: 20 * memory,
      memory_reserved_bytes: 4096 * MB,
      memory_total_bytes: 8192 * MB,
      disk_bytes: 40 * diskMb * MB,
      disk_total_bytes: 81_920 * MB,
    };
    const ofService = {
      tasks: 1,
      oom_kills: Number(isKill),
      cpus: load / 4,
      cpus_reserved: 0.5,
      memory_bytes: memory,
      memory_reserved_bytes: 256 * MB,
      memory_limit_bytes: 256 * MB,
      task_cpus: load / 4,
      task_cpus_reserved: 0.5,
      task_memory_bytes: memory,
      task_memory_reserved_bytes: 256 * MB,
    };
    const ofRoute = {
      requests_per_second: 20 * load,
      client_errors_per_second: load / 2,
      server_errors_per_second: isKill ? 3 : 0,
      response_ms_per_second: 900 * load * load,
    };
    const ofVolume = { disk_bytes: diskMb * MB, disk_total_bytes: 1024 * MB };
    return [
      ...hosts.map((host) => formatSamples('host', { host }, ofHost, timeMs)),
      ...services.flatMap(({ name, role, host, route, volumeId }) => [
        formatSamples('workload', { host, kind: 'service', role, name }, ofService, timeMs),
        route ? formatSamples('route', { host, kind: 'service', role, name, route }, ofRoute, timeMs) : '',
        volumeId
          ? formatSamples('volume', { host, role, volume: volumeLabel(volumeId) }, ofVolume, timeMs)
          : '',
      ]),
    ].join('');
  });
}
