import type { TepuiError } from '../../../base/primitives/index.js';
import type { ZnodeCaller } from '../caller.js';
import type { ReplySink } from '../sink.js';
import type { WatchContext } from './context.js';
import { StateTransfer } from './state-transfer.js';
import { TreeStream } from './tree-stream.js';
import type { SubtreePage } from './types.js';

export interface SubtreeRequest {
  readonly path: string;
  /** Whether this master's state suffices, without a linearizable read. */
  readonly local: boolean;
}

/** Serves one call of ReadSubtree. */
export class SubtreeRead extends TreeStream<SubtreePage> {
  private readonly local: boolean;
  private readonly transfer: StateTransfer;

  constructor(
    context: WatchContext,
    { path, local }: SubtreeRequest,
    caller: ZnodeCaller,
    sink: ReplySink<SubtreePage>,
  ) {
    super(context, caller, sink);
    this.local = local;
    this.transfer = new StateTransfer(context, { path, recursive: true }, caller, this.schedule);
  }

  protected confirm(done: (error: TepuiError | null) => void): void {
    if (this.local) done(null);
    else this.context.monitor.confirm(done);
  }

  protected step(): void {
    if (!this.transfer.isCopied && !this.transfer.copy()) return;
    const page = this.transfer.nextPage();
    this.send(page);
    if (page.complete) this.end(null);
    else this.schedule();
  }

  protected emptyReply(): SubtreePage {
    return { index: 0, complete: false, znodes: [] };
  }

  protected usesBudget(): boolean {
    return this.transfer.usesBudget;
  }

  protected release(): void {
    this.transfer.release();
  }
}
