import assert from 'node:assert/strict';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import type { MasterContext } from '../../../../../lib/cluster/master/index.js';
import { HostWatch } from '../../../../../lib/cluster/master/health/index.js';

const times = (count: number, offsetMs: number): number[] => Array<number>(count).fill(offsetMs);

describe("the offset of an agent's clock", () => {
  for (const [what, offsetsMs, expectedMs] of [
    ['is unknown at first', times(4, -9000), null],
    ['ignores heartbeats that a transfer has delayed', [-3, ...times(30, -9000)], 0],
    ['ignores a stream that is congested from its start', [-3800, -5100, -4400, -7000, -6200, -3900], 0],
    ['shows a clock that is behind through some delays', [-3800, -5100, -3810, -3802, -3900, -3805], -3800],
    ['shows a clock that was behind from the start', times(5, -9000), -9000],
    ['shows a clock that has fallen behind', [-3, ...times(100, -9000)], -9000],
    ['shows at once a clock that has jumped ahead', [...times(5, -3), 9000], 9000],
    ['forgets a clock that was ahead', [...times(5, 9000), ...times(5, -3)], 0],
    ['forgets a clock that was behind', [...times(5, -9000), -3], 0],
  ] as const)
    it(what, () => {
      const watch = new HostWatch();
      const context = { clock: { wallMs: () => 100_000 } } as MasterContext;
      for (const offsetMs of offsetsMs)
        watch.heartbeat(context, 'a1' as AgentId, { sentAtMs: 100_000 + offsetMs });
      assert.equal(watch.clockOffsetMs, expectedMs);
    });
});
