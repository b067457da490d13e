// A master records that its host is shutting down, since the host may have no agent to do so. It deletes the record after
// its restart.
import { repeat, utf8Encode } from '../../base/primitives/index.js';
import type { MasterContext } from '../../cluster/master/index.js';
import { essentialWrite, updateRecords } from '../../consensus/replica/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import { NAMESPACE } from './lock.js';

const PREFIX = 'master/';
const CHECK_MS = 2000;

/** Returns when a master announced its host's shutdown, or null if it has announced none or has returned. */
export function masterShutdownMs({ store }: StateMachine, memberId: string): number | null {
  const record = store.get(NAMESPACE, PREFIX + memberId);
  return record && Number(Buffer.from(record.value).toString());
}

export class MasterShutdown {
  private readonly context: MasterContext;
  private sinceMs: number | null = null;

  constructor(context: MasterContext) {
    this.context = context;
  }

  /** Starts to keep the record of this host's shutdown current, and returns a function that stops it. */
  start(): () => void {
    const { replica, timers } = this.context;
    const timer = repeat(timers, CHECK_MS, () => {
      if (replica.leadership().kind !== 'none') void this.record();
    });
    return () => timer.cancel();
  }

  /** Records that this master's host is shutting down. Never rejects. */
  announce(): Promise<void> {
    this.sinceMs ??= Math.round(this.context.clock.wallMs());
    return this.record();
  }

  private async record(): Promise<void> {
    const { replica, logger } = this.context;
    if (masterShutdownMs(replica.stateMachine, replica.memberId) === this.sinceMs) return;
    const key = PREFIX + replica.memberId;
    await updateRecords(replica, (stateMachine) => {
      if (masterShutdownMs(stateMachine, replica.memberId) === this.sinceMs) return [];
      const value = this.sinceMs === null ? null : utf8Encode(String(this.sinceMs));
      const expectedVersion = stateMachine.store.get(NAMESPACE, key)?.version ?? 0;
      return essentialWrite([{ namespace: NAMESPACE, key, value, expectedVersion }]);
    }).then(
      () =>
        logger.info(
          {},
          this.sinceMs === null ? 'the host is back from its shutdown' : 'announced the shutdown of the host',
        ),
      (error: unknown) => logger.info({ err: error }, 'cannot record whether the host is shutting down'),
    );
  }
}
