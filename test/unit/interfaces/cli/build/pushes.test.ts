import assert from 'node:assert/strict';
import type { Builder } from '../../../../../lib/interfaces/cli/build/builder.js';
import type { ImageRepository } from '../../../../../lib/interfaces/cli/build/destination.js';
import { findPush, pushBuild, recordUse } from '../../../../../lib/interfaces/cli/build/pushes.js';
import type { BuildNeed } from '../../../../../lib/workloads/spec-files/read/index.js';

/** Applies each `TAG` or `TAG --build` to a service that 0.3.0 built. Resolves with what the last one finds. */
async function applyAll(isOwn: boolean, steps: readonly string[]): Promise<string | undefined> {
  const tags = new Map([['latest', 'old']]);
  let found: string | undefined = 'old';
  for (const step of steps) {
    const [tag = '', build] = step.split(' ');
    const repository: ImageRepository = {
      find: (one) => Promise.resolve(tags.get(one) ?? null),
      setTag: (one, digest) => Promise.resolve(void tags.set(one, digest)),
      push(_, further) {
        for (const one of ['latest', ...further]) tags.set(one, tag);
        return Promise.resolve(tag);
      },
    };
    const need = { image: `app:${tag}`, names: [`app:${tag}`] } as unknown as BuildNeed;
    if (build === undefined) found = await applyWithoutBuild(repository, need, isOwn);
    else found = await pushBuild(repository, need, {} as Builder, '');
  }
  return found;
}

async function applyWithoutBuild(
  repository: ImageRepository,
  need: BuildNeed,
  isOwn: boolean,
): Promise<string | undefined> {
  const push = await findPush(repository, need);
  if (push?.digest === 'old') assert.match(push.doubt ?? '', /0\.3\.0 pushed/);
  if (push !== null) await recordUse(repository, push, isOwn);
  return push?.digest;
}

for (const isOwn of [true, false])
  describe(`the push of 0.3.0 in ${isOwn ? "the cluster's" : 'another'} registry`, () => {
    for (const [fact, steps, expected] of [
      ['is found while it is the last push', ['1'], 'old'],
      ['is found after a build by the tag that an apply used it for', ['1', '2 --build', '1'], 'old'],
      ['is not found after a build by another tag', ['1', '2 --build', '22'], undefined],
      ['gives way to a build of that tag', ['1', '1 --build', '1'], '1'],
    ] as const)
      it(fact, async () => assert.equal(await applyAll(isOwn, steps), expected));
  });
