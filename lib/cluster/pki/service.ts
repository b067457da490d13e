import { DAY_MS, TepuiError } from '../../base/primitives/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import type { KeysMethods } from '../../protocol/wire/index.js';
import { revokeName } from './joining/agent-keys.js';
import { Enrolment, type EnrolmentOptions } from './joining/enrolment.js';
import { JOIN_TTL_MS, newJoinToken } from './joining/join-token.js';
import { JoinTokens, infoOf, type NewJoinToken } from './joining/join-tokens.js';
import { KeyRotation, type RotationOptions } from './keys/rotation.js';

const MAX_TTL_DAYS = 3650;
const MAX_DESCRIPTION = 200;

export interface KeysServiceOptions extends Omit<EnrolmentOptions, 'tokens'>, RotationOptions {
  readonly firstTokens: readonly NewJoinToken[];
}

/** Creates the handlers of the gRPC service `tepui.v1.Keys`. */
export function keysHandlers(options: KeysServiceOptions): Handlers<KeysMethods> {
  const { replica, clock } = options;
  const tokens = new JoinTokens(replica, clock, options.firstTokens);
  const enrolment = new Enrolment({ ...options, tokens });
  const rotation = new KeyRotation(options);
  return {
    join: (request) => enrolment.join(request),
    getJoinStatus: (request) => enrolment.status(request),
    renewAgent: (request) => enrolment.renew(request),
    revokeAgent: async ({ name }) => {
      await revokeName(replica, name);
      return {};
    },
    issueClientCertificate: async ({ name, public_key, ttl_ms }) =>
      enrolment.certifyClient(name, public_key, checkedTtl(ttl_ms || DAY_MS)),
    getTrust: async () => enrolment.trust(),
    createJoinToken: async ({ role: given, ttl_ms, description }) => {
      const role = oneOf('role', given, ['master', 'agent']);
      if (description.length > MAX_DESCRIPTION || /\p{Cc}/u.test(description)) {
        throw new TepuiError(
          'INVALID_ARGUMENT',
          `a description is one line of at most ${MAX_DESCRIPTION} characters`,
        );
      }
      const { fingerprint, masters } = enrolment.trust();
      const expiresMs = Math.floor(clock.wallMs()) + checkedTtl(ttl_ms || JOIN_TTL_MS[role]);
      const created = { token: newJoinToken(role, fingerprint).text, description, expiresMs };
      await tokens.add([created]);
      return { token: created.token, info: infoOf(created), masters };
    },
    listJoinTokens: async () => ({ tokens: await tokens.list() }),
    revokeJoinToken: ({ id }) => tokens.revoke(id),
    listKeys: () => rotation.list(),
    rotateKey: async ({ kind }) => {
      if (kind === 'ca') enrolment.authority();
      await rotation.rotate(oneOf('kind', kind, ['secrets', 'ca']));
      return rotation.list();
    },
    retireKey: async ({ id, force }) => {
      await rotation.retire(id, force);
      return rotation.list();
    },
  };
}

function oneOf<const T extends string>(field: string, value: string, choices: readonly T[]): T {
  if (choices.includes(value as T)) return value as T;
  throw new TepuiError('INVALID_ARGUMENT', `${field} must be ${choices.join(' or ')}`);
}

function checkedTtl(ms: number): number {
  if (ms <= MAX_TTL_DAYS * DAY_MS) return ms;
  throw new TepuiError('INVALID_ARGUMENT', `the lifetime can be ${MAX_TTL_DAYS} days at most`);
}
