/** Shows deployments until they are over. */
import { setTimeout as delay } from 'node:timers/promises';
import { TepuiError, type ErrorCode } from '../../base/index.js';
import type { Operator } from '../../client/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import { progressOf, type Awaited, type Progress } from './progress.js';

/** A deployment outlasts a failover, and so does its display. */
const OUTAGES: ReadonlySet<ErrorCode> = new Set([
  'UNREACHABLE',
  'NO_LEADER',
  'NOT_LEADER',
  'DEADLINE',
  'OUTCOME_UNKNOWN',
  'OVERLOADED',
]);
const MAX_FAILED_REQUESTS = 12;
const RETRY_MS = 500;
const BAR_COLUMNS = 20;

interface Display {
  show(all: readonly Progress[]): void;
  close(): void;
}

/** A line for each change. */
function plainDisplay(context: Context): Display {
  const last = new Map<string, string>();
  return {
    show(all) {
      for (const one of all.filter(({ name, message }) => last.get(name) !== message)) {
        last.set(one.name, one.message);
        context.print(one, () => `${printable(`${one.name}: ${one.message}`)}\n`);
      }
    },
    close: () => undefined,
  };
}

async function terminalDisplay({ io }: Context): Promise<Display> {
  const { createLogUpdate } = await import('log-update');
  const stream = { ...io.windowSize(), isTTY: true, write: (text: string) => io.out(text) };
  const update = createLogUpdate(stream as unknown as NodeJS.WriteStream, { showCursor: true });
  return {
    show(all) {
      const width = Math.max(...all.map(({ name }) => name.length));
      const lines = all.map(({ name, ready, desired, outcome, message }) => {
        const part = desired === 0 ? Number(outcome !== 'pending') : Math.min(1, ready / desired);
        const bar = '#'.repeat(Math.floor(part * BAR_COLUMNS)).padEnd(BAR_COLUMNS, '-');
        return printable(`${name.padEnd(width)}  [${bar}]  ${message}`);
      });
      update(lines.join('\n'));
    },
    close: () => update.done(),
  };
}

async function untilOver(
  operator: Operator,
  awaited: readonly Awaited[],
  display: Display,
  signal: AbortSignal,
): Promise<Progress[]> {
  const prefix = awaited.length === 1 ? awaited[0]!.name : '';
  let all: Progress[] = [];
  for (let afterIndex = 0, failures = 0; !signal.aborted;) {
    try {
      const { index, items } = await operator.services.list({ prefix, afterIndex });
      [afterIndex, failures] = [index, 0];
      const byName = new Map(items.map((one) => [one.name, one]));
      all = awaited.map((one) => progressOf(one, byName.get(one.name)));
      if (!signal.aborted) display.show(all);
      if (all.every(({ outcome }) => outcome !== 'pending')) break;
    } catch (error) {
      if (signal.aborted) break;
      if (!(error instanceof TepuiError && OUTAGES.has(error.code)) || ++failures >= MAX_FAILED_REQUESTS)
        throw error;
      await delay(RETRY_MS);
    }
  }
  return all;
}

/** Resolves with the exit code: 1 if a deployment failed or was rolled back. */
export async function follow(
  context: Context,
  operator: Operator,
  awaited: readonly Awaited[],
): Promise<number> {
  if (awaited.length === 0) return EXIT.done;
  const { io } = context;
  const display =
    io.terminals?.out === true && !context.json ? await terminalDisplay(context) : plainDisplay(context);
  const interruption = new AbortController();
  const release = io.onInterrupt(() => {
    interruption.abort();
    operator.close();
  });
  const all = await untilOver(operator, awaited, display, interruption.signal).finally(() => {
    release();
    display.close();
  });
  if (interruption.signal.aborted) {
    io.err(
      'tepui: the deployment goes on; `tepui rollout status NAME` follows it, and `tepui rollout undo NAME` reverts it\n',
    );
    return EXIT.interrupted;
  }
  for (const { failedTaskId } of context.json ? [] : all)
    if (failedTaskId !== undefined)
      io.err(`tepui: see why with \`tepui logs ${printable(failedTaskId)} --stderr\`\n`);
  return all.some(({ outcome }) => outcome === 'failed' || outcome === 'rolled-back')
    ? EXIT.endedBadly
    : EXIT.done;
}
