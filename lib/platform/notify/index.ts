/** Sends the doctor's findings and heartbeats to the operator's receivers. */
export { notificationsHandlers } from './handlers.js';
export { Notifier } from './notifier.js';
export type { Headline, FindingNotice, Observation } from './problems.js';
export { ADDRESS as RECEIVER_ADDRESS_PREFIX, failingReceivers, receiverDeletions } from './records.js';
