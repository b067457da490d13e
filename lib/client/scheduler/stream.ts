import { BoundedQueue, TepuiError, type TimerHandle } from '../../base/primitives/index.js';
import type { SystemPorts } from '../../base/tools/system/index.js';
import { schedulersService, type Given, type api } from '../../protocol/wire/index.js';
import type { ClientPorts } from '../connection/connection.js';
import { Endpoints } from '../connection/endpoints.js';
import { StreamLink } from '../connection/link.js';
import type { CallStream } from '../connection/master-connection.js';
import { isDenial, isRepeatable } from '../connection/refusals.js';
import { refusalError } from '../tree/channel.js';

const REQUEST_STEPS = 500;
const REQUEST_BYTES = 2 << 20;
const QUEUED_STEPS = 1_000_000;
const SILENCE_MS = 5_000;
const OUTAGE_CHECK_MS = 1_000;
/** An election takes less time than this, so it causes no report. */
const OUTAGE_REPORT_MS = 5_000;

export interface Step {
  readonly wire: Given<api.SchedulerStep>;
  readonly bytes: number;
  /** Gets the answer, its refusal as an error, and the index of its reply. */
  readonly answered: (answer: api.StepAnswer, error: TepuiError | null, index: number) => void;
}

/** Throws TOO_LARGE for a step that no request can hold. */
export function newStep(wire: Step['wire'], answered: Step['answered']): Step {
  const { length } = schedulersService.methods.attach.request.encode({ steps: [wire] } as never);
  if (length <= REQUEST_BYTES) return { wire, bytes: length, answered };
  const message = `the call has ${length} bytes; a task's spec may have 256 KiB, and withLaunch or withResult 1 MiB`;
  throw new TepuiError('TOO_LARGE', message);
}

export interface SchedulerStreamHandlers {
  open(): Given<api.AttachRequestOpen>;
  /** Returns the steps that a new stream needs before the unanswered ones. They are never sent again. */
  resume(): readonly Step[];
  /** Is called for each reply, before its answers are handled. */
  reply(reply: api.AttachReply): void;
  /** Is called every second once no master has served the stream for a while. */
  outage(error: TepuiError): void;
  /** The stream has ended for good. */
  ended(error: TepuiError): void;
}

/** The stream `Schedulers.Attach`. It sends steps in order, one request at a time, and moves between masters. */
export class SchedulerStream {
  private readonly world: SystemPorts;
  private readonly handlers: SchedulerStreamHandlers;
  private readonly endpoints: Endpoints;
  private readonly link: StreamLink<'attach'>;
  private state:
    | { readonly kind: 'detached' | 'closed' }
    | { readonly kind: 'opening' | 'serving'; readonly stream: CallStream<Given<api.AttachRequest>> } = {
    kind: 'detached',
  };
  /** The unanswered steps of `resume` and `sendFirst`, with the next one last. */
  private resuming: Step[] = [];
  /** The unanswered steps of the queue that have been sent, on this stream or an earlier one. */
  private sent: Step[] = [];
  private readonly unsent: BoundedQueue<Step> = new BoundedQueue(QUEUED_STEPS);
  /** The unanswered steps of the request in flight, with the next one last. */
  private inFlight: Step[] = [];
  private isResumeInFlight = false;
  private queuedCount = 0;
  private answeredCount = 0;
  private seenIndex = 0;
  private isFlushDue = false;
  private outageCheck: TimerHandle | null = null;

  constructor(addresses: readonly string[], { dial, world }: ClientPorts, handlers: SchedulerStreamHandlers) {
    this.world = world;
    this.handlers = handlers;
    this.endpoints = new Endpoints(addresses, dial, world);
    this.link = new StreamLink('attach', this.endpoints, world, {
      opened: (stream) => {
        this.state = { kind: 'opening', stream };
        stream.write({ open: handlers.open(), seen_index: this.seenIndex });
      },
      message: (reply) => this.receive(reply),
      drained: () => {},
      lost: () => this.detach(),
      denied: (error) => handlers.ended(error),
      // The link gives a denial one more try, since the token may have been renewed.
      isFinal: (error) => !isRepeatable(error) && !isDenial(error) && error.code !== 'TLS',
      refused: (error) => handlers.ended(error),
      silenceMs: () => SILENCE_MS,
    });
  }

  start(): void {
    this.detach();
    this.link.start();
  }

  /** Queues a step, and returns its number for `hasAnswered`. Throws OVERLOADED if the queue is full. */
  send(step: Step): number {
    if (!this.unsent.push(step)) {
      const message = `${QUEUED_STEPS} calls of the scheduler wait for the masters; await some of them first`;
      throw new TepuiError('OVERLOADED', message);
    }
    this.flushSoon();
    return ++this.queuedCount;
  }

