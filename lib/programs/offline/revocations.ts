// A restore takes the cluster back in time, but a right that was taken away must not come back.
import {
  POLICY_NAMESPACE,
  TOKEN_NAMESPACE,
  keepRevokedTokens,
  keepUids,
} from '../../cluster/master/access/index.js';
import { REGISTRY_PREFIX, SECRETS_NAMESPACE } from '../../cluster/master/secrets/index.js';
import { keepAgentKeys, keepRevokedJoinTokens, hasJoinCredentials } from '../../cluster/pki/index.js';
import type { Command, StateMachine, RecordWrite } from '../../consensus/state/index.js';
import { ENCRYPTION, NETWORK_NAMESPACE, isEncrypted } from '../../platform/network/index.js';
import { RECEIVER_ADDRESS_PREFIX, receiverDeletions } from '../../platform/notify/index.js';
import { BACKUP_CONFIGURATION } from '../../platform/orchestrator/index.js';
import { laterAcls } from './later-acls.js';
import { laterChanges } from './later-records.js';
import { NO_LATER_SECRETS, laterSecrets } from './later-secrets.js';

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
  /** Policies that were added, changed or deleted after the snapshot, and stay so. */
  readonly policies: readonly string[];
  /** With `--restore-policies`, these policies instead lose those changes. */
  readonly revertedPolicies: readonly string[];
  /** The paths of the znodes that keep an ACL that they got after the snapshot. */
  readonly acls: readonly string[];
  /** Secrets that were added, changed or deleted after the snapshot, and stay so. */
  readonly secrets: readonly string[];
  /** Secrets that were deleted after the snapshot, and come back because a restored service or job names them. */
  readonly revivedSecrets: readonly string[];
  /** Receivers of notifications that stay removed. */
  readonly receivers: readonly string[];
  /** Registries that agents still do not trust. */
  readonly registries: readonly string[];
  /** Whether traffic between hosts stays encrypted, although it was not in the snapshot. */
  readonly encryption: boolean;
}

export interface Revocations {
  /** For the restored state. */
  readonly writes: readonly RecordWrite[];
  readonly commands: readonly Command[];
  readonly json: RevocationsJson;
}

/** What the operator wants to go back to the snapshot too. */
export interface UndoneChanges {
  /** Policies and the ACLs of znodes. */
  readonly restorePolicies?: boolean | undefined;
  readonly restoreSecrets?: boolean | undefined;
}

const NAMES_SHOWN = 10;

/** `later`: other states of the same cluster. `complete`: one of them, or `restored`, has every revocation that was made. */
export function revocationsFor(
  restored: StateMachine,
  later: readonly StateMachine[],
  complete: boolean,
  nowMs: number,
  { restorePolicies = false, restoreSecrets = false }: UndoneChanges = {},
): Revocations {
  const tokens = keepRevokedTokens(restored, later, nowMs);
  const joinTokens = keepRevokedJoinTokens(restored, later);
  const agents = keepAgentKeys(restored, later);
  const newest = [restored, ...later].reduce((a, b) => (b.revision > a.revision ? b : a));
  const policies = laterChanges(restored, newest, POLICY_NAMESPACE);
  const [keptPolicies, revertedPolicies] = restorePolicies ? [[], policies] : [policies, []];
  const acls = laterAcls(restored, restorePolicies ? restored : newest);
  const secrets = restoreSecrets ? NO_LATER_SECRETS : laterSecrets(restored, newest);
  const removedSecrets = (prefix: string): RecordWrite[] =>
    laterChanges(restored, newest, SECRETS_NAMESPACE, prefix).filter(({ value }) => value === null);
  const receivers = namesOf(removedSecrets(RECEIVER_ADDRESS_PREFIX), RECEIVER_ADDRESS_PREFIX);
  const registries = removedSecrets(REGISTRY_PREFIX);
  const encryption = isEncrypted(newest) ? laterChanges(restored, newest, NETWORK_NAMESPACE, ENCRYPTION) : [];
  const hasCredentials =
    [TOKEN_NAMESPACE, POLICY_NAMESPACE].some((one) => restored.store.list(one).length > 0) ||
    hasJoinCredentials(restored);
  return {
    writes: [
      ...tokens.writes,
      ...joinTokens.writes,
      ...agents.writes,
      ...keepUids(restored, later),
      ...keptPolicies,
      ...secrets.writes,
      ...receivers.flatMap(receiverDeletions),
      ...registries,
      ...encryption,
      // Otherwise backups would stop, or go to a repository that was given up.
      ...BACKUP_CONFIGURATION.flatMap(({ namespace, key }) => laterChanges(restored, newest, namespace, key)),
    ],
    commands: [...acls.values()],
    json: {
      complete: complete || !hasCredentials,
      tokens: tokens.revoked,
      joinTokens: joinTokens.revoked,
      agents: agents.revoked,
      adminTokens: tokens.admins,
      policies: namesOf(keptPolicies),
      revertedPolicies: namesOf(revertedPolicies),
      acls: [...acls.keys()].sort(),
      secrets: secrets.changed,
      revivedSecrets: secrets.revived,
      receivers,
      registries: namesOf(registries, REGISTRY_PREFIX),
      encryption: encryption.length > 0,
    },
  };
}

function namesOf(writes: readonly RecordWrite[], prefix: string = ''): string[] {
  return writes.map(({ key }) => key.slice(prefix.length));
}

/** Whether the restored state differs from the snapshot by a right that was taken away since. */
export function keepsAny(json: RevocationsJson): boolean {
  const { tokens, joinTokens, agents, policies, acls, secrets, receivers, registries, encryption } = json;
  const lists = [tokens, joinTokens, agents, policies, acls, secrets, receivers, registries];
  return encryption || lists.some((list) => list.length > 0);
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
    ...line('Policies that keep their later changes', json.policies),
    ...line('Znodes that keep their later ACLs', json.acls),
    ...line('Secrets that keep their later changes', json.secrets),
    ...line('Deleted secrets that come back, since restored services or jobs need them', json.revivedSecrets),
    ...line('Receivers of notifications that stay removed', json.receivers),
    ...line('Registries that stay untrusted', json.registries),
    ...(json.encryption ? ['Traffic between hosts stays encrypted\n'] : []),
    ...line(
      'Warning: these policies lose their later changes, and may grant more again',
      json.revertedPolicies,
    ),
  ];
  if (!json.complete) {
    lines.push(
      'Warning: later revocations are not known here, so tokens, join tokens and agent certificates that were revoked\n' +
        'may be valid again, and policies, ACLs and secrets are as in the snapshot. Check `tepui tokens`, `tepui join-tokens`, `tepui agents` and `tepui policies`, and revoke them again.\n',
    );
  }
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}
