import { TepuiError } from '../../../base/primitives/index.js';
import type { ZnodeCaller } from '../caller.js';
import type { WatchContext } from './context.js';
import type { MemoryClaim } from './memory-budget.js';
import { SubtreeWalk } from './subtree-walk.js';
import type { SubtreePage, ZnodeCopy, ZnodeScope } from './types.js';
import { requireReadable } from './visibility.js';

/** The approximate heap memory of a copied znode, besides its path and data. */
const ZNODE_HEAP_BYTES = 400;

type Phase =
  | { readonly kind: 'new' }
  /** The subtree is not small, so the transfer waits for its claim on the memory budget. */
  | { readonly kind: 'claiming' }
  | { readonly kind: 'walking'; readonly walk: SubtreeWalk }
  | { readonly kind: 'sending'; readonly index: number; readonly znodes: Iterator<ZnodeCopy | null> };

/** Copies the znodes that a caller may see in a scope, as of one revision, and then divides the copy into pages. */
export class StateTransfer {
  /** The fingerprint of the caller's rights when the copy was made. */
  rights = '';
  private readonly context: WatchContext;
  private readonly scope: ZnodeScope;
  private readonly caller: ZnodeCaller;
  private readonly wake: () => void;
  private phase: Phase = { kind: 'new' };
  private claim: MemoryClaim | null = null;

  /** The transfer calls `wake` when it needs another call of `copy`. */
  constructor(context: WatchContext, scope: ZnodeScope, caller: ZnodeCaller, wake: () => void) {
    this.context = context;
    this.scope = scope;
    this.caller = caller;
    this.wake = wake;
  }

  get isCopied(): boolean {
    return this.phase.kind === 'sending';
  }

  get usesBudget(): boolean {
    return this.claim?.granted === true;
  }

  /** Does one step, and returns true if the copy now equals the tree. Throws if the request must be refused. */
  copy(): boolean {
    const { limits, stateBudget, walks } = this.context;
    if (this.phase.kind === 'new') {
      const small = { ...limits, subtreeZnodes: limits.replyZnodes, subtreeBytes: limits.smallBytes };
      const walk = this.beginWalk({ ...small, childNameBytes: limits.smallBytes });
      if (walk.step() === 'finished') return this.freeze(walk);
      // The size is unknown, so the walk claims the whole budget. Only one walk at a time therefore adds work to apply.
      this.claim = stateBudget.claim(this.caller.name, limits.stateBytes.total, this.wake);
      this.phase = { kind: 'claiming' };
    }
    if (!this.usesBudget) return false;
    const walk = this.validWalk() ?? this.beginWalk(limits);
    this.phase = { kind: 'walking', walk };
    walks.add(walk);
    const outcome = walk.step();
    if (outcome === 'too-large') throw this.tooLarge();
    if (outcome === 'finished') return this.freeze(walk);
    this.wake();
    return false;
  }

  /** Returns the next page of the finished copy. Throws if the caller may no longer see all of it. */
  nextPage(): SubtreePage {
    const { phase } = this;
    if (phase.kind !== 'sending') throw new TepuiError('INTERNAL', 'the state is not copied yet');
    if (this.caller.rightsFingerprint() !== this.rights)
      throw new TepuiError('OVERLOADED', "The caller's rights changed while the state was sent; call again");
    const { replyZnodes, replyBytes } = this.context.limits;
    const znodes: ZnodeCopy[] = [];
    for (let bytes = 0; znodes.length < replyZnodes && bytes < replyBytes;) {
      const next = phase.znodes.next();
      if (next.done === true) return { index: phase.index, complete: true, znodes };
      if (next.value === null) continue;
      znodes.push(next.value);
      bytes += next.value.path.length + next.value.data.length;
    }
    return { index: phase.index, complete: false, znodes };
  }

  release(): void {
    if (this.phase.kind === 'walking') this.context.walks.delete(this.phase.walk);
    if (this.claim !== null) this.context.stateBudget.release(this.claim);
    this.claim = null;
    this.phase = { kind: 'new' };
  }

  /** Returns the walk in progress, unless the master's state or the caller's rights have been replaced. */
  private validWalk(): SubtreeWalk | null {
    if (this.phase.kind !== 'walking' || !this.context.walks.delete(this.phase.walk)) return null;
    return this.caller.rightsFingerprint() === this.rights ? this.phase.walk : null;
  }

  private beginWalk(limits: WatchContext['limits']): SubtreeWalk {
    const { tree } = this.context.replica.stateMachine;
    requireReadable(this.caller, tree, this.scope.path);
    this.rights = this.caller.rightsFingerprint();
    return new SubtreeWalk(tree, this.scope, this.caller, limits);
  }

  private freeze(walk: SubtreeWalk): true {
    const { replica, stateBudget, walks } = this.context;
    const { tree, revision } = replica.stateMachine;
    if (walk.znodes.get(this.scope.path) === null) requireReadable(this.caller, tree, this.scope.path);
    walks.delete(walk);
    if (this.claim !== null) stateBudget.resize(this.claim, walk.bytes + ZNODE_HEAP_BYTES * walk.znodes.size);
    this.phase = { kind: 'sending', index: revision, znodes: walk.znodes.values() };
    return true;
  }

  private tooLarge(): TepuiError {
    const { subtreeZnodes, subtreeBytes, childNameBytes } = this.context.limits;
    return new TepuiError(
      'TOO_LARGE',
      `The subtree at ${this.scope.path} has more than ${subtreeZnodes} znodes, ${subtreeBytes} bytes, or ` +
        `${childNameBytes} bytes in the names of one znode's children; read or watch smaller subtrees`,
    );
  }
}
