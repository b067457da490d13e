import type { Access } from '../../auth/index.js';
import { TepuiError } from '../../base/index.js';
import type { Authority } from './authority.js';

export type TreeAction = 'tree.read' | 'tree.write';

/** A client of the ZooKeeper port or of the Coordination service. */
export interface TreeCaller {
  readonly access: Access;
  readonly peer: string;
}

/** The policies on znode paths, with the exception for the path under which the masters are published. */
export class TreeGuard {
  private readonly authority: Authority;
  private readonly zkPath: string | null;

  constructor(authority: Authority, zkPath: string | null) {
    this.authority = authority;
    this.zkPath = zkPath;
  }

  /** Null if the caller may. A znode's own ACL applies besides. */
  refusal({ access, peer }: TreeCaller, action: TreeAction, path: string): TepuiError | null {
    const { authority, zkPath } = this;
    if (authority.mode === 'off') return null;
    if (zkPath === null || (path !== zkPath && !path.startsWith(`${zkPath}/`))) {
      try {
        access.check(action, { path });
        return null;
      } catch (error) {
        if (error instanceof TepuiError) return error;
        throw error;
      }
    }
    if (action === 'tree.read') return null;
    // Whoever wrote here could send every framework, with its credentials, to a master of their own.
    const refusal = new TepuiError('PERMISSION_DENIED', `only masters write under ${zkPath} (mesos.zkPath)`);
    const enforced = authority.mode === 'enforce';
    const call = { principal: access.principal, peer, action, route: 'mesos.zkPath', stream: true };
    authority.decided({ call, action, target: { path }, refusal, enforced });
    return enforced ? refusal : null;
  }
}
