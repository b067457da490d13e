import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { CONTAINER_SETTINGS } from '../../../../lib/agent/common/container-settings.js';
import { ImagePrefetcher } from '../../../../lib/agent/images/store/prefetcher.js';
import { Questions } from '../../../../lib/agent/common/questions.js';
import { STANDBY_IMAGES, imageKey } from '../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../support/quiet.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const [ONE, TWO] = ['registry.test/one:1', 'registry.test/two:1'];
const EMPTY = new Uint8Array(0);

/** A prefetcher whose master, pulls and disk the test controls. `test/hosts/root/images/standby-suite.ts` has the real ones. */
class Rig {
  readonly pulls: { name: string; signal: AbortSignal; finish: () => void; fail: (error: Error) => void }[] =
    [];
  obstacle: string | undefined;
  reported: string[] = [];
  lastQuestion = 0;
  private readonly time = new VirtualTime();
  private readonly questions = new Questions();

  constructor() {
    const stored = new Set<string>();
    this.questions.connected(({ id }) => (this.lastQuestion = id));
    new ImagePrefetcher({
      store: {
        keep: () => {},
        has: ({ name }) => stored.has(name),
        hasSpace: () => true,
        prefetch: async ({ name }, signal) => {
          await new Promise<void>((finish, fail) => {
            this.pulls.push({ name, signal, finish, fail });
            signal.addEventListener('abort', fail);
          });
          stored.add(name);
        },
      },
      settings: CONTAINER_SETTINGS,
      questions: this.questions,
      obstacle: async () => this.obstacle,
      onStored: (keys) => (this.reported = keys),
      onKeptFiles: () => {},
      clock: this.time,
      timers: this.time,
      logger: quiet,
    }).connected();
  }

  want(...names: string[]): Promise<string[]> {
    const images = STANDBY_IMAGES.encode({ digest: names.join(), images: names, roles: [], kept_files: [] });
    this.questions.answered({ id: this.lastQuestion, refused: null, secret: EMPTY, visible: EMPTY, images });
    return this.pullsAfter(0);
  }

  async pullsAfter(ms: number): Promise<string[]> {
    await turn();
    this.time.advance(ms);
    await turn();
    return this.pulls.map(({ name }) => name);
  }
}

describe("a standby agent's fetching of images", () => {
  it('takes one at a time, reports those that it has, and returns to one that failed', async () => {
    const rig = new Rig();
    assert.deepEqual(await rig.want('not an image', ONE, TWO), [ONE]);
    rig.pulls[0]!.fail(new Error('no route'));
    assert.deepEqual(await rig.pullsAfter(0), [ONE, TWO]);
    rig.pulls[1]!.finish();
    assert.deepEqual([await rig.pullsAfter(0), rig.reported], [[ONE, TWO], [imageKey(TWO)]]);
    assert.deepEqual(await rig.pullsAfter(10_000), [ONE, TWO, ONE]);
    await rig.want();
    assert.deepEqual([rig.pulls[2]!.signal.aborted, rig.reported], [true, []]);
  });

  it('gives up a pull that fills the disk, and rests for an hour even if it is told anew', async () => {
    const rig = new Rig();
    await rig.want(ONE);
    rig.obstacle = 'the disk is low';
    await rig.pullsAfter(500);
    assert.equal(rig.pulls[0]!.signal.aborted, true);
    rig.obstacle = undefined;
    await rig.want();
    await rig.want(ONE);
    assert.deepEqual(await rig.pullsAfter(3_500_000), [ONE]);
    assert.deepEqual(await rig.pullsAfter(200_000), [ONE, ONE]);
  });
});
