import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';

export interface SourceFile {
  readonly path: string;
  /** From its name: the last before a snapshot began, the first of a log. */
  readonly zxid: number;
  readonly bytes: number;
}

const NAMES = { snapshot: /^snapshot\.([\da-f]{1,16})(?:\.gz|\.snappy)?$/, log: /^log\.([\da-f]{1,16})$/ };

/** ZooKeeper keeps its files in `version-2`. Either that or the directory above it will do. */
export function sourceDirectory(given: string): string {
  if (statSync(given, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new TepuiError('USAGE', `${given} is not a directory: give the dataDir or dataLogDir of zoo.cfg`);
  const inner = path.join(given, 'version-2');
  return statSync(inner, { throwIfNoEntry: false })?.isDirectory() === true ? inner : given;
}

/** Oldest first. */
export function sourceFiles(directory: string, kind: keyof typeof NAMES): SourceFile[] {
  const files = readdirSync(directory).flatMap((name) => {
    const [, zxid] = NAMES[kind].exec(name) ?? [];
    const file = path.join(directory, name);
    return zxid === undefined ? [] : [{ path: file, zxid: parseInt(zxid, 16), bytes: statSync(file).size }];
  });
  return files.sort((a, b) => a.zxid - b.zxid);
}

export function hex(zxid: number): string {
  return `0x${zxid.toString(16)}`;
}

/** A place in a source file that cannot be read. */
export class SourceDamage extends Error {
  constructor(file: string, offset: number, what: string) {
    const unpacked = /\.(gz|snappy)$/.test(file) ? ' of the uncompressed data' : '';
    super(`${file}: ${what} at offset ${offset}${unpacked}`);
  }
}

/** ZooKeeper's files cannot give the whole tree. The catalogue's remedy for this code is about Tepui's own snapshots. */
export class IncompleteSource extends TepuiError {
  private readonly advice: string;

  constructor(message: string, { remedy, cause }: { remedy?: string; cause?: unknown } = {}) {
    super('SNAPSHOT_DAMAGED', message, { cause });
    this.advice = remedy ?? 'Import the files of another server.';
  }

  override get remedy(): string {
    return this.advice;
  }
}
