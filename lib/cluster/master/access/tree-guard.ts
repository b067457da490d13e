import {
  HOST_LOCK,
  SCHEDULERS_PATH,
  isBelowSchedulers,
  schedulersPathOf,
  teamSchedulersPathOf,
  type Access,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Authority } from './authority.js';
import { CallerAccess, teamsOf } from './caller-access.js';

const ROUTE = 'reserved znodes';
const QUOTAS = '/zookeeper/quota/';
const QUOTA_NODE = /^\/zookeeper\/quota(\/.+)\/zookeeper_(?:limits|stats)$/s;

export type TreeAction = 'tree.read' | 'tree.write';

/** A client of the ZooKeeper port or of a gRPC service. */
export interface TreeCaller {
  readonly access: Access;
  readonly peer: string;
}

/** Why a write would harm a znode that Tepui relies on. `route` names the rule in the audit log. */
interface Protection {
  readonly route: string;
  readonly text: string;
}

/**
 * Authorizes access to znodes by path. On top of the policies, it protects the znodes that Tepui itself relies on:
 * those under `mesos.zkPath`, and the lock for host upgrades.
 */
export class TreeGuard {
  private readonly authority: Authority;
  private readonly zkPath: string | null;

  constructor(authority: Authority, zkPath: string | null) {
    this.authority = authority;
    this.zkPath = zkPath;
  }

  /**
   * Returns the error if the caller may not read or write the path, or null if it may. The znode's own ACL is checked
   * separately.
   */
  refusal(caller: TreeCaller, action: TreeAction, path: string): TepuiError | null {
    if (this.authority.mode === 'off') return null;
    if (!this.isMastersPath(path)) {
      try {
        const ofOtherTeam = action === 'tree.write' && isInOthersScheduler(caller.access, path);
        caller.access.check(action, { path, ofOtherTeam });
      } catch (error) {
        if (error instanceof TepuiError) return error;
        throw error;
      }
    }
    return action === 'tree.read'
      ? null
      : this.refuse(caller, path, this.writeProtection(caller.access, path));
  }

  /** Returns whether `refusal` would return null. It writes nothing to the audit log, so use it to filter. */
  allows({ access }: TreeCaller, action: TreeAction, path: string): boolean {
    const { mode } = this.authority;
    if (mode === 'off') return true;
    if (!this.isMastersPath(path) && !access.allows(action, { path })) return false;
    return action === 'tree.read' || mode !== 'enforce' || this.writeProtection(access, path) === null;
  }

  /**
   * Returns whether the caller may test whether the znode exists, without the right to read it. ZooKeeper's clients do
   * that for each ancestor of a path before they create it, so a policy for any path allows it everywhere, except among
   * the schedulers.
   */
  mayProbe({ access }: TreeCaller, path: string): boolean {
    if (isBelowSchedulers(path) || !access.allows('tree.read')) return false;
    return !(access instanceof CallerAccess && access.readsOnlyOwnSchedulers());
  }

  /** Returns a short text that changes when the policies change which paths the caller may read. */
  readFingerprint({ access }: TreeCaller): string {
    return access instanceof CallerAccess ? access.hashReadablePaths() : '';
  }

  /**
   * Returns the error if the caller may not change the znode's ACL, or null. An ACL also controls who creates and
   * deletes children, so it could lock Tepui out of its own znodes. Call this in addition to `refusal`.
   */
  aclRefusal(caller: TreeCaller, path: string): TepuiError | null {
    if (this.authority.mode === 'off') return null;
    return this.refuse(caller, path, this.blockingProtection(caller.access, path, 'an ACL'));
  }

  private isMastersPath(path: string): boolean {
    return this.zkPath !== null && isWithin(path, this.zkPath);
  }

  private writeProtection(access: Access, path: string): Protection | null {
    // A caller who could write here could redirect every framework, with its credentials, to a fake master.
    if (this.isMastersPath(path))
      return { route: 'mesos.zkPath', text: `only masters write under ${this.zkPath} (mesos.zkPath)` };
    if (isWithin(path, HOST_LOCK)) {
      // Allow a caller whose policy covers the lock but not `/`, since that policy names the lock on purpose. Also
      // allow operators of hosts.
      if (!access.allows('tree.write', { path: '/' }) || operatesHosts(access)) return null;
      const text = `${HOST_LOCK} is the lock of upgrades; writing it needs agent.drain, or a policy whose paths have ${HOST_LOCK} and not /`;
      return { route: ROUTE, text };
    }
    if (!path.startsWith(QUOTAS)) return null;
    const limited = QUOTA_NODE.exec(path)?.[1];
    if (limited === undefined) return null;
    if (isWithin(limited, SCHEDULERS_PATH) && !access.allows('principal.impersonate'))
      return {
        route: ROUTE,
        text: `a quota on ${limited} could stop a scheduler, so only admins may set it`,
      };
    return this.blockingProtection(access, limited, 'a quota');
  }

  private blockingProtection(access: Access, covered: string, means: string): Protection | null {
    const own = [HOST_LOCK, this.zkPath ?? []]
      .flat()
      .find((one) => isWithin(one, covered) || isWithin(covered, one));
    if (own === undefined || operatesHosts(access)) return null;
    return {
      route: ROUTE,
      text: `${means} on ${covered} could keep Tepui from writing ${own}, so it needs agent.drain`,
    };
  }

  private refuse(
    { access, peer }: TreeCaller,
    path: string,
    protection: Protection | null,
  ): TepuiError | null {
    if (protection === null) return null;
    const { route, text } = protection;
    const refusal = new TepuiError('PERMISSION_DENIED', text);
    const enforced = this.authority.mode === 'enforce';
    const call = { principal: access.principal, peer, action: 'tree.write', route, stream: true } as const;
    this.authority.decided({ call, action: call.action, target: { path }, refusal, enforced });
    return enforced ? refusal : null;
  }
}

/**
 * Returns whether the caller may drain agents or transfer leadership. Such a caller can already disrupt hosts, so
 * misusing the host lock would give it no new power.
 */
function operatesHosts(access: Access): boolean {
  return access.allows('agent.drain') || access.allows('leader.transfer');
}

function isInOthersScheduler(access: Access, path: string): boolean {
  if (!isBelowSchedulers(path)) return false;
  const own = [schedulersPathOf(access.principal.name), ...teamsOf(access).map(teamSchedulersPathOf)];
  return !own.some((top) => isWithin(path, top));
}

function isWithin(path: string, top: string): boolean {
  return path.startsWith(top) && (path.length === top.length || top === '/' || path[top.length] === '/');
}
