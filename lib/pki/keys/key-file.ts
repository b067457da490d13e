import { readFileSync } from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../base/index.js';
import { makePrivateDirectory, replaceFile } from '../files.js';
import { formatKeySet, merged, parseKeySet, type ClusterKey, type KeySet } from './key-set.js';

/** A master's copy of the cluster's keys. It is in no log, snapshot or backup. */
export class KeyFile {
  readonly path: string;

  constructor(dir: string) {
    this.path = path.join(dir, 'cluster-keys.json');
  }

  /** Empty if there is no file. Throws STORAGE, CONFIG or NEWER_FORMAT. */
  read(): KeySet {
    let text: string;
    try {
      text = readFileSync(this.path, 'utf8');
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw new TepuiError('STORAGE', `${this.path} cannot be read: ${(cause as Error).message}`, { cause });
    }
    return parseKeySet(text, this.path);
  }

  /** Merges with the file as it is now, since `tepui keys import` may have changed it. */
  add(keys: readonly ClusterKey[]): KeySet {
    const before = this.read();
    const after = merged(before, keys);
    if (formatKeySet(after) === formatKeySet(before)) return before;
    makePrivateDirectory(path.dirname(this.path));
    replaceFile(this.path, formatKeySet(after));
    return after;
  }
}
