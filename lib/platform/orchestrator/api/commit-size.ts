// Checks that a call's writes fit into one command of the state machine, so that the call changes all or nothing.
import { TepuiError } from '../../../base/primitives/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import {
  COMMAND_LEVEL,
  recordsWriteLimits,
  type StateMachine,
  type RecordWrite,
} from '../../../consensus/state/index.js';

/** Works like `items.map(encode)`, but throws TOO_LARGE as soon as the records cannot fit into one command. */
export async function encodeWithinLimits<Item>(
  { limits }: StateMachine,
  items: readonly Item[],
  encode: (item: Item) => RecordWrite,
): Promise<RecordWrite[]> {
  const most = recordsWriteLimits(limits, COMMAND_LEVEL);
  const tooLarge = (limit: string): TepuiError =>
    new TepuiError(
      'TOO_LARGE',
      `the old and new versions of these services and jobs exceed the ${limit} of one commit, so nothing was changed; change fewer at a time`,
    );
  if (items.length > most.writes) throw tooLarge(`${most.writes} records`);
  let bytes = 0;
  return mapInSlices(items, (item) => {
    const write = encode(item);
    bytes += write.namespace.length + write.key.length + (write.value?.length ?? 0);
    if (bytes > most.bytes) throw tooLarge(`${Math.floor(most.bytes / 2 ** 20)} MiB`);
    return write;
  });
}
