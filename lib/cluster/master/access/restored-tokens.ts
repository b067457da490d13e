// The changes to tokens that are carried over into a restored state, so that a restore does not undo revocations.
import { ANY_VERSION, type StateMachine, type RecordWrite } from '../../../consensus/state/index.js';
import { tokenEndMs, mayHaveDropped } from './changes.js';
import {
  API_GENERATION_NAMESPACE,
  apiGenerationOf,
  apiGenerationWrite,
  storedToken,
  storedTokens,
  tokenWrite,
  type StoredToken,
} from './records.js';

export interface KeptTokens {
  readonly writes: readonly RecordWrite[];
  /** The ids of the tokens that stay revoked, although the restored snapshot would have made them valid again. */
  readonly revoked: readonly string[];
  /**
   * The ids of admin tokens that are newer than the snapshot. They are carried over only if the revocations leave no
   * other valid admin token.
   */
  readonly admins: readonly string[];
}

/**
 * Returns the writes that copy the token revocations from `later` (newer states of the same cluster) into the
 * `restored` state.
 */
export function keepRevokedTokens(
  restored: StateMachine,
  later: readonly StateMachine[],
  nowMs: number,
): KeptTokens {
  const ended = new Map<string, StoredToken>();
  for (const stateMachine of later) {
    const known = storedTokens(stateMachine);
    const isDropped = mayHaveDropped(known);
    for (const token of storedTokens(restored)) {
      const { info } = token;
      if (tokenEndMs(info) > nowMs && storedToken(stateMachine, info.id) === null && isDropped(token))
        ended.set(info.id, { ...token, info: { ...info, revoked_ms: nowMs } });
    }
    for (const token of known.filter(({ info }) => info.revoked_ms !== 0)) {
      const old = storedToken(restored, token.info.id);
      // Keep a revoked bootstrap token even if the restored state lacks it. Otherwise a master would store it again
      // from its configuration, as a valid token.
      if (old === null ? token.bootstrap : old.info.revoked_ms === 0) ended.set(token.info.id, token);
    }
  }
  const admins = (stateMachine: StateMachine): StoredToken[] =>
    storedTokens(stateMachine).filter(
      ({ info }) => info.policies.includes('admin') && tokenEndMs(info) > nowMs,
    );
  const isLeft = ({ info }: StoredToken): boolean => !ended.has(info.id);
  const locksOut = admins(restored).length > 0 && !admins(restored).some(isLeft);
  const newer = later
    .flatMap(admins)
    .filter((one) => isLeft(one) && storedToken(restored, one.info.id) === null);
  const kept = new Map(locksOut ? newer.map((token) => [token.info.id, token]) : []);
  return {
    writes: [
      ...[...ended.values(), ...kept.values()].map((token) => tokenWrite(token, ANY_VERSION)),
      ...keepApiGenerations(restored, later),
    ],
    revoked: [...ended.keys()],
    admins: [...kept.keys()],
  };
}

function keepApiGenerations(restored: StateMachine, later: readonly StateMachine[]): RecordWrite[] {
  const principals = new Set(
    later.flatMap(({ store }) => store.list(API_GENERATION_NAMESPACE).map(({ key }) => key)),
  );
  return [...principals].flatMap((principal) => {
    const generation = Math.max(...later.map((state) => apiGenerationOf(state, principal)));
    return generation > apiGenerationOf(restored, principal) ? apiGenerationWrite(principal, generation) : [];
  });
}
