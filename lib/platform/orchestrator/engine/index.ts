/** The parts of the engine that the backups module imports. */
export { WAITING_PART, type Desired, type WaitingRecord, type Write } from './core.js';
export { NAMESPACE, encodeRecord, ownerOf, partKey, splitOwner, type Owner } from './records.js';
export {
  Mirror,
  isHeard,
  isLost,
  takesTasks,
  type EngineAgent,
  type StoredRecord,
  type World,
} from './world.js';
