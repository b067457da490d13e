import assert from 'node:assert/strict';
import { SeededRandom, below } from '../../../../../lib/base/primitives/index.js';
import {
  startPrerequisites,
  cycleFinder,
} from '../../../../../lib/platform/orchestrator/services/lookup-cycles.js';
import { parseSpec, type ServiceSpec } from '../../../../../lib/workloads/spec/index.js';

describe('the search for cycles of lookups', () => {
  it('finds the first edge that leads back, in random graphs', () => {
    const template = parseSpec({ name: 'any', command: 'run' }) as ServiceSpec;
    const names = Array.from({ length: 12 }, (_, i) => `s${i}`);
    for (let seed = 1; seed <= 300; seed++) {
      const random = new SeededRandom(seed);
      const edges = new Map(names.map((name) => [name, names.filter(() => below(random, 8) === 0)]));
      const leadsTo = (start: string, end: string): boolean => {
        const reached = new Set([start]);
        for (const name of reached) for (const next of edges.get(name)!) reached.add(next);
        return reached.has(end);
      };
      const find = cycleFinder(startPrerequisites, (name) => ({
        ...template,
        name,
        dependsOn: edges.get(name)!,
      }));
      for (const name of names)
        assert.equal(
          find(name),
          edges.get(name)!.find((next) => leadsTo(next, name)),
          `seed ${seed}`,
        );
    }
  });
});