  /** Sends a step ahead of all others, on the present stream only. `resume` must repeat it on the next one. */
  sendFirst(step: Step): void {
    this.resuming.push(step);
    this.flushSoon();
  }

  /** Returns whether the step with this number and all before it, those of `resume` too, have their answers. */
  hasAnswered(stepNumber: number): boolean {
    const isResuming = this.resuming.length > 0 || (this.isResumeInFlight && this.inFlight.length > 0);
    return this.answeredCount >= stepNumber && !isResuming;
  }

  /** No handler is called afterwards, and no step is answered. */
  close(): void {
    this.state = { kind: 'closed' };
    this.outageCheck?.cancel();
    this.link.stop();
    this.endpoints.close();
  }

  private detach(): void {
    this.state = { kind: 'detached' };
    this.outageCheck ??= this.world.timers.after(OUTAGE_CHECK_MS, () => this.checkOutage());
  }

  private checkOutage(): void {
    this.outageCheck = null;
    if (this.state.kind === 'serving') return;
    this.outageCheck = this.world.timers.after(OUTAGE_CHECK_MS, () => this.checkOutage());
    const error = this.endpoints.outageError();
    // If no master has ever answered, the program's certificates are wrong.
    if (error.code === 'TLS' && this.seenIndex === 0) this.handlers.ended(error);
    else if (this.endpoints.outageMs() >= OUTAGE_REPORT_MS) this.handlers.outage(error);
  }

  private receive(reply: api.AttachReply): void {
    this.link.markServing();
    this.seenIndex = Math.max(this.seenIndex, reply.index);
    if (this.state.kind === 'opening') {
      this.state = { kind: 'serving', stream: this.state.stream };
      this.inFlight = [];
      this.resuming = this.handlers.resume().toReversed();
    }
    this.handlers.reply(reply);
    for (const answer of reply.answers) {
      if (this.state.kind !== 'serving') return;
      const step = this.inFlight.pop()!;
      if (!this.isResumeInFlight) {
        this.sent.shift();
        this.answeredCount++;
      }
      step.answered(answer, errorOf(answer), reply.index);
    }
    this.flushSoon();
  }

  /** The request waits for the end of the program's turn, so that it has all steps of that turn. */
  private flushSoon(): void {
    if (this.isFlushDue || this.inFlight.length > 0) return;
    this.isFlushDue = true;
    this.world.timers.soon(() => {
      this.isFlushDue = false;
      this.flush();
    });
  }

  private flush(): void {
    const { state, resuming, unsent } = this;
    if (state.kind !== 'serving' || this.inFlight.length > 0) return;
    this.isResumeInFlight = resuming.length > 0;
    if (!this.isResumeInFlight && this.sent.length === 0) this.sent = takeRequest(unsent);
    const steps = this.isResumeInFlight
      ? takeRequest({ peek: () => resuming.at(-1), shift: () => resuming.pop() })
      : this.sent;
    if (steps.length === 0) return;
    this.inFlight = steps.toReversed();
    state.stream.write({ steps: steps.map(({ wire }) => wire), seen_index: this.seenIndex });
  }
}

/**
 * Takes the steps of one request. A `cancel` or `forget` shares it only with steps that name other ids, because the
 * request may be applied twice.
 */
function takeRequest(queue: Pick<BoundedQueue<Step>, 'peek' | 'shift'>): Step[] {
  const steps: Step[] = [];
  const ids = new Set<string>();
  let [bytes, takesBack] = [0, false];
  for (let next = queue.peek(); next !== undefined && steps.length < REQUEST_STEPS; next = queue.peek()) {
    const { submit, watch, cancel, forget, commit } = next.wire;
    const id = submit?.spec?.id ?? watch ?? cancel ?? forget ?? commit?.id ?? '';
    takesBack ||= (cancel ?? forget) !== undefined;
    const mayBeSameTask = ids.has(id) || ids.has('') || (id === '' && ids.size > 0);
    if ((takesBack && mayBeSameTask) || (bytes += next.bytes) > REQUEST_BYTES) break;
    ids.add(id);
    steps.push(queue.shift()!);
  }
  return steps;
}

function errorOf({ refusal, failed_operation: operation }: api.StepAnswer): TepuiError | null {
  if (refusal === undefined) return null;
  const error = refusalError(refusal);
  if (operation === undefined) return error;
  return new TepuiError(error.code, error.message, { fields: { ...error.fields, operation } });
}
