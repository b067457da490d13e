import assert from 'node:assert/strict';
import { Metadata, status as Status } from '@grpc/grpc-js';
import { CATALOGUE, TepuiError, type ErrorCode } from '../../../../lib/base/primitives/index.js';
import { errorFromStatus, grpcStatusOf } from '../../../../lib/protocol/net/index.js';
import { errorFromRefusal, refusalOf, retryAdviceFor } from '../../../../lib/protocol/wire/index.js';

const CODES = Object.keys(CATALOGUE) as ErrorCode[];

function plain(code: Status, details: string): TepuiError {
  return errorFromStatus({ code, details, metadata: new Metadata() });
}

describe('errors over gRPC', () => {
  it('arrive with the code, message and certainty they left with', () => {
    for (const code of CODES) {
      const arrived = errorFromStatus(grpcStatusOf(new TepuiError(code, `about ${code}`)));
      assert.equal(arrived.code, code);
      assert.equal(arrived.message, `about ${code}`);
      assert.equal(arrived.certainty, CATALOGUE[code].certainty);
      assert.equal(errorFromRefusal(refusalOf(new TepuiError(code, 'x'))).code, code);
    }
  });

  it("carry the master's advice on retrying, whatever this release knows of their code", () => {
    const adviceFor = (code: string, retry: string): string => {
      const status = grpcStatusOf(new TepuiError('INTERNAL', 'x'));
      status.metadata.set('tepui-code', code);
      status.metadata.set('tepui-outcome-unknown', 'false');
      status.metadata.set('tepui-retry', retry);
      return retryAdviceFor(errorFromStatus(status));
    };
    assert.equal(adviceFor('OF_A_LATER_RELEASE', 'same-request'), 'SAME_REQUEST');
    assert.equal(adviceFor('NO_NODE', 'new-request'), 'NEW_REQUEST');
    assert.equal(adviceFor('NO_LEADER', 'never'), 'NEVER');
    assert.equal(adviceFor('NO_LEADER', 'of-a-later-release'), 'SAME_REQUEST');
  });

  it('say that a master without the method needs an upgrade', () => {
    assert.match(
      plain(Status.UNIMPLEMENTED, 'no such method').message,
      /^no such method.*older release.*needs 0\.6\.0 or later/,
    );
  });

  it('never become more certain on the way', () => {
    const claimed = errorFromRefusal({ code: 'NO_LEADER', message: 'm', outcomeUnknown: true });
    assert.equal(claimed.code, 'OUTCOME_UNKNOWN');
    assert.equal(
      errorFromRefusal({ code: 'FROM_THE_FUTURE', message: 'm', outcomeUnknown: true }).code,
      'OUTCOME_UNKNOWN',
    );
    assert.equal(
      errorFromRefusal({ code: 'FROM_THE_FUTURE', message: 'm', outcomeUnknown: false }).code,
      'UNSUPPORTED',
    );
  });

  it('without a code of ours have an unknown outcome, unless the caller knows that nothing was sent', () => {
    const unavailable = { code: Status.UNAVAILABLE, details: 'any text', metadata: new Metadata() };
    assert.equal(errorFromStatus(unavailable, 'm1:5060', false).code, 'UNREACHABLE');
    assert.equal(errorFromStatus(unavailable, 'm1:5060').code, 'OUTCOME_UNKNOWN');
    assert.equal(plain(Status.CANCELLED, 'Call cancelled').certainty, 'unknown');
    assert.equal(plain(Status.INTERNAL, 'Received RST_STREAM with code 2').certainty, 'unknown');
    assert.equal(plain(Status.DEADLINE_EXCEEDED, 'Deadline exceeded').code, 'DEADLINE');
  });

  it('fit the header that carries them, whatever they quote: half a letter, or a whole request', () => {
    for (const text of ['x\ud83d', '€'.repeat(4 << 20)]) {
      const { details } = grpcStatusOf(new TepuiError('INVALID_ARGUMENT', text));
      // grpc-js writes them so, and Node sends 64 KiB of headers at most.
      assert.ok(encodeURI(details).length < 60_000);
    }
  });
});
