import { below, chance, pick, SeededRandom, type NodeId } from '../../../../../lib/base/primitives/index.js';
import {
  type AppliedEntry,
  type Command,
  DEFAULT_LIMITS,
  encodeCommand,
  encodeEntry,
  encodeSubBatch,
  StateMachine,
} from '../../../../../lib/consensus/state/index.js';
import { M1, M2, M3 } from './driver.js';
import { Generator } from './generator.js';

export interface HistoryEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}

export interface History {
  readonly stateMachine: StateMachine;
  readonly entries: readonly HistoryEntry[];
  readonly applied: readonly AppliedEntry[];
  /** `attempts` counts the commands that ran, and `effects` those that changed something. */
  readonly attempts: number;
  readonly effects: number;
  readonly skipped: number;
}

interface ProposerState {
  boot: number;
  number: number;
  last: Uint8Array | null;
}

/**
 * Returns a random history of one state machine, from the proposal queues of three members that resend, skip and
 * restart. `observe` sees each step.
 */
export function makeHistory(
  seed: number,
  entryCount: number,
  observe: (stateMachine: StateMachine, applied: AppliedEntry) => void = () => undefined,
): History {
  const random = new SeededRandom(seed);
  const stateMachine = new StateMachine(DEFAULT_LIMITS);
  const generator = new Generator(random.split(), stateMachine);
  const proposers = new Map<NodeId, ProposerState>(
    [M1, M2, M3].map((node) => [node, { boot: 1, number: 0, last: null }]),
  );
  const entries: HistoryEntry[] = [];
  const applieds: AppliedEntry[] = [];
  const count = { attempts: 0, effects: 0, skipped: 0 };
  let index = 0;
  let nowMs = 1_700_000_000_000;
  for (let n = 0; n < entryCount; n++) {
    index += chance(random, 0.05) ? 2 : 1;
    if (chance(random, 0.02)) generator.term++;
    nowMs += below(random, 200) - 20;
    const batches = Array.from({ length: 1 + below(random, 2) }, () =>
      subBatch(random, generator, proposers),
    );
    const entry = { index, term: generator.term, data: encodeEntry(nowMs, batches) };
    const applied = stateMachine.apply(entry.index, entry.term, entry.data);
    entries.push(entry);
    applieds.push(applied);
    tally(applied, count);
    observe(stateMachine, applied);
  }
  return { stateMachine, entries, applied: applieds, ...count };
}

function subBatch(
  random: SeededRandom,
  generator: Generator,
  proposers: Map<NodeId, ProposerState>,
): Uint8Array {
  const node = pick(random, [...proposers.keys()]);
  const proposer = proposers.get(node)!;
  if (proposer.last !== null && chance(random, 0.04)) return proposer.last;
  if (chance(random, 0.02)) return encodeSubBatch(node, proposer.boot, proposer.number + 2, [one(generator)]);
  if (chance(random, 0.01)) {
    proposer.boot++;
    proposer.number = 0;
  }
  proposer.number++;
  const commands = Array.from({ length: 1 + below(random, 3) }, () => one(generator));
  proposer.last = encodeSubBatch(node, proposer.boot, proposer.number, commands);
  return proposer.last;
}

function one(generator: Generator): Uint8Array {
  const command: Command = generator.next();
  return encodeCommand(command);
}

function tally(applied: AppliedEntry, count: { attempts: number; effects: number; skipped: number }): void {
  for (const batch of applied.batches) {
    if (batch.skipped) count.skipped++;
    for (const result of batch.results) {
      count.attempts++;
      if (!result.ok) continue;
      if (result.value.kind === 'effect' && !result.value.changed) continue;
      if (result.value.kind === 'swept' && result.value.touched === 0) continue;
      count.effects++;
    }
  }
}
