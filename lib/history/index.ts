export { fileNumber, originOf, ownerKey, type SourceFields, type StoredLine } from './lines.js';
export type { HistoryPlan, RouteOwners } from './plan.js';
export { StoreSet } from './store-set.js';
export { Store, type StoreAddress, type StoreKind, type StoreState } from './store.js';
export { ShippingSwitch, type Shipping } from './shipping-switch.js';
