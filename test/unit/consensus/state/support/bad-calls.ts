import { chance, pick, SeededRandom } from '../../../../../lib/base/primitives/index.js';
import { encodeCommand, type Command, type PlainCommand } from '../../../../../lib/consensus/state/index.js';
import { SESSION, type Driver } from './driver.js';
import { Generator } from './generator.js';

/** The commands that masters propose within a session. */
const CALLS =
  /^(tree-|framework-(subscribe|update|teardown|suppress|revive)|task-(kill|acknowledge)|accept|with-|records-|operation-|executor-shutdown)/;
/** Matches the commands that are left out, because they would end the session or change the command level. */
const SKIPPED = /^(session-|member-|join-|alarm-|restore-)/;
const TEXTS = [
  '',
  '..',
  'a/b',
  'a\\b',
  'a\tb',
  '/',
  '/a//b',
  '/a/',
  '/a/..',
  '/zookeeper',
  'x'.repeat(300),
  '/'.padEnd(5000, 'é'),
];

/** Returns a copy in which a few values are invalid. */
function spoil(value: unknown, random: SeededRandom, key: string = ''): unknown {
  if (['kind', 'op', 'type', 'mode', 'rules', 'commandVersion', 'resources', 'offered'].includes(key))
    return value;
  if (typeof value === 'string') return chance(random, 0.1) ? pick(random, TEXTS) : value;
  if (typeof value === 'number') return chance(random, 0.1) ? pick(random, [0, 7, 2 ** 31 - 1]) : value;
  if (value instanceof Uint8Array) return chance(random, 0.02) ? new Uint8Array(1_050_000) : value;
  if (Array.isArray(value)) {
    const items = value.map((one) => spoil(one, random));
    return chance(random, 0.1) ? pick(random, [[], [...items, ...items]]) : items;
  }
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, spoil(one, random, name)]));
}

function canEncode(command: PlainCommand): boolean {
  try {
    return encodeCommand(command).length > 0;
  } catch {
    return false;
  }
}

/** Yields random commands for the driver's state. Clients' calls, many of them invalid, are made in `SESSION`. */
export function* badCalls(driver: Driver, seed: number, count: number): Iterable<Command> {
  const random = new SeededRandom(seed);
  const generator = new Generator(random.split(), driver.stateMachine);
  yield { kind: 'session-open', session: SESSION, timeoutMs: 60_000 };
  for (let sequence = 1; sequence <= count; sequence++) {
    const drawn = generator.next();
    const plain = drawn.kind === 'in-session' ? drawn.command : drawn;
    if (SKIPPED.test(plain.kind)) continue;
    if (!CALLS.test(plain.kind)) yield plain;
    else {
      const spoiled = chance(random, 0.5) ? (spoil(plain, random) as PlainCommand) : plain;
      const command = canEncode(spoiled) ? spoiled : plain;
      yield { kind: 'in-session', session: SESSION, sequence, acknowledgedBelow: sequence, command };
    }
  }
}
