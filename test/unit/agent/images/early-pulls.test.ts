import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { CONTAINER_SETTINGS } from '../../../../lib/agent/common/container-settings.js';
import { EarlyPulls } from '../../../../lib/agent/images/early-pulls.js';
import type { Image } from '../../../../lib/agent/images/store/store.js';
import { VirtualTime } from '../../../support/virtual-time.js';

describe("the pull of a successor's image", () => {
  it('outlasts each call, reports a failure once, and ends when nobody asks', async () => {
    const time = new VirtualTime();
    const started: { signal: AbortSignal; finish: (image: Image) => void; fail: (error: Error) => void }[] =
      [];
    let released = 0;
    const pulls = new EarlyPulls(
      {
        acquire: (_user, _source, _force, signal) =>
          new Promise((finish, fail) => started.push({ signal, finish, fail })),
        release: () => released++,
      },
      CONTAINER_SETTINGS,
      time,
    );
    const ask = (signal: AbortSignal) =>
      pulls.pull('task', { image: 'app:2', role: 'r', force: false }, signal);
    for (let call = 0; call < 3; call++) {
      assert.equal(await ask(AbortSignal.abort()), false);
      time.advance(50_000);
    }
    started[0]!.fail(new Error('503'));
    await assert.rejects(ask(new AbortController().signal), { code: 'BAD_SPEC', message: '503' });
    const again = ask(new AbortController().signal);
    started[1]!.finish({} as Image);
    assert.deepEqual([await again, started.length, released], [true, 2, 1]);
    time.advance(60_000);
    await turn();
    assert.deepEqual([started[1]!.signal.aborted, released], [true, 2]);
  });
});
