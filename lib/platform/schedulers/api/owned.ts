import type { StateMachine } from '../../../consensus/state/index.js';
import { HEAD_NAMESPACE, readHead } from '../records.js';

/** Returns the names of the schedulers that the principal has created. */
export function schedulersOf(state: StateMachine, principal: string): string[] {
  return state.store.list(HEAD_NAMESPACE).flatMap(({ key }) => {
    const head = readHead(state, key);
    return head?.principal === principal && !head.removing ? head.name : [];
  });
}
