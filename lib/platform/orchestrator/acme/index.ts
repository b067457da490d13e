/** The stored state of ACME, which the issuer and the claims of host names share. */
export {
  ORDER_WINDOW_MS,
  isSpent,
  ordersAt,
  withAttempt,
  withCertificate,
  withFailure,
  withHolder,
  withoutCertificate,
  type HostRecord,
} from './history.js';
export {
  NAMESPACE,
  accountThumbprint,
  accountWrite,
  hostWrite,
  readAccount,
  readHost,
  readTxtRecords,
  readZone,
  readZones,
  recordedHosts,
  secretDeletion,
  txtWrite,
  zoneWrite,
  type Account,
  type AcmeSettings,
} from './records.js';
export { findZone, zoneFault, type TxtRecord, type Zone } from './zones.js';
