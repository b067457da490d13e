import assert from 'node:assert/strict';
import { ShutdownHandOver, type HandOverPorts } from '../../../../lib/agent/control/shutdown/hand-over.js';
import { quiet } from '../../../support/quiet.js';
import { VirtualTime } from '../../../support/virtual-time.js';

interface Scene {
  readonly announce?: HandOverPorts['masters']['announce'];
  /** In seconds. A task without `needs` outlasts SIGKILL. */
  readonly tasks?: Readonly<
    Record<string, { rank: number; grace: number; needs?: number; keepsData?: boolean }>
  >;
  readonly copies?: () => Promise<void>;
}

const never = (): Promise<never> => new Promise(() => {});

/** What happens within a timeout of 60 s, each with its second. */
async function handOver({
  announce = async () => [],
  tasks = {},
  copies = async () => {},
}: Scene): Promise<string[]> {
  const time = new VirtualTime();
  const startMs = time.monotonicMs();
  const log: string[] = [];
  const note = (what: string): void =>
    void log.push(`${Math.round((time.monotonicMs() - startMs) / 1000)} ${what}`);
  const ports: HandOverPorts = {
    clock: time,
    timers: time,
    logger: quiet,
    masters: { announce, reported: async () => {} },
    copies: { announce: copies, seal: () => (note('seal'), copies()), stay: copies },
    closeTasks: () =>
      Object.entries(tasks).map(([name, { rank, grace, needs, keepsData = false }]) => ({
        keepsData,
        rank,
        graceMs: grace * 1000,
        stop(graceMs) {
          note(`${name} gets ${graceMs / 1000}`);
          return needs === undefined
            ? never()
            : new Promise<void>((resolve) => time.after(Math.min(needs * 1000, graceMs), resolve));
        },
      })),
  };
  time.soon(() => void new ShutdownHandOver(ports, 60_000).run().then(() => note('done')));
  await time.until('the hand-over ends', () => log.some((one) => one.endsWith('done')), 60_001);
  return log;
}

describe('the hand-over of an agent', () => {
  it('stops one rank after the other, each task with its own grace, and then seals', async () => {
    const tasks = {
      db: { rank: 1, grace: 20, needs: 4 },
      web: { rank: 0, grace: 10, needs: 2 },
      job: { rank: 0, grace: 3, needs: 99 },
    };
    assert.deepEqual(await handOver({ tasks }), [
      '0 web gets 10',
      '0 job gets 3',
      '3 db gets 20',
      '7 seal',
      '7 done',
    ]);
  });

  it('shortens a long grace period, so that later tasks and the snapshots keep their time', async () => {
    const tasks = { web: { rank: 0, grace: 600, needs: 600 }, db: { rank: 1, grace: 10, needs: 10 } };
    assert.deepEqual(await handOver({ tasks }), ['0 web gets 36', '36 db gets 10', '46 seal', '46 done']);
  });

  it("gives a task with data its grace before another's long grace and the balancer's drain", async () => {
    const tasks = {
      stubborn: { rank: 0, grace: 600, needs: 600 },
      db: { rank: 1, grace: 33, needs: 30, keepsData: true },
      lb: { rank: 2, grace: 40, needs: 40 },
    };
    assert.deepEqual((await handOver({ tasks })).slice(0, 3), [
      '0 stubborn gets 10',
      '10 db gets 33',
      '40 lb gets 8',
    ]);
  });

  it('waits for moves until they are over, or for a quarter of its time', async () => {
    let polls = 10;
    assert.deepEqual(await handOver({ announce: async () => (polls-- > 0 ? ['web'] : []) }), [
      '2 seal',
      '2 done',
    ]);
    assert.deepEqual(await handOver({ announce: async () => ['web'] }), ['15 seal', '15 done']);
  });

  it('keeps its deadline although the masters, a task and the copies all hang', async () => {
    const tasks = { stuck: { rank: 0, grace: 5 } };
    assert.deepEqual(await handOver({ announce: never, copies: never, tasks }), [
      '3 stuck gets 5',
      '50 seal',
      '60 done',
    ]);
  });
});
