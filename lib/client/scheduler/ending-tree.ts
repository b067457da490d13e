import { TepuiError } from '../../base/primitives/index.js';
import type { Tree } from '../tree/tree.js';

/** Returns a view of the tree whose calls name the error that has ended the scheduler, and with it closed the tree. */
export function withEndingError(tree: Tree, ending: () => TepuiError | null): Tree {
  const explain = (error: unknown): never => {
    const cause = ending();
    if (cause === null || !(error instanceof TepuiError) || error.code !== 'SHUTTING_DOWN') throw error;
    throw new TepuiError(cause.code, cause.message, { cause, notDone: true });
  };
  return new Proxy(tree, {
    get(_, key: keyof Tree): unknown {
      const member: unknown = Reflect.get(tree, key);
      if (typeof member !== 'function') return member;
      return (...args: unknown[]): unknown => {
        const result: unknown = Reflect.apply(member, tree, args);
        return result instanceof Promise ? result.catch(explain) : result;
      };
    },
  });
}
