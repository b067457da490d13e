import { inspect } from 'node:util';
import type { Violation } from '../violation.js';
import type { Scenario, Step } from './scenario.js';

/** Leaves out steps, specs and keys for as long as the first violation stays the same. */
export async function shrink(
  scenario: Scenario,
  run: (scenario: Scenario) => Promise<Violation | null>,
): Promise<Scenario> {
  const wanted = signature(await run(scenario));
  let best = scenario;
  for (let isSmaller = wanted !== undefined; isSmaller;) {
    isSmaller = false;
    for (let i = 0, all = smaller(best); i < all.length; i++) {
      if (signature(await run(all[i]!)) !== wanted) continue;
      [best, isSmaller] = [all[i--]!, true];
      all = smaller(best);
    }
  }
  return best;
}

/** The rule, the service and the wording, without the ids and numbers that change as steps are left out. */
function signature(violation: Violation | null): string | undefined {
  return violation?.message.split('\n', 1)[0]!.replaceAll(/\b[\da-f]{8,}\b|\d+/g, '#');
}

/** As source text, for `pin`. */
export function formatScenario(scenario: Scenario): string {
  return inspect(scenario, { depth: null, breakLength: 200, compact: 8 });
}

function smaller(scenario: Scenario): Scenario[] {
  const { steps, agents } = scenario;
  const specs = steps.flatMap(([, verb, ...rest]) => (verb === 'apply' ? (rest as { name: string }[]) : []));
  const editSpecs = (edit: (spec: { name: string }) => object[]): Scenario => ({
    ...scenario,
    steps: steps.map((step) =>
      step[1] === 'apply'
        ? ([step[0], 'apply', ...(step.slice(2) as typeof specs).flatMap(edit)] as Step)
        : step,
    ),
  });
  const keys = specs.flatMap((spec) => Object.keys(spec).map((key) => `${spec.name} ${key}`));
  const last = agents.at(-1)!.name;
  return [
    ...(new Set(specs.map(({ name }) => name)).size > 1
      ? [...new Set(specs.map(({ name }) => name))]
      : []
    ).map((name) => editSpecs((spec) => (spec.name === name ? [] : [spec]))),
    ...steps.map((_, i) => ({ ...scenario, steps: steps.toSpliced(steps.length - 1 - i, 1) })),
    ...(agents.length > 1 && !steps.some((step) => (step as readonly unknown[]).includes(last))
      ? [{ ...scenario, agents: agents.slice(0, -1) }]
      : []),
    ...[...new Set(keys)]
      .filter((key) => !/ (?:name|kind|command|update|restart|timeLimit|lostAfter|envTemplates)$/.test(key))
      .map((key) => editSpecs((spec) => [without(spec, key.replace(`${spec.name} `, ''))])),
    ...['neglected', 'commitMs', 'seed', 'calmAt']
      .filter((key) => key in scenario)
      .map((key) => without(scenario, key)),
  ];
}

function without<T extends object>(all: T, key: string): T {
  return Object.fromEntries(Object.entries(all).filter(([one]) => one !== key)) as T;
}
