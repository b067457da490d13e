// Assigns service ports, on the leader, to the Marathon apps that an earlier release stored without them.
import type { Logger, TimerHandle } from '../../../base/primitives/index.js';
import { updateRecords } from '../../../consensus/replica/index.js';
import type { StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import type { Write } from '../engine/core.js';
import { NAMESPACE, encodeRecord, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { jsonOf } from '../api/digest.js';
import type { ApiParts } from '../api/parts.js';
import { liveRecord } from '../api/references.js';
import { lacksServicePorts, withServicePorts } from '../api/service-ports.js';

const RETRY_MS = 2000;
const BYTES_PER_COMMIT = 256 << 10;

function isLacking(world: World, owner: Owner): boolean {
  const desired = owner.startsWith('service/') ? liveRecord(world, owner) : null;
  return desired !== null && lacksServicePorts(world, desired.spec);
}

/** Starts giving service ports to stored apps, and returns the function that stops it. It has no timer while no app lacks a port. */
export function numberStoredApps({ replica, view, timers }: ApiParts, logger: Logger): () => void {
  const lacking = new Set<Owner>();
  let timer: TimerHandle | null = null;
  let isStopped = false;
  let lastFault = '';

  const nextCommit = (stateMachine: StateMachine): RecordWrite[] => {
    const world = view.world();
    const batch: Write[] = [];
    let bytes = 0;
    for (const key of lacking) {
      if (!isLacking(world, key)) continue;
      const value = liveRecord(world, key)!;
      batch.push({ key, value });
      if ((bytes += jsonOf(value.spec).length) > BYTES_PER_COMMIT) break;
    }
    const { writes, guard } = withServicePorts(stateMachine, world, batch);
    const own = writes.map(({ key, value }) => ({
      namespace: NAMESPACE,
      key,
      expectedVersion: world.record(key)!.version,
      value: encodeRecord(value!),
    }));
    return [...own, ...guard];
  };
  const attempt = async (): Promise<void> => {
    let delayMs = RETRY_MS;
    try {
      if (replica.status().role === 'leader') {
        await updateRecords(replica, nextCommit);
        delayMs = 0;
      }
    } catch (error) {
      const { message } = error as Error;
      if (message !== lastFault) logger.warn({ error: message }, 'stored apps have no service ports yet');
      lastFault = message;
    }
    timer = null;
    review([...lacking], delayMs);
  };
  const review = (owners: Iterable<Owner>, delayMs = 0): void => {
    if (isStopped) return;
    const world = view.world();
    for (const owner of owners) {
      if (isLacking(world, owner)) lacking.add(owner);
      else lacking.delete(owner);
    }
    if (lacking.size > 0) timer ??= timers.after(delayMs, () => void attempt());
  };
  // Listen for changes without scanning first, since the view reports every service when it loads.
  const forget = view.listen(review);
  return () => {
    isStopped = true;
    forget();
    timer?.cancel();
  };
}
