import { KeyedQueue, type TepuiError, type TimerHandle, type Timers } from '../../base/primitives/index.js';
import type { SettleCall } from '../connection/calls.js';
import type { Call, OperationStatus, TaskStatus } from './mesos.js';
import { isRepeatable } from '../connection/refusals.js';

/** The delay before failed acknowledgements are sent again. */
const RETRY_DELAY_MS = 1000;
/**
 * The most acknowledgements in flight at once. Tens of thousands of updates may arrive together, and their
 * acknowledgements would otherwise crowd out the program's own calls.
 */
const MAX_IN_FLIGHT = 1000;

/**
 * Sends acknowledgements of status updates, and retries each until the masters have accepted or definitely refused it.
 * A lost acknowledgement would block a task's later updates, because the masters do not resend a task's update on a
 * gRPC stream that stays open. They do that only on HTTP streams.
 */
export class Acknowledgements {
  private readonly timers: Timers;
  private readonly submit: (call: Call, settle: SettleCall<number>) => void;
  private readonly waiting: KeyedQueue<Call, Call> = new KeyedQueue();
  private inFlight = 0;
  private failed: Call[] = [];
  private timer: TimerHandle | null = null;
  private stopped = false;

  constructor(timers: Timers, submit: (call: Call, settle: SettleCall<number>) => void) {
    this.timers = timers;
    this.submit = submit;
  }

  send(call: Call | null): void {
    if (call !== null) this.waiting.set(call, call);
    this.sendWaiting();
  }

  /**
   * Sends a failed acknowledgement again after a delay, and returns whether it will. It does not after a definite
   * refusal, which means that the update is unknown or already acknowledged.
   */
  retry(call: Call, error: TepuiError): boolean {
    if (this.stopped || (error.certainty === 'not-done' && !isRepeatable(error))) return false;
    this.failed.push(call);
    this.timer ??= this.timers.after(RETRY_DELAY_MS, () => this.sendAgain());
    return true;
  }

  stop(): void {
    this.stopped = true;
    this.timer?.cancel();
  }

  private sendWaiting(): void {
    while (!this.stopped && this.inFlight < MAX_IN_FLIGHT) {
      const next = this.waiting.shift();
      if (next === undefined) return;
      this.submitOne(next[1]);
    }
  }

  private submitOne(call: Call): void {
    this.inFlight++;
    this.submit(call, (error) => {
      this.inFlight--;
      if (error === null || !this.retry(call, error)) this.sendWaiting();
    });
  }

  private sendAgain(): void {
    this.timer = null;
    const { failed } = this;
    this.failed = [];
    for (const call of failed) this.send(call);
  }
}

/** Returns the ACKNOWLEDGE call for a task's status update, or null if the update needs no acknowledgement. */
export function acknowledgeCall(status: TaskStatus): Call | null {
  const { agent_id: agentId, task_id: taskId, uuid } = status;
  if (uuid === undefined || agentId === undefined) return null;
  return { type: 'ACKNOWLEDGE', acknowledge: { agent_id: agentId, task_id: taskId, uuid } };
}

/** Returns the call that acknowledges an operation's status, or null if the status needs no acknowledgement. */
export function acknowledgeOperationCall({ agent_id, operation_id, uuid }: OperationStatus): Call | null {
  if (uuid === undefined || operation_id === undefined) return null;
  const agent = agent_id === undefined ? {} : { agent_id };
  return {
    type: 'ACKNOWLEDGE_OPERATION_STATUS',
    acknowledge_operation_status: { ...agent, operation_id, uuid: uuid.value },
  };
}
