// Following restores, which the cluster carries out with or without this command.
import { MEGABYTE, TepuiError, formatSize } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { camel } from '../../../client/internal/index.js';
import { restoresService, type api } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { ProgressBar } from '../progress.js';
import { printable } from '../table.js';
import { duringOutage } from '../volumes/moves.js';

const POLL_MS = 200;

export function describeProgress({ done_bytes: done, total_bytes: total }: api.RestoreStatus): string {
  return total === 0 ? '' : `${formatSize(done)} of ${formatSize(total)}`;
}

/** Prints each change until all are over. Resolves with the exit code. */
export async function followRestores(
  context: Context,
  operator: Operator,
  begun: readonly api.RestoreStatus[],
  wanted: 'done' | 'cancelled',
): Promise<number> {
  const { io } = context;
  const { timers } = io.ports(context.connection).world;
  const interruption = new AbortController();
  const release = io.onInterrupt(() => interruption.abort());
  const bar = new ProgressBar(context);
  const shown = new Map<string, string>();
  let restores = begun;
  const megabytes = (key: 'done_bytes' | 'total_bytes'): number =>
    Math.ceil(restores.reduce((sum, one) => sum + one[key], 0) / MEGABYTE);
  try {
    while (!interruption.signal.aborted) {
      for (const restore of restores) {
        const line = describeRestore(restore, !bar.visible);
        if (shown.get(restore.name) === line) continue;
        shown.set(restore.name, line);
        bar.clear();
        context.print(camel(restore), () => `${line}\n`);
      }
      if (restores.every(isOver))
        return restores.every(({ state }) => state === wanted) ? EXIT.done : EXIT.endedBadly;
      const left = restores.filter(({ state }) => state !== 'done');
      if (wanted === 'done' && left.every(({ late, state }) => late === true && state === 'placing')) {
        bar.clear();
        for (const { name } of left)
          io.err(
            `tepui: warning: ${printable(name)} is restored as soon as its host returns or another agent fits\n`,
          );
        return EXIT.done;
      }
      if (megabytes('total_bytes') > 0)
        bar.update(megabytes('done_bytes'), megabytes('total_bytes'), 'MB downloaded');
      await new Promise<void>((resolve) => timers.after(POLL_MS, resolve));
      const now = await operator.invoke(restoresService.methods.listRestores, {}).catch(duringOutage);
      if (now !== null)
        restores = restores.map((one) => (isOver(one) ? one : findAgain(one, now.restores, wanted)));
    }
    bar.clear();
    io.err(
      'tepui: the restore goes on; `tepui backups restores` shows it, and `tepui backups restore NAME --cancel` stops it\n',
    );
    return EXIT.interrupted;
  } finally {
    bar.clear();
    release();
  }
}

function isOver({ state }: api.RestoreStatus): boolean {
  return ['done', 'failed', 'cancelled'].includes(state);
}

export function findAgain(
  last: api.RestoreStatus,
  all: readonly api.RestoreStatus[],
  wanted: 'done' | 'cancelled',
): api.RestoreStatus {
  const { name, id } = last;
  const found = all.find((one) => one.name === name && one.id === id);
  // An accepted cancellation always takes effect, and a failover may replace its record at once.
  if (found === undefined && wanted === 'cancelled')
    return { ...last, state: 'cancelled', message: 'it was cancelled' };
  if (found === undefined)
    throw new TepuiError(
      'OUTCOME_UNKNOWN',
      `${name} was deleted, or another restore or move of it has begun`,
    );
  return found;
}

function describeRestore(restore: api.RestoreStatus, withShare: boolean): string {
  const { name, state, message, agent_name: agent, done_bytes: done, total_bytes: total } = restore;
  const share =
    withShare && total > 0 ? `, ${Math.floor((10 * done) / total) * 10}% of ${formatSize(total)}` : '';
  const texts: Record<string, string> = {
    placing: agent === '' ? 'looking for an agent' : `reserving space on agent ${agent}`,
    downloading: `downloading to agent ${agent}${share}`,
    waiting: 'downloaded',
    stopping: 'stopping its users',
    switching: 'switching to the restored files',
    done: `restored on agent ${agent}${restore.declared || restore.recovers_to_ms !== undefined ? '' : ', and kept until you apply a spec that uses it'}`,
    failed: 'not restored',
    cancelled: 'not restored',
  };
  const why = restore.retrying ? `trying again after this failure: ${message}` : message;
  return printable(`${name}: ${texts[state] ?? state}${why === '' ? '' : `: ${why}`}`);
}
