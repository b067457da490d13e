import { TOKEN_DIGEST, matchesHash } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { commit } from '../../../consensus/replica/index.js';
import type { MasterContext } from '../context.js';
import { storedToken, tokenWrite, type StoredToken } from './records.js';
import { apiAccessOf, findLiveTask, storedTaskToken } from './task-tokens.js';
import type { CallerIdentity } from './types.js';

/**
 * How long a call with a known token waits for this master to catch up with the leader. After that, the local copy of
 * the tokens decides.
 */
const CATCH_UP_MS = 250;

/**
 * How current this master's state must be when it verifies a token.
 * - `local`: accept a known token without waiting. Used on the launch path.
 * - `fresh`: catch up with the leader first, so that a revocation that another master has confirmed also holds here.
 * - `status`: like `fresh`, but the bootstrap token also works before the cluster has a leader.
 */
export type TokenFreshness = 'local' | 'fresh' | 'status';

/** Verifies tokens against the record store. */
export class TokenVerifier {
  private readonly context: MasterContext;
  private readonly bootstrap: StoredToken | null;
  private seeding = false;

  /** `digest` is the value of the configuration key `auth.bootstrapToken`. */
  constructor(context: MasterContext, digest: string | undefined) {
    this.context = context;
    this.bootstrap = bootstrapOf(digest, context.clock.wallMs());
  }

  /**
   * Returns the token's identity. Rejects with UNAUTHENTICATED if the token is wrong, or with NO_LEADER if this master
   * does not know the token and cannot catch up with a leader.
   */
  async verify(id: string, token: string, freshness: TokenFreshness): Promise<CallerIdentity> {
    const { replica } = this.context;
    if ((storedToken(replica.stateMachine, id) ?? storedTaskToken(replica.stateMachine, id)) === null) {
      // Another master may have created the token a moment ago, so catch up before refusing it.
      const current = await this.catchUp(null);
      if (!current && !(freshness === 'status' && id === this.bootstrap?.info.id)) {
        throw new TepuiError(
          'NO_LEADER',
          `this master does not know token ${id}, and cannot reach a leader to check it; try again, or use another master`,
        );
      }
    } else if (freshness !== 'local') await this.catchUp(CATCH_UP_MS);
    const stored = this.find(id);
    if (stored === null) return this.taskIdentity(id, token);
    if (!matchesHash(token, stored.sha256)) throw unknownToken(id);
    const { principal: name, policies, expires_ms } = stored.info;
    const principal = { name, kind: 'token', groups: [], tokenId: id } as const;
    return { principal, policies, expiresMs: expires_ms === 0 ? null : expires_ms };
  }

  isRevoked(id: string): boolean {
    return this.find(id)?.info.revoked_ms !== 0;
  }

  /**
   * Copies the configured bootstrap token into the record store, so that every master accepts it and it can be revoked.
   */
  storeBootstrapToken(): void {
    const { bootstrap } = this;
    const { replica, logger } = this.context;
    if (bootstrap === null || this.seeding || storedToken(replica.stateMachine, bootstrap.info.id) !== null)
      return;
    this.seeding = true;
    void commit(replica, { kind: 'records-write', term: 0, writes: [tokenWrite(bootstrap, 0)] })
      .catch((error: unknown) => logger.debug({ err: error }, 'the bootstrap token is not stored yet'))
      .finally(() => (this.seeding = false));
  }

  private taskIdentity(id: string, token: string): CallerIdentity {
    const { stateMachine } = this.context.replica;
    const stored = storedTaskToken(stateMachine, id);
    if (stored === null || !matchesHash(token, stored.sha256)) throw unknownToken(id);
    const task = findLiveTask(stateMachine, stored.task_id);
    const api = task === null ? undefined : apiAccessOf(task);
    if (api === undefined || api.principal === '') throw endedTokenError(stored.task_id);
    const principal = { name: api.principal, kind: 'task', groups: [] } as const;
    const { policies, generation = 0 } = api;
    return { principal, policies, expiresMs: null, taskId: stored.task_id, generation };
  }

  private find(id: string): StoredToken | null {
    const stored = storedToken(this.context.replica.stateMachine, id);
    return stored ?? (id === this.bootstrap?.info.id ? this.bootstrap : null);
  }

  private catchUp(limitMs: number | null): Promise<boolean> {
    const { replica, timers } = this.context;
    if (replica.leadership().kind === 'none') return Promise.resolve(false);
    return new Promise((resolve) => {
      const timer = limitMs === null ? null : timers.after(limitMs, () => resolve(false));
      replica.read((refusal) => {
        timer?.cancel();
        resolve(refusal === null);
      });
    });
  }
}

function unknownToken(id: string): TepuiError {
  return new TepuiError('UNAUTHENTICATED', `token ${id} is not a token of this cluster`);
}

export function endedTokenError(taskId: string): TepuiError {
  return new TepuiError('UNAUTHENTICATED', `the token of task ${taskId} ended with that task`);
}

function bootstrapOf(digest: string | undefined, nowMs: number): StoredToken | null {
  const [, id, hash] = TOKEN_DIGEST.exec(digest ?? '') ?? [];
  if (id === undefined || hash === undefined) return null;
  const info = {
    id,
    principal: 'admin',
    policies: ['admin'],
    description: 'bootstrap token',
    created_ms: nowMs,
    created_by: '',
    expires_ms: 0,
    revoked_ms: 0,
  };
  return { info, sha256: Buffer.from(hash, 'hex'), bootstrap: true };
}
