import type { TepuiError } from '../../../base/primitives/index.js';
import { wasRolledBackSince } from '../../../consensus/state/index.js';
import type { ZnodeCaller } from '../caller.js';
import type { ReplySink } from '../sink.js';
import type { WatchContext } from './context.js';
import type { MemoryClaim } from './memory-budget.js';
import { StateTransfer } from './state-transfer.js';
import { TreeStream } from './tree-stream.js';
import type { StateReason, RecordedChange, ZnodeWatchReply, ZnodeWatchRequest } from './types.js';
import { isVisible, requireReadable } from './visibility.js';
import type { GroupMember, WatchGroup } from './watch-groups.js';

const NONE: readonly never[] = [];

type Phase =
  | { readonly kind: 'new' }
  | { readonly kind: 'state'; readonly reason: StateReason; readonly transfer: StateTransfer }
  | { readonly kind: 'changes' };

/**
 * Serves one call of Watch. It is a cursor into the history, and sends the whole state when changes alone cannot update
 * the client.
 */
export class Watcher extends TreeStream<ZnodeWatchReply> implements GroupMember {
  private readonly request: ZnodeWatchRequest;
  private readonly group: WatchGroup;
  private phase: Phase = { kind: 'new' };
  /** The position of the next record to examine, or null if the watcher has caught up. */
  private position: number | null = null;
  /** No change of an ACL between the cursor and this position shows or hides a znode. */
  private aclsCheckedTo = 0;
  /** The fingerprint of the caller's rights when the client's copy was made. */
  private rights = '';
  /** Whether the master's state was replaced after the client's copy was made. */
  private isReplaced = false;
  /** Whether the client has only a part of a revision's changes. */
  private isWithinRevision = false;
  private credit: number;
  /** The index of the last complete reply, or null before the first. */
  private sentIndex: number | null = null;
  /** The memory claim for a large reply that the client has yet to read, and whether that reply has been written. */
  private unread: { readonly claim: MemoryClaim; isWritten: boolean } | null = null;

  constructor(
    context: WatchContext,
    request: ZnodeWatchRequest,
    caller: ZnodeCaller,
    sink: ReplySink<ZnodeWatchReply>,
  ) {
    super(context, caller, sink);
    this.request = request;
    this.credit = request.credit ?? Infinity;
    this.group = context.groups.join(request);
  }

  wake(position: number): void {
    this.position = position;
    this.schedule();
  }

  addCredit(credit: number): void {
    if (this.credit === 0) this.schedule();
    this.credit += credit;
  }

  override stateReplaced(): void {
    this.isReplaced = true;
    this.schedule();
  }

  protected confirm(done: (error: TepuiError | null) => void): void {
    const { afterIndex } = this.request;
    if (afterIndex === 0) this.context.monitor.confirm(done);
    else this.context.monitor.reach(afterIndex, done);
  }

  protected step(): void {
    if (this.unread?.isWritten === true) this.releaseUnread();
    // Credit runs out only after a complete reply, so a watch without credit holds no part of a memory budget.
    if (this.credit === 0) {
      this.isHeartbeatDue = false;
      return;
    }
    if (this.phase.kind === 'new') this.begin();
    if (this.phase.kind === 'changes') {
      const reason = this.reasonForState() ?? this.sendChanges();
      if (reason !== null) this.beginState(reason);
    }
    if (this.phase.kind === 'state') this.sendState(this.phase.reason, this.phase.transfer);
  }

  protected override send(reply: ZnodeWatchReply): void {
    if (reply.complete) {
      this.credit--;
      this.sentIndex = reply.index;
    }
    super.send(reply);
  }

  protected emptyReply(): ZnodeWatchReply {
    return { index: 0, complete: false, state: null, znodes: NONE, changes: NONE, rights: '' };
  }

  protected usesBudget(): boolean {
    return (
      this.unread?.claim.granted === true || (this.phase.kind === 'state' && this.phase.transfer.usesBudget)
    );
  }

  protected release(): void {
    this.context.groups.leave(this.group, this);
    this.releaseUnread();
    if (this.phase.kind === 'state') this.phase.transfer.release();
  }

  private begin(): void {
    const { path, afterIndex, rights } = this.request;
    const { stateMachine } = this.context.replica;
    const { tree, revision } = stateMachine;
    if (afterIndex === 0) return this.beginState('start');
    if (afterIndex > revision || wasRolledBackSince(afterIndex, stateMachine))
      return this.beginState('replaced');
    const position = this.context.history.positionAfter(afterIndex);
    if (position === null) return this.beginState('behind');
    // Do not resume from before the last change of a policy or token: the caller must not read values from before it
    // got its rights, and the request's `rights` cannot prove when that was.
    if (afterIndex < this.context.history.accessChangedAt) return this.beginState('rights');
    requireReadable(this.caller, tree, path);
    this.phase = { kind: 'changes' };
    this.rights = rights === '' ? this.caller.rightsFingerprint() : rights;
    this.isReplaced = false;
    this.isHeartbeatDue = true;
    this.moveTo(position);
  }

