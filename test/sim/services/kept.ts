// The seeds that have ever failed. Their scenarios are stored, so a change of `draw.ts` does not change what they test.
import { appendFileSync, readFileSync } from 'node:fs';
import type { Scenario } from './scenario.js';

const FILE = new URL('../../../../test/sim/services/kept.jsonl', import.meta.url);

export function keptScenarios(): Scenario[] {
  const lines = readFileSync(FILE, 'utf8').split('\n');
  return lines.filter((line) => line !== '').map((line) => JSON.parse(line) as Scenario);
}

export function keep(scenario: Scenario): void {
  if (!keptScenarios().some(({ seed }) => seed === scenario.seed))
    appendFileSync(FILE, `${JSON.stringify(scenario)}\n`);
}
