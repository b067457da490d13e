type CamelKey<K> = K extends `${infer Head}_${infer Rest}` ? `${Head}${Capitalize<CamelKey<Rest>>}` : K;

export type Camel<T> = T extends readonly (infer Item)[]
  ? Camel<Item>[]
  : T extends object
    ? { readonly [K in keyof T as CamelKey<K>]: Camel<T[K]> }
    : T;

/** Caches the camelCase spelling of each key. A list of 100,000 tasks has only a few distinct keys. */
const spellings = new Map<string, string>();

function rename(key: string): string {
  let spelling = spellings.get(key);
  if (spelling === undefined)
    spellings.set(key, (spelling = key.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase())));
  return spelling;
}

/** Returns a deep copy of a generated protobuf message, with its snake_case keys converted to camelCase. */
export function camel<T>(value: T): Camel<T> {
  if (Array.isArray(value)) return value.map(camel) as Camel<T>;
  if (typeof value !== 'object' || value === null) return value as Camel<T>;
  const renamed: Record<string, unknown> = {};
  for (const key of Object.keys(value)) renamed[rename(key)] = camel(value[key as keyof T]);
  return renamed as Camel<T>;
}
