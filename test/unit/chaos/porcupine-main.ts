// Compares Porcupine with the harness's checker of linearizability, on good and on planted histories. Needs Go.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { forPorcupine } from '../../../chaos/checkers/porcupine.js';
import { checkRegister } from '../../../chaos/invariants/linearizability.js';
import { BEGIN, longHistory, type Flaw } from './invariants/long-histories.js';

const SEEDS = 20;
const FLAWS: readonly (Flaw['kind'] | null)[] = [
  null,
  'lost write',
  'stale read',
  'done twice',
  'against real time',
];

const registers = (['register', 'slot'] as const).flatMap((node) =>
  FLAWS.flatMap((kind) =>
    Array.from({ length: SEEDS }, (_, seed) => {
      const flaw = kind === null ? {} : { flaw: { kind, after: 50 } };
      const { operations } = longHistory({ seed, node, operations: 150, unknownChance: 0.03, ...flaw });
      return { key: `${node}/${kind ?? 'good'}/${seed}`, initial: BEGIN[node], operations };
    }),
  ),
);
const { stdout, stderr, error } = spawnSync('go', ['run', '.'], {
  cwd: fileURLToPath(new URL('../../../../chaos/porcupine', import.meta.url)),
  input: forPorcupine(registers),
  encoding: 'utf8',
});
if (error !== undefined) throw error;
const ours = registers.map(
  ({ key, initial, operations }) => `${key} ${checkRegister(operations, initial).kind}`,
);
assert.deepEqual(stdout.trim().split('\n'), ours, stdout === '' ? stderr : undefined);
const violations = ours.filter((line) => line.endsWith(' violation'));
assert.ok(violations.length > 0 && violations.every((line) => !line.includes('/good/')));
console.log(
  `Porcupine agrees on ${ours.length} histories, of which ${violations.length} are not linearizable`,
);
