import { usedFraction } from './attempt.js';
import type { Fitness } from './types.js';

/** What stands for a built-in fitness function on the wire. */
export interface FitnessName {
  readonly name: 'binPacking' | 'spreading';
  readonly resources: readonly string[];
}

const NAMES = new WeakMap<Fitness, FitnessName>();

/** Returns undefined for a function that `binPacking` and `spreading` have not made. */
export function nameOfFitness(score: Fitness): FitnessName | undefined {
  return NAMES.get(score);
}

function named(name: FitnessName['name'], resources: readonly string[], score: Fitness): Fitness {
  NAMES.set(score, { name, resources });
  return score;
}

/**
 * Returns a fitness function that prefers the agent on which the named resources would be most fully used, as in
 * `binPacking('gpus')`.
 */
export function binPacking(...names: readonly [string, ...string[]]): Fitness {
  return named('binPacking', names, (request, load) => {
    let sum = 0;
    for (const name of names) {
      const wanted =
        name === 'cpus' ? request.cpus : name === 'mem' ? request.memMb : request.scalars?.[name];
      sum += usedFraction(load.used(name), wanted ?? 0, load.free(name));
    }
    return sum / names.length;
  });
}

/** Returns a fitness function that prefers the agent on which the named resources would be least used. */
export function spreading(...names: readonly [string, ...string[]]): Fitness {
  const packing = binPacking(...names);
  return named('spreading', names, (request, load) => 1 - packing(request, load));
}
