import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { ShortNames } from '../../../../lib/agent/network/names/short-names.js';
import { SubsetChecks } from '../../../../lib/agent/network/names/subset-checks.js';
import { clusterServices } from '../../../../lib/agent/network/names/view.js';
import { arrangeBackends } from '../../../../lib/agent/network/names/virtual-rules.js';
import { RANGES, inNetwork, member } from '../../../support/cluster-catalogue.js';
import { VirtualTime } from '../../../support/virtual-time.js';

type Answer = number | 'refuses' | 'hangs';

const [A, B] = ['10.208.2.5', '10.208.3.5'];
const VIRTUAL = '10.209.0.2';
const subsets = [{ name: 'primary', virtual_number: 2, port: 'api', path: '/primary', interval_ms: 1000 }];
const instances = [A, B].map((address) => member(address, address, { ready: false, ports: { api: 8008 } }));
const services = clusterServices([inNetwork('shop/db', 1, instances, { subsets })], [], RANGES);

async function started(...first: Answer[]) {
  const time = new VirtualTime();
  let answers = first;
  let backends: readonly string[] = [];
  const probe = async ({ href }: URL, signal: AbortSignal): Promise<number | null> => {
    const answer = answers[[A, B].findIndex((one) => href === `http://${one}:8008/primary`)];
    if (answer === 'hangs') await once(signal, 'abort');
    return typeof answer === 'number' ? answer : null;
  };
  const checks: SubsetChecks = new SubsetChecks(time, probe, () => {
    backends = arrangeBackends(checks.steer(services), new Map()).get(VIRTUAL) ?? [];
  });
  await checks.follow(services);
  const backendsAfter = async (...next: Answer[]) => {
    answers = next;
    for (let i = 0; i < 4; i++) {
      time.advance(1000);
      await turn();
    }
    return backends;
  };
  return { time, checks, backends, backendsAfter };
}

describe('a subset', () => {
  it('has a name and a virtual address of its own', () => {
    const client = { role: 'shop', name: 'blog/web' };
    assert.deepEqual(new ShortNames(services).lookup('primary.shop', client), [{ host: VIRTUAL }]);
  });

  it('follows its check without a new catalogue, whether or not the instances are ready', async () => {
    const { backends, backendsAfter } = await started(200, 503);
    assert.deepEqual(backends, [A]);
    assert.deepEqual(await backendsAfter(503, 200), [B]);
    assert.deepEqual(await backendsAfter(503, 'refuses'), []);
  });

  it('keeps a silent member until another instance passes', async () => {
    const { backendsAfter } = await started(200, 503);
    assert.deepEqual(await backendsAfter('hangs', 'hangs'), [A]);
    assert.deepEqual(await backendsAfter('hangs', 200), [B]);
  });

  it('does not go back to a silent member that was displaced', async () => {
    const { backendsAfter } = await started(200, 503);
    await backendsAfter('hangs', 200);
    assert.deepEqual(await backendsAfter('hangs', 'hangs'), [B]);
  });

  it('is not checked once its service is gone', async () => {
    const { time, checks } = await started(200, 503);
    await checks.follow([]);
    assert.equal(time.timerCount, 0);
  });
});
