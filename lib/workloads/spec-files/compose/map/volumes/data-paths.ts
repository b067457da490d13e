/** Guesses from names and paths whether a bind holds data. */
import { posix } from 'node:path';

const DATA_TARGET =
  /^\/(?:data|prometheus|bitnami|var\/jenkins_home|var\/lib\/[^/]+|var\/opt\/mssql)(?:\/|$)|\/data$/;
const DATA_NAME = /(?:^|[._-])(?:\w*data|db|uploads|storage)$/i;
const DATA_FILE = /\.(?:db|sqlite3?|rdb|aof)$|^acme\.json$/i;

/** Returns whether the name or target of a writable bind is typical of data that its container writes. */
export function looksLikeData(source: string, target: string, kind: 'file' | 'directory'): boolean {
  const name = posix.basename(source);
  return kind === 'file' ? DATA_FILE.test(name) : DATA_TARGET.test(target) || DATA_NAME.test(name);
}
