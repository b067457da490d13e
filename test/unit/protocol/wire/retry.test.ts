import assert from 'node:assert/strict';
import { TepuiError, type ErrorCode } from '../../../../lib/base/primitives/index.js';
import { refused, replyOf } from '../../../../lib/cluster/master/scheduler/replies.js';
import { transactReply } from '../../../../lib/interfaces/api/grpc/znodes/transactions.js';
import { grpcStatusOf } from '../../../../lib/protocol/net/status.js';
import { ownCodec, schedulerService, type api } from '../../../../lib/protocol/wire/index.js';

describe('the advice on retries in a refusal', () => {
  const ADVICE = {
    NO_NODE: 'NEVER',
    NO_LEADER: 'SAME_REQUEST',
    OUTCOME_UNKNOWN: 'SAME_REQUEST',
    SESSION_LIMIT: 'NEW_REQUEST',
    SESSION_EXPIRED: 'NEW_SESSION',
  } as const;

  it('is in the reply to a write, and in the trailers of a failed call', () => {
    for (const [code, advice] of Object.entries(ADVICE)) {
      const answer = { kind: 'refused', code: code as ErrorCode, message: '', unknown: false } as const;
      assert.equal(transactReply(1, { ...answer, operation: null }).refused?.retry, advice);
      const trailer = grpcStatusOf(new TepuiError(code as ErrorCode, '')).metadata.get('tepui-retry');
      assert.deepEqual(trailer, [advice.toLowerCase().replace('_', '-')]);
    }
  });

  it('sends a disconnected scheduler back to SUBSCRIBE, and stops it if that has lost', () => {
    const adviceFor = (code: ErrorCode, isSubscribe: boolean): string => {
      const bytes = schedulerService.methods.connect.response.encode(
        replyOf(1, refused(code, ''), isSubscribe),
      );
      return ownCodec<{ refused: { refusal: api.Refusal } }>('tepui.v1.SchedulerReply').decode(bytes).refused
        .refusal.retry;
    };
    assert.equal(adviceFor('FRAMEWORK_DISCONNECTED', false), 'SAME_REQUEST');
    assert.equal(adviceFor('FRAMEWORK_DISCONNECTED', true), 'NEVER');
    assert.equal(adviceFor('STALE_CONNECTION', true), 'SAME_REQUEST');
    assert.equal(adviceFor('LOCK_LOST', false), 'NEVER');
  });
});