  private reasonForState(): StateReason | null {
    const { caller, position } = this;
    if (this.isReplaced) return 'replaced';
    if (caller.rightsFingerprint() !== this.rights || !caller.allows('tree.read', this.request.path))
      return 'rights';
    return position !== null && position < this.context.history.start ? 'behind' : null;
  }

  /** Sends the next batch or a heartbeat. Returns a reason if the client needs the state instead. */
  private sendChanges(): StateReason | null {
    const { groups, replica } = this.context;
    const { revision } = replica.stateMachine;
    if (this.position === null) {
      if (this.request.onlyChanges === true && revision === this.sentIndex) this.isHeartbeatDue = false;
      if (this.isHeartbeatDue) this.reply(revision, true, NONE);
      return null;
    }
    if (this.unread?.claim.granted === false) return null;
    const acls = this.checkAclsFrom(this.position);
    if (acls === 'changed') return 'rights';
    if (acls === 'unfinished') {
      this.schedule();
      return null;
    }
    const batch = groups.batchFrom(this.group, this.position);
    const changes = batch.visibleTo(this.caller);
    if (changes === null) return 'rights';
    if (!this.claimUnread(changes.length === 0 ? 0 : batch.bytes)) return null;
    const hasCaughtUp = this.moveTo(batch.next);
    if (changes.length > 0 || (batch.complete && (this.isWithinRevision || this.isHeartbeatDue)))
      this.reply(hasCaughtUp ? revision : batch.revision, batch.complete, changes);
    // The next step comes when the client has read the reply, and releases the claim.
    if (!hasCaughtUp || this.unread !== null) this.schedule();
    return null;
  }

  /**
   * Looks for a change of an ACL that shows or hides a znode. It looks beyond the next batch, because a client that is
   * behind must not get earlier values of a znode that is hidden by now.
   */
  private checkAclsFrom(cursor: number): 'changed' | 'unchanged' | 'unfinished' {
    const { caller, group } = this;
    const { history, limits } = this.context;
    for (let count = 0; count < limits.replyZnodes; count++) {
      const position = history.nextAclChange(Math.max(cursor, this.aclsCheckedTo));
      if (position >= group.end) return 'unchanged';
      const chunk = history.chunkAt(position);
      const record = chunk.isWithin(position, group.pathBytes, group.recursive) ? chunk.read(position) : null;
      if (
        record?.kind === 'acl' &&
        isVisible(caller, record.path, record.acl) !== isVisible(caller, record.path, record.formerAcl)
      )
        return 'changed';
      this.aclsCheckedTo = position + 1;
    }
    return 'unfinished';
  }

  private reply(index: number, complete: boolean, changes: readonly RecordedChange[]): void {
    this.isWithinRevision = !complete;
    this.send({ index, complete, state: null, znodes: NONE, changes, rights: this.rights });
  }

  /** Moves the cursor, and returns whether the watcher has caught up. */
  private moveTo(position: number): boolean {
    this.position = position < this.group.end ? position : null;
    if (this.position === null) this.group.caughtUp.add(this);
    return this.position === null;
  }

  /** Returns whether a reply of this size may be written now. If not, the budget asks for a step later. */
  private claimUnread(bytes: number): boolean {
    const { unreadBudget, limits } = this.context;
    if (this.unread === null && bytes <= limits.smallBytes) return true;
    this.unread ??= { claim: unreadBudget.claim(this.caller.name, bytes, this.schedule), isWritten: false };
    this.unread.isWritten = this.unread.claim.granted;
    if (this.unread.isWritten) unreadBudget.resize(this.unread.claim, bytes);
    return this.unread.isWritten;
  }

  private releaseUnread(): void {
    if (this.unread !== null) this.context.unreadBudget.release(this.unread.claim);
    this.unread = null;
  }

  private beginState(reason: StateReason): void {
    this.isWithinRevision = false;
    this.releaseUnread();
    const transfer = new StateTransfer(this.context, this.request, this.caller, this.schedule);
    this.phase = { kind: 'state', reason, transfer };
  }

  private sendState(reason: StateReason, transfer: StateTransfer): void {
    if (!transfer.isCopied) {
      if (!transfer.copy()) return;
      this.rights = transfer.rights;
      this.isReplaced = false;
      this.moveTo(this.context.history.end);
    }
    const { index, complete, znodes } = transfer.nextPage();
    if (complete) {
      transfer.release();
      this.phase = { kind: 'changes' };
    }
    this.send({ index, complete, state: reason, znodes, changes: NONE, rights: this.rights });
    if (!complete || this.position !== null || this.isReplaced) this.schedule();
  }
}
