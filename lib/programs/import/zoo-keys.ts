import { existsSync } from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';
import type { ProcessEnvironment } from '../node/config/index.js';

export interface ZooConfigRemark {
  readonly key: string;
  readonly why: string;
}

/** What a translation needs besides the keys of zoo.cfg. */
export interface ZooSurroundings {
  /** The directory of zoo.cfg. */
  readonly configDir: string;
  /** The directory for certificates and keys, or null if the command writes no files. */
  readonly outDir: string | null;
  /** Java's system properties. */
  readonly properties: ReadonlyMap<string, string>;
  /** The file of `--jaas`. */
  readonly jaas?: string | undefined;
  /** The files, variables and commands that may hold further JVM flags. */
  readonly unread?: readonly string[];
  readonly env: ProcessEnvironment;
}

/** Returns the absolute path of a file that the configuration names. It may have been copied from its host with zoo.cfg. */
export function locate(file: string, configDir: string): string {
  const copies = [path.resolve(configDir, file), path.resolve(configDir, path.basename(file))];
  return [path.resolve(file), ...copies].find((one) => existsSync(one)) ?? path.resolve(file);
}

/** The keys of a zoo.cfg. Those that nobody takes are the dropped ones. */
export class ZooKeys {
  readonly left: Map<string, string>;
  readonly notes: ZooConfigRemark[] = [];
  /** The entries of `zookeeper.unresolved`. */
  readonly unresolved: Record<string, string> = {};

  constructor(entries: ReadonlyMap<string, string>) {
    this.left = new Map(entries);
  }

  text(key: string): string | undefined {
    const value = this.left.get(key);
    this.left.delete(key);
    return value;
  }

  flag(key: string): boolean | undefined {
    const value = this.text(key);
    return value === undefined ? undefined : value.toLowerCase() === 'true';
  }

  list(key: string): string[] | undefined {
    return this.text(key)
      ?.split(',')
      .map((item) => item.trim())
      .filter((item) => item !== '');
  }

  /** -1 stands for the default. */
  number(key: string): number | undefined {
    const value = this.text(key);
    if (value === undefined || value === '-1') return undefined;
    if (/^(\d+|0x[\da-f]+)$/i.test(value)) return Number(value);
    throw new TepuiError('CONFIG', `${key} must be a whole number, not ${JSON.stringify(value)}`);
  }

  within(
    key: string,
    least: number,
    most: number,
    value: number | undefined = this.number(key),
  ): number | undefined {
    if (value === undefined) return undefined;
    const kept = Math.min(most, Math.max(least, value));
    if (kept !== value)
      this.notes.push({ key, why: `${value} became ${kept}, the nearest value that Tepui allows` });
    return kept;
  }
}
