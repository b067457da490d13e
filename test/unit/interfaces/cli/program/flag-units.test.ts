import assert from 'node:assert/strict';
import { quantitiesArgument } from '../../../../../lib/interfaces/cli/quantities.js';
import { resourcesFlag } from '../../../../../lib/programs/node/config/index.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { Harness } from '../harness.js';

type Sent = api.KillTaskRequest & api.ChangeMembersRequest;

/** The request that a command line sends with this method. */
async function sent(method: 'killTask' | 'changeMembers', line: string): Promise<Sent> {
  const harness = new Harness();
  const upkeep = { promoteAfterMs: 0, removeDeadAfterMs: 0, unstableLosses: 0, unstableWindowMs: 0 };
  let last: unknown;
  harness.group.answers.set(method, (_, request) => {
    last = request;
    return { index: 1, voters: [], learners: [], upkeep, token: null, tokenExpiresMs: 0 };
  });
  assert.equal((await harness.run(...line.split(' '))).exitCode, 0, harness.err);
  return last as Sent;
}

describe('flags of durations and sizes', () => {
  it('take the forms of a spec, and a bare number keeps its unit', async () => {
    for (const value of ['90', '1m30s', '1.5min', '90000ms', '9e1']) {
      assert.equal(
        (await sent('killTask', `tasks kill f t --grace ${value} --timeout ${value}`)).grace_ms,
        90_000,
      );
      assert.equal(
        (await sent('changeMembers', `members policy --promote-after ${value}`)).set_upkeep?.promote_after_ms,
        90_000,
      );
    }
  });

  it('are read in lists of resources', () => {
    assert.deepEqual(quantitiesArgument('--limit', 'cpus:2;mem:1.5G; disk: 100'), {
      cpus: 2,
      mem: 1536,
      disk: 100,
    });
    assert.deepEqual(resourcesFlag('mem(web):2G;disk:1T'), resourcesFlag('mem(web):2048;disk:1048576'));
    assert.throws(() => quantitiesArgument('--limit', 'gpus:1G'), /"gpus" is "1G"/);
  });

  for (const [line, good, bad] of [
    ['status --timeout', '2s', '2G'],
    ['top --interval', '500ms', '1G'],
    ['agents drain a1 --deadline', '1d', '1G'],
    ['agents drain a1 --max-grace', '1d', '1G'],
    ['log-level debug --for', '1h', '1G'],
    ['members policy --remove-dead-after', '1d', '1G'],
    ['members policy --loss-window', '1h', '1G'],
    ['join-tokens create agent --ttl', '1w', '1G'],
    ['volumes create a1 data --role db --size', '10G', '1h'],
    ['volumes resize a1 data --size', '1.5GiB', '1h'],
    ['run true --mem', '512M', '1h'],
    ['run true --cpus', '100m', '1G'],
  ] as const) {
    it(`"${line}" takes ${good}, and refuses ${bad}`, async () => {
      const complaint = async (value: string): Promise<boolean> => {
        const harness = new Harness();
        const running = harness.run(...line.split(' '), value);
        await harness.world.advance(100);
        harness.interrupt();
        harness.interrupt();
        return (await running).err.includes(`${line.split(' ').at(-1)} must be`);
      };
      assert.deepEqual([await complaint(good), await complaint(bad)], [false, true]);
    });
  }
});
