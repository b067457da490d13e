import { remembered } from '../../../base/primitives/index.js';
import type { Owner } from '../engine/records.js';
import type { OrchestratorView } from '../host/view.js';
import { volumeOwner } from '../compat/stored-volumes.js';
import { setsUnder, type CopySet } from '../volumes/core/copies/records.js';

/** An index of the copy sets (groups of volumes that are replicated together), so that listing them scans no other service. */
class SetIndex {
  private readonly view: OrchestratorView;
  private readonly homes: Set<Owner> = new Set();
  private readonly listeners: Set<() => void> = new Set();

  constructor(view: OrchestratorView) {
    this.view = view;
  }

  /** Returns all copy sets, ordered by id. */
  sets(): CopySet[] {
    const owners = new Set([...this.homes, ...this.view.pendingOwners()]);
    return [...owners]
      .flatMap((owner) => setsUnder(this.view.world(), owner))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Calls `listener` when a copy set or one of its volumes may have changed. Returns the function that removes the listener. */
  listen(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  note(owners: ReadonlySet<Owner>): void {
    let isChanged = false;
    for (const owner of owners) {
      const wasHome = this.homes.delete(owner);
      if (setsUnder(this.view.world(), owner).length > 0) this.homes.add(owner);
      isChanged ||= wasHome || this.homes.has(owner);
    }
    isChanged ||= this.sets().some(({ members }) =>
      members.some(({ name }) => owners.has(volumeOwner(name))),
    );
    if (isChanged) for (const listener of this.listeners) listener();
  }
}

export const setIndexOf: (view: OrchestratorView) => SetIndex = remembered((view: OrchestratorView) => {
  const index = new SetIndex(view);
  index.note(new Set(view.world().owners()));
  view.listen((owners) => index.note(owners));
  return index;
});
