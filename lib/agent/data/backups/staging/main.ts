// This program makes one backup's staging copies. It is separate because its calls block, and its memory grows with the
// file count.
import { constants } from 'node:os';
import { TreeMirror, makeRoot } from '../../../common/confined/index.js';
import { libc } from '../../../common/platform/libc.js';
import { raisePriority } from '../pause/priority.js';
import type { CopyReply, CopyRequest } from './copier.js';
import { spaceShortage, type Reserve } from './space.js';

const PR_SET_PDEATHSIG = 1;
const BYTES_BETWEEN_LOOKS = 1 << 20;

const mirrors = new Map<string, TreeMirror>();
let shortage: string | null = null;

function openMirror(directory: string, pool: string, reserve: Reserve): TreeMirror {
  let unchecked = 0;
  const beforeWrite = (bytes: number): void => {
    unchecked += bytes;
    if (unchecked < BYTES_BETWEEN_LOOKS) return;
    unchecked = 0;
    shortage = spaceShortage(pool, reserve);
    if (shortage !== null) throw new Error(shortage);
  };
  makeRoot(pool);
  return new TreeMirror(directory, pool, { beforeWrite, wallMs: Date.now });
}

function serve(request: CopyRequest): CopyReply {
  const { directory } = request;
  shortage = null;
  try {
    if (request.verb === 'open') mirrors.set(directory, openMirror(directory, request.pool, request.reserve));
    else if (request.verb === 'build') mirrors.get(directory)!.build(request.target);
    else return { changed: mirrors.get(directory)!.pass(request.quietSinceMs) };
    return { changed: null };
  } catch (error) {
    return {
      obstacle:
        shortage ??
        `the staging copy failed (${(error as Error).message}). Check the agent's disk, or set \`backup.dump\``,
    };
  }
}

libc('prctl', PR_SET_PDEATHSIG, 'unsigned long', constants.signals.SIGKILL);
process.on('message', (request: CopyRequest) => {
  const undo = 'quietSinceMs' in request ? raisePriority() : undefined;
  process.send!(serve(request));
  undo?.();
});
