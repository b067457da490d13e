import { Option } from 'commander';
import type { GitIgnored } from '../../../protocol/files/index.js';

export interface UploadFlags {
  readonly gitIgnored?: GitIgnored;
}

/** For every command that uploads a directory. */
export function gitIgnoredOption(): Option {
  return new Option(
    '--git-ignored <choice>',
    "what to do with an upload's files that Git ignores, other than .env and caches (default: fail, unless .tepuiignore decides)",
  ).choices(['send', 'skip']);
}
