export { fileNumber, logOrigin, ownerKey, type SourceFields, type StoredLine } from './lines.js';
export type { HistoryPlan, RouteOwners } from './plan.js';
export { StoreSet } from './store-set.js';
export { HistoryStore, type StoreAddress, type StoreKind, type StoreState } from './store.js';
export { ShippingSwitch, type Shipping } from './shipping-switch.js';
export {
  KEY_PATTERN,
  MOST_TASKS,
  keyAfter,
  keyBefore,
  keyTimeMs,
  mergeMatches,
  requestKey,
  sortKey,
} from './search.js';
export type { LogMatch, Matches, PageRange, SearchQuestion, TargetsAnswer, TaskSelector } from './search.js';
export { fromSearchCall, toSearchCall } from './search-call.js';
export { SampleSender } from './sample-sender.js';
export {
  formatSamples,
  sampleName,
  volumeLabel,
  type SampleLabels,
  type SampleSource,
  type SampleValues,
} from './samples.js';
