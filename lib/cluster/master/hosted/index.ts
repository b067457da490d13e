export { HostedFrameworks, type HostedAgent } from './frameworks.js';
export { HeldOffers, type HostedLaunch } from './held-offers.js';
export type { DemandAmounts, HostedDemand } from '../offers/types.js';
export { answerWrite, inverseOffers, withDrainReason } from '../maintenance/index.js';
export { INVERSE_OFFER_NAMESPACE, parseInverseOfferKey } from '../maintenance/index.js';
export { compileCost } from '../allocator/regex-cost.js';
export { UidMissing } from '../scheduler/owner-uids.js';
export { updateStatus } from '../scheduler/statuses.js';
