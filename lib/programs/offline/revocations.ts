// A restore takes the cluster back in time, but a credential that was revoked must stay revoked.
import { equalBytes } from '../../base/primitives/index.js';
import {
  POLICY_NAMESPACE,
  TOKEN_NAMESPACE,
  keepRevokedTokens,
  keepUids,
} from '../../cluster/master/access/index.js';
import { keepAgentKeys, keepRevokedJoinTokens, hasJoinCredentials } from '../../cluster/pki/index.js';
import type { StateMachine, RecordWrite } from '../../consensus/state/index.js';

/** The field `revocations` of a restore's or recovery's JSON. */
export interface RevocationsJson {
  /** False if later revocations may be lost. */
  readonly complete: boolean;
  /** What stays revoked, though the restored state had it valid. */
  readonly tokens: readonly string[];
  readonly joinTokens: readonly string[];
  readonly agents: readonly string[];
  /** Newer admin tokens that stay valid, because no other is left. */
  readonly adminTokens: readonly string[];
  /** Policies that had been changed or deleted, and are now as they were. */
  readonly revertedPolicies: readonly string[];
}

export interface Revocations {
  /** For the restored state. */
  readonly writes: readonly RecordWrite[];
  readonly json: RevocationsJson;
}

const NAMES_SHOWN = 10;

/** `later`: other states of the same cluster. `complete`: one of them, or `restored`, has every revocation that was made. */
export function revocationsFor(
  restored: StateMachine,
  later: readonly StateMachine[],
  complete: boolean,
  nowMs: number,
): Revocations {
  const tokens = keepRevokedTokens(restored, later, nowMs);
  const joinTokens = keepRevokedJoinTokens(restored, later);
  const agents = keepAgentKeys(restored, later);
  const hasCredentials = restored.store.list(TOKEN_NAMESPACE).length > 0 || hasJoinCredentials(restored);
  return {
    writes: [...tokens.writes, ...joinTokens.writes, ...agents.writes, ...keepUids(restored, later)],
    json: {
      complete: complete || !hasCredentials,
      tokens: tokens.revoked,
      joinTokens: joinTokens.revoked,
      agents: agents.revoked,
      adminTokens: tokens.admins,
      revertedPolicies: revertedPolicies(restored, later),
    },
  };
}

function revertedPolicies(restored: StateMachine, later: readonly StateMachine[]): string[] {
  const newest = later.toSorted((a, b) => a.revision - b.revision).at(-1);
  if (newest === undefined || newest.revision <= restored.revision) return [];
  return restored.store.list(POLICY_NAMESPACE).flatMap(({ key, value }) => {
    const now = newest.store.get(POLICY_NAMESPACE, key);
    return now !== null && equalBytes(now.value, value) ? [] : [key];
  });
}

/** Empty if there is nothing to say. */
export function revocationsText(json: RevocationsJson): string {
  const line = (what: string, names: readonly string[]): string[] => {
    const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : '';
    return names.length === 0 ? [] : [`${what}: ${names.slice(0, NAMES_SHOWN).join(', ')}${more}\n`];
  };
  const lines = [
    ...line('Tokens that stay revoked', json.tokens),
    ...line('Join tokens that stay revoked', json.joinTokens),
    ...line('Agents whose old certificates stay revoked', json.agents),
    ...line('Newer admin tokens that stay valid, since no other is left', json.adminTokens),
    ...line(
      'Warning: these policies lose their later changes, and may grant more again',
      json.revertedPolicies,
    ),
  ];
  if (!json.complete) {
    lines.push(
      'Warning: later revocations are not known here, so tokens, join tokens and agent certificates that were revoked\n' +
        'may be valid again. Check `tepui tokens`, `tepui join-tokens`, `tepui agents` and `tepui policies`, and revoke them again.\n',
    );
  }
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}
