/** Sends logs to the history stores. Import this module only while history is on, to save memory. */
export { FileLog, fileStamp, type LogFiles, type LogFileSegment } from './file-log.js';
export { dropMarker } from './encode.js';
export type { ShipmentBatch, ShippedLog, ShippingPosition } from './log.js';
export { processLog } from './process-log.js';
export { Shipper } from './shipper.js';
