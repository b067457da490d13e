// Following moves and adoptions, which the cluster carries out with or without this command.
import { MEGABYTE, TepuiError } from '../../../base/primitives/index.js';
import type { Move, Operator } from '../../../client/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { agentNames } from '../names.js';
import { ProgressBar } from '../progress.js';
import { printable } from '../table.js';
import { describeVolume, volumesWithData } from './confirm.js';

const POLL_MS = 300;

export function describeMove(move: Move, names: ReadonlyMap<string, string>, waiting = ''): string {
  const { state, message, adoption } = move;
  const [from, to] = [move.fromAgentId, move.toAgentId].map((id) => `agent ${names.get(id) ?? id}`);
  const reserving = move.toAgentId === '' ? 'looking for an agent' : `reserving resources on ${to}`;
  const [subject, data] =
    move.volume === undefined ? [`${move.name} ${move.ordinal}`, 'volumes'] : [move.volume, 'files'];
  const texts: Record<string, string> = {
    placing: reserving,
    waiting: `has a reservation on ${to}`,
    stopping: `stopping${move.volume === undefined ? '' : ' its users'} on ${from}`,
    copying: adoption ? `taking its ${data} back on ${to}` : `copying its ${data} from ${from} to ${to}`,
    copied: `switching to ${to}`,
    done: adoption ? `has its ${data} back on ${to}` : `is on ${to} now, with its ${data}`,
    failed: adoption ? `did not get its ${data} back` : `stays on ${from} with its ${data}`,
  };
  if (move.switchKind !== undefined) texts['copying'] = `sending the last writes from ${from} to ${to}`;
  if (move.switchKind === 'failover') texts['stopping'] = texts['copying'] = `leaving ${from}`;
  const why = message || (state === 'placing' ? waiting : '');
  return printable(`${subject}: ${texts[state] ?? state}${why === '' ? '' : `: ${why}`}`);
}

/** Prints each change until all are over. Resolves with the exit code. */
export async function followMoves(
  context: Context,
  operator: Operator,
  begun: readonly Move[],
): Promise<number> {
  if (begun.length === 0) return EXIT.done;
  const { io } = context;
  const { timers } = io.ports(context.connection).world;
  const names = await agentNames(operator).catch(() => new Map<string, string>());
  const interruption = new AbortController();
  const release = io.onInterrupt(() => interruption.abort());
  const bar = new ProgressBar(context);
  const shown = new Map<string, string>();
  let moves = begun;
  try {
    while (!interruption.signal.aborted) {
      for (const move of moves) {
        const line = describeMove(move, names, await waitingReason(operator, move));
        if (shown.get(keyOf(move)) === line) continue;
        shown.set(keyOf(move), line);
        bar.clear();
        context.print(move, () => `${line}\n`);
      }
      if (moves.every(({ state }) => state === 'done')) return EXIT.done;
      if (moves.every(({ state }) => state === 'done' || state === 'failed')) return EXIT.endedBadly;
      const bytes = moves.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0);
      if (bytes > 0) bar.update(Math.floor(bytes / MEGABYTE), null, 'MB copied');
      await new Promise<void>((resolve) => timers.after(POLL_MS, resolve));
      const now = await operator.volumeData.moves().catch(duringOutage);
      if (now !== null)
        moves = moves.map((move) => now.find((one) => keyOf(one) === keyOf(move)) ?? vanished(move));
    }
    bar.clear();
    io.err('tepui: the move goes on; `tepui volumes` shows it, and `tepui volumes move --cancel` stops it\n');
    return EXIT.interrupted;
  } finally {
    bar.clear();
    release();
  }
}

/** Volumes that move together have one id. */
function keyOf({ name, ordinal, id }: Move): string {
  return `${name} ${ordinal} ${id}`;
}

function vanished(move: Move): Move {
  if (move.state === 'done' || move.state === 'failed') return move;
  throw new TepuiError(
    'OUTCOME_UNKNOWN',
    `${move.name} was deleted, or another move of instance ${move.ordinal} has begun`,
  );
}

/** The placer's reasons, without the service's note about the move itself. */
async function waitingReason(operator: Operator, { name, state }: Move): Promise<string> {
  if (state !== 'placing') return '';
  const service = await operator.services.get(name).catch(() => null);
  return service?.waiting.find(({ sinceMs }) => sinceMs > 0)?.reason ?? '';
}

export function duringOutage(error: unknown): null {
  const passing = ['NO_LEADER', 'UNREACHABLE', 'DEADLINE', 'OUTCOME_UNKNOWN'];
  if (error instanceof TepuiError && passing.includes(error.code)) return null;
  throw error;
}

/** For `agents drain --move-volumes`: begins a move for each stateful instance of a service that has volumes on the agent. */
export async function moveAllFrom(operator: Operator, agentId: string): Promise<Move[]> {
  const volumes = await operator.volumeData.list({ agentId });
  const services = new Set((await operator.services.list()).items.map(({ name }) => name));
  const moves: Move[] = [];
  for (const { service, ordinal } of volumes)
    if (
      ordinal !== undefined &&
      services.has(service) &&
      !moves.some((one) => one.name === service && one.ordinal === ordinal)
    )
      moves.push(await operator.volumeData.move(service, ordinal));
  return moves;
}

/** Says which data a drain leaves on the agent, and who then waits for it. */
export async function warnOfVolumes(
  { io }: Context,
  operator: Operator,
  agentId: string,
  moves: readonly Move[],
): Promise<void> {
  const left = (await volumesWithData(operator, { agentId }).catch(() => [])).filter(
    ({ service, ordinal, copies }) =>
      !copies?.failoverAgentId && !moves.some((move) => move.name === service && move.ordinal === ordinal),
  );
  for (const volume of left) {
    const until = volume.copies === undefined ? '' : ' until it has a current copy';
    io.err(`warning: volume ${describeVolume(volume)} stays on the agent${until}\n`);
  }
  if (left.some(({ ordinal, inUse }) => ordinal !== undefined && inUse))
    io.err(
      'tepui: stateful instances stop as far as maxUnavailable allows, and start again after `tepui agents reactivate`. ' +
        "A service's only instance keeps running by default, and the drain waits for it. " +
        'With --deadline, all instances stop at that time; --move-volumes moves them to other agents instead.\n',
    );
}
