import { isDeepStrictEqual } from 'node:util';
import { lastGap, type Command, type StateMachine } from '../../consensus/state/index.js';

const SUPERUSER = [{ scheme: 'super', id: '' }];

/** Returns the commands that give each znode of `restored` the ACL that its path has in `later`, by path. */
export function laterAcls(restored: StateMachine, later: StateMachine): Map<string, Command> {
  const commands = new Map<string, Command>();
  if (later === restored) return commands;
  // If `later` was itself restored offline, from an older snapshot, it never had the changes in its gap.
  const gap = lastGap(later);
  const isInGap = gap !== null && restored.revision > gap.after && restored.revision < gap.before;
  for (const paths = ['/']; paths.length > 0;) {
    const path = paths.pop()!;
    const [old, now] = [restored.tree.peek(path)!, later.tree.peek(path)];
    if (now === null) continue;
    for (const name of restored.tree.children(path)!) paths.push(`${path === '/' ? '' : path}/${name}`);
    const isOutdated = isInGap && now.stat.czxid <= gap.after && now.stat.aversion < old.stat.aversion;
    if (old.stat.ephemeralOwner !== null || isOutdated || isDeepStrictEqual(old.acl, now.acl)) continue;
    const ops = [{ op: 'set-acl', path, acl: now.acl, version: -1 } as const];
    commands.set(path, { kind: 'tree-transaction', identities: SUPERUSER, owner: null, ops });
  }
  return commands;
}
