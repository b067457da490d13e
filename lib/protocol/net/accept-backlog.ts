/** After connections were accepted in this many iterations in a row, more are probably waiting. */
const BACKLOG_STREAK = 8;

/**
 * Returns a function to call for each accepted connection. It calls `backlogged` while connections queue up in the
 * kernel. Node cannot read that queue's length, but it accepts one connection in each iteration of the event loop.
 */
export function watchAcceptBacklog(
  backlogged: () => void,
  afterIteration: (callback: () => void) => void = setImmediate,
): () => void {
  let streak = 0;
  let accepted = false;
  const count = (): void => {
    streak = accepted ? streak + 1 : 0;
    accepted = false;
    if (streak > 0) afterIteration(count);
    if (streak >= BACKLOG_STREAK) backlogged();
  };
  return () => {
    if (streak === 0 && !accepted) afterIteration(count);
    accepted = true;
  };
}
