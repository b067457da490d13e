import path from 'node:path';
import type { Shipping } from '../../../workloads/history/index.js';
import { Shipper, processLog } from '../../../workloads/history/ship/index.js';
import type { ObservedMaster } from '../source.js';
import type { Recorder } from '../timeline/recorder.js';
import { EventLog } from './event-log.js';

/** Creates the shipper that sends the master's own log and the timeline to the history stores. */
export function masterShipping(
  { replica, host, clock, timers, logger }: ObservedMaster,
  recorder: Recorder,
): Shipping {
  const shipper = new Shipper({
    positionsFile: path.join(host.dataDir, 'history-positions.json'),
    clock,
    timers,
    logger,
  });
  const events = new EventLog(recorder.history.newest(() => true));
  shipper.add(events);
  shipper.add(
    processLog(path.join(host.dataDir, 'log.jsonl'), { source: 'master', host: replica.memberId }, clock),
  );
  recorder.onEvent = (event) => events.add(event);
  return { shipper, detach: () => void (recorder.onEvent = undefined) };
}
