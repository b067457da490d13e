export { openFiles, openFilesLimit } from './descriptors.js';
export { METRICS_TYPE, renderMetrics } from './expose.js';
export {
  samplesByLabel,
  buildFamilies,
  type MetricFamily,
  type MetricDefinition,
  type MetricSample,
} from './family.js';
export { Histogram, LONG_BUCKETS_MS } from './histogram.js';
export {
  HOST_METRICS,
  replacementDueMs,
  hostFacts,
  hostFamilies,
  lifetimeMsOf,
  type HostMetrics,
  type HostSource,
} from './host.js';
export { PROCESS_METRICS, processFamilies, sampleLoopDelay } from './process.js';
export { rebootDueSinceMs } from './reboot-due.js';
export { RecentHistogram } from './recent-histogram.js';
export { ShortageLog } from './shortages/log.js';
export { defaultMinFreeMemMb, assessMemory, measureDisks } from './shortages/measure.js';
export {
  recordOomKill,
  recordMeasurements,
  type HostMemory,
  type Measurements,
  type ReachedLimit,
} from './shortages/shortages.js';
export { SAMPLE_MS, everySample } from './sample-times.js';
