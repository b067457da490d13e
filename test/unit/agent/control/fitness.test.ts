import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { shortageIn } from '../../../../lib/agent/common/disk-probe.js';
import { AgentFitness, PROBE_MS } from '../../../../lib/agent/control/host/fitness.js';
import { quiet } from '../../../support/quiet.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const disk = (sizeMb: number, freeMb: number, files = 0, ffree = 0): Parameters<typeof shortageIn>[0] => ({
  bsize: 2 ** 20,
  blocks: sizeMb,
  bavail: freeMb,
  files,
  ffree,
});

describe("an agent's disk", () => {
  it('is not short while a large one is 99.9% full', () => {
    assert.equal(shortageIn(disk(1_000_000, 1000, 60_000_000, 60_000), {}, 1), null);
  });

  it('is short below 256 MB, or 5% of a small one', () => {
    assert.match(shortageIn(disk(1_000_000, 255), {}, 1)!, /low on space/);
    assert.equal(shortageIn(disk(100, 5), {}, 1), null);
    assert.match(shortageIn(disk(100, 4), {}, 1)!, /low on space/);
  });

  it('is held to the thresholds that are set, and to none that is 0', () => {
    assert.match(shortageIn(disk(100, 49), { minFreeMb: 50 }, 1)!, /low on space/);
    assert.match(shortageIn(disk(100, 49, 100, 9), { minFreeInodes: 10 }, 1)!, /low on inodes/);
    assert.equal(shortageIn(disk(100, 0, 100, 0), { minFreeMb: 0, minFreeInodes: 0 }, 1), null);
  });

  it('does not make the agent come and go while free space swings about the threshold', async () => {
    const time = new VirtualTime();
    const verdicts: boolean[] = [];
    let freeMb = 300;
    const fitness = new AgentFitness({
      probe: async (margin) => {
        const message = shortageIn(disk(100_000, freeMb), {}, margin);
        return message === null ? null : { message, isShortage: true };
      },
      logFault: () => null,
      collect: async () => {},
      onVerdict: (fault) => verdicts.push(fault === null),
      timers: time,
      logger: quiet,
    });
    const swing = async (...figures: number[]): Promise<void> => {
      for (freeMb of figures) {
        await turn();
        time.advance(PROBE_MS);
        await turn();
      }
    };
    fitness.start();
    await swing(250, 300, 300, 300, 300, 250, 900, 900, 250, 900, 900);
    assert.deepEqual(verdicts, [true, false]);
    await swing(900);
    assert.deepEqual(verdicts, [true, false, true]);
  });
});
