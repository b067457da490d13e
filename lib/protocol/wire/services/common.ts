import { CATALOGUE, TepuiError, isErrorCode, type ErrorCode } from '../../../base/primitives/index.js';
import { isRetryAdvice, retryAdviceOf } from './retry.js';
import { bool, struct, text, type Codec } from '../struct.js';

/**
 * A `LINEARIZABLE` read reflects every write that was acknowledged before the read began. A `LOCAL` read may return
 * stale data.
 */
export type ReadConsistency = 'LINEARIZABLE' | 'LOCAL';

/**
 * An error that is sent as a message inside a stream. If the sender runs another release, `code` may be unknown to this
 * release.
 */
export interface WireRefusal {
  readonly code: string;
  readonly message: string;
  readonly outcomeUnknown: boolean;
  /** A `RetryAdvice`. Without one that this release knows, the advice for `code` applies. */
  readonly retry?: string | undefined;
}

export const refusal: Codec<WireRefusal> = struct<Omit<WireRefusal, 'retry'>>({
  code: text,
  message: text,
  outcomeUnknown: bool,
});

/** A refusal for a client, which always has advice on retrying. */
export const clientRefusal: Codec<WireRefusal> = {
  fromWire: (raw) => {
    const refused = refusal.fromWire(raw);
    return isRetryAdvice(raw['retry']) ? { ...refused, retry: raw['retry'] } : refused;
  },
  toWire: (value) =>
    Object.assign(refusal.toWire(value), { retry: value.retry ?? retryAdviceOf(value.code) }),
};

export function refusalOf(error: TepuiError): WireRefusal {
  return { code: error.code, message: error.message, outcomeUnknown: error.certainty === 'unknown' };
}

/**
 * Converts a received `WireRefusal` to a TepuiError. The code is kept, unless this release does not know it, or the code
 * means "not done" while the sender reports an unknown outcome. In those cases the code becomes OUTCOME_UNKNOWN if the
 * request may have taken effect, and UNSUPPORTED otherwise. `retryAdviceFor` returns the sender's advice.
 */
export function errorFromRefusal(refused: WireRefusal): TepuiError {
  const { code, message, outcomeUnknown, retry } = refused;
  const adviceBeyond = (own: ErrorCode): object =>
    isRetryAdvice(retry) && retry !== retryAdviceOf(own) ? { retry } : {};
  if (isErrorCode(code) && (!outcomeUnknown || CATALOGUE[code].certainty === 'unknown')) {
    return new TepuiError(code, message, { fields: { ...adviceBeyond(code) } });
  }
  const stated: ErrorCode = outcomeUnknown ? 'OUTCOME_UNKNOWN' : 'UNSUPPORTED';
  return new TepuiError(stated, `${code}: ${message}`, { fields: { code, ...adviceBeyond(stated) } });
}
