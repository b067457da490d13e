import { isRecord, type KeyPath } from '../../../../base/documents/index.js';
import type { JobInput, ServiceInput } from '../../../spec/index.js';

type Keys = Required<Omit<ServiceInput, 'kind'>> & Required<Omit<JobInput, 'kind' | keyof ServiceInput>>;
type Value<K extends keyof Keys> = NonNullable<Keys[K]>;
type ListKey = { [K in keyof Keys]: Value<K> extends readonly unknown[] ? K : never }[keyof Keys];
type Item<K extends ListKey> = Value<K> extends readonly (infer T)[] ? T : never;

/**
 * A spec under construction. Each value records `from`, the Compose key that it comes from, so that a fault in the spec
 * can name its line.
 */
export class SpecDraft {
  readonly values: Record<string, unknown> = {};
  private readonly origins = new Map<string, KeyPath>();

  get<K extends keyof Keys>(key: K): Value<K> | undefined {
    return this.values[key] as Value<K> | undefined;
  }

  /** Sets a key of the spec. Does nothing if `value` is undefined. */
  set<K extends keyof Keys>(key: K, value: Value<K> | undefined, from: KeyPath): void {
    if (value === undefined) return;
    // Copy the value, because `add` and `put` change it in place.
    this.values[key] = Array.isArray(value) ? Array.from(value) : isRecord(value) ? { ...value } : value;
    this.origins.set(JSON.stringify([key]), from);
  }

  /** Appends to a list. */
  add<K extends ListKey>(key: K, item: Item<K>, from: KeyPath): void {
    const list = (this.values[key] ??= []) as unknown[];
    this.note([key, list.length], from);
    list.push(item);
  }

  /** Sets one entry of a map or a section. Does nothing for `undefined`. */
  put<K extends keyof Keys, N extends keyof Value<K> & string>(
    key: K,
    name: N,
    value: Value<K>[N] | undefined,
    from: KeyPath,
  ): void {
    if (value === undefined) return;
    // Use `defineProperty`, because an assignment would treat the name `__proto__` specially.
    Object.defineProperty((this.values[key] ??= {}), name, {
      value,
      enumerable: true,
      writable: true,
      configurable: true,
    });
    this.note([key, name], from);
  }

  /** Returns the key of the Compose project that a key of the spec comes from. */
  originOf(key: KeyPath): KeyPath | undefined {
    const origin = (length: number) => this.origins.get(JSON.stringify(key.slice(0, length).map(String)));
    return origin(2) ?? origin(1);
  }

  private note(key: readonly [string, string | number], from: KeyPath): void {
    this.origins.set(JSON.stringify(key.map(String)), from);
    if (!this.origins.has(JSON.stringify([key[0]]))) this.origins.set(JSON.stringify([key[0]]), from);
  }
}
