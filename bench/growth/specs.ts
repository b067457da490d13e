// Specs in which one list or map is filled.
import { TepuiError } from '../../lib/base/primitives/index.js';
import { DIGEST_SPEC } from '../../lib/platform/orchestrator/api/digest.js';
import { collectionName, type Collection } from './collections.js';
import { sampleFor, specName, word, type Place } from './samples.js';

const PLAIN = {
  service: { kind: 'service', image: 'app:1', instances: 0, network: 'cluster', ports: ['http'] },
  job: { kind: 'job', image: 'app:1', manual: true },
};

/** With `count` items. A list inside another list continues in that one's next item when it is full. */
export function filledSpec(collection: Collection, count: number, spec: number): object {
  const { kind, path, shape } = collection;
  const { key = word, value = word, beside, twin, around } = sampleFor(collectionName(collection));
  const filled = (some: readonly Place[]): unknown =>
    shape.type === 'array' ? some.map(value) : Object.fromEntries(some.map((one) => [key(one), value(one)]));
  const placed = (at: string, some: readonly Place[]): object => ({
    ...nested(at, filled(some)),
    ...(twin !== undefined && { [twin]: Object.fromEntries(some.map((one) => [key(one), word(one)])) }),
  });
  const plain = { ...PLAIN[kind], name: specName(spec), ...beside };
  const all = places(count, spec);
  const [outerPath = '', innerPath] = path.split('.*.');
  if (innerPath === undefined)
    return { ...plain, ...(around?.(filled(all), { item: 0, spec }) ?? placed(path, all)) };
  const outer = sampleFor(outerPath);
  const length = shape.maxItems ?? count;
  const items = places(Math.ceil(count / length), spec).map((place, i) => {
    const some = all.slice(i * length, (i + 1) * length);
    return {
      ...(outer.value?.(place) as object),
      ...(around?.(filled(some), place) ?? placed(innerPath, some)),
    };
  });
  return { ...plain, ...outer.beside, ...nested(outerPath, items) };
}

/** The specs that filled ones refer to. */
export function targetSpecs(collection: Collection, count: number): object[] {
  const { target } = sampleFor(collectionName(collection));
  return target === undefined
    ? []
    : places(count, 0).map((one) => ({ ...PLAIN[collection.kind], ...target(one) }));
}

/** The most items that a master accepts in the `spec`th spec. The schema does not show every limit, so this tries. */
export function findLimit(collection: Collection, spec: number, mostBytes: number): number {
  const fits = (count: number): boolean => isAccepted(filledSpec(collection, count, spec), mostBytes);
  let [accepted, refused] = [1, 2];
  while (fits(refused)) [accepted, refused] = [refused, refused * 2];
  // Within 1% is near enough for a limit that only the size sets.
  while (refused - accepted > (accepted > 1000 ? accepted / 100 : 1)) {
    const middle = Math.floor((accepted + refused) / 2);
    if (fits(middle)) accepted = middle;
    else refused = middle;
  }
  return accepted;
}

function isAccepted(input: object, mostBytes: number): boolean {
  try {
    const { json, launchFaults, refused } = DIGEST_SPEC.run(JSON.stringify(input));
    return json.length <= mostBytes && launchFaults.length + refused.length === 0;
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return false;
  }
}

function places(count: number, spec: number): Place[] {
  return Array.from({ length: count }, (_, item) => ({ item, spec }));
}

function nested(path: string, value: unknown): object {
  return path.split('.').reduceRight((inner, step) => ({ [step]: inner }), value) as object;
}
