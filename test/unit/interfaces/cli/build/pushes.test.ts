import assert from 'node:assert/strict';
import type { Builder } from '../../../../../lib/interfaces/cli/build/builder.js';
import type { ImageRepository } from '../../../../../lib/interfaces/cli/build/destination.js';
import { findPush, pushBuild } from '../../../../../lib/interfaces/cli/build/pushes.js';
import type { BuildNeed } from '../../../../../lib/workloads/spec-files/read/index.js';

function needOf(image?: string): BuildNeed {
  return { image, names: image === undefined ? [] : [image] } as unknown as BuildNeed;
}

describe("a service's pushes", () => {
  it('are found by the name of their build, and a service without `image` gets the last one', async () => {
    const tags = new Map([['latest', 'pushed by hand']]);
    const repository = (digest = ''): ImageRepository => ({
      find: (tag) => Promise.resolve(tags.get(tag) ?? null),
      setTag: (tag, tagged) => Promise.resolve(void tags.set(tag, tagged)),
      push(_, further) {
        for (const tag of ['latest', ...further]) tags.set(tag, digest);
        return Promise.resolve(digest);
      },
    });
    const found = async (image?: string) => (await findPush(repository(), needOf(image)))?.digest;
    assert.equal(await found('app:1'), undefined);
    await pushBuild(repository('one'), needOf('app:1'), {} as Builder, '');
    await pushBuild(repository('two'), needOf('app:2'), {} as Builder, '');
    assert.deepEqual([await found('app:1'), await found('app:3'), await found()], ['one', undefined, 'two']);
  });
});
