// Tags: slow
import assert from 'node:assert/strict';
import { parseSpec, renderSpec } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const command = 'serve';
const LOOP =
  '{% assign r = (1..999) %}{% for a in r %}{% for b in r %}{% for c in r %}{% endfor %}{% endfor %}{% endfor %}';
const withFile = (name: string, role: string, content: string, instances = 1) => ({
  name,
  role,
  command,
  instances,
  files: [{ path: 'conf', content }],
});

/** Virtual time passes for as long as a looping template may run. Returns those times. */
function watchLoops(cluster: ModelCluster): number[] {
  const loopsMs: number[] = [];
  cluster.onWarning = () => {};
  cluster.onGrant = (name, { renderMs = 1000 }) => {
    if (!name.startsWith('loop')) return;
    loopsMs.push(renderMs);
    cluster.time.freeze(renderMs);
  };
  return loopsMs;
}

describe("one team's failing work", () => {
  it('renders a looping template once for 20 instances, and says why they wait', async () => {
    const cluster = new ModelCluster(1, 2);
    const loopsMs = watchLoops(cluster);
    cluster.apply(withFile('loop', 'a', LOOP, 20), withFile('other', 'b', '{{ host }}'));
    await cluster.until(() =>
      /conf cannot be rendered: .* longer than 1 s/.test(JSON.stringify(cluster.service('loop'))),
    );
    assert.deepEqual(loopsMs, [100, 1000]);
    await cluster.healthy('other');
  });

  it('gets a tenth of the time for many looping services, while those of its own role start', async () => {
    const cluster = new ModelCluster(1, 2);
    const loopsMs = watchLoops(cluster);
    cluster.apply(...[1, 2, 3, 4, 5].map((i) => withFile(`loop${i}`, 'a', LOOP)));
    await cluster.run(4000);
    cluster.apply(withFile('other', 'a', '{{ host }}', 3));
    await cluster.until(() => cluster.live().length === 3, 2000);
    await cluster.run(10_000);
    assert.deepEqual(
      loopsMs.toSorted((a, b) => a - b),
      [100, 100, 100, 100, 100, 1000, 1000],
    );
  });

  it('is tried again after twice as long each time, and at once when its spec changes', async () => {
    const cluster = new ModelCluster(1, 1);
    const timesMs: number[] = [];
    cluster.onWarning = () => void timesMs.push(cluster.time.monotonicMs());
    cluster.apply(withFile('web', 'a', '{{ unknown }}'));
    await cluster.until(() => timesMs.length === 7);
    const gaps = timesMs.slice(1).map((ms, i) => Math.floor((ms - timesMs[i]!) / 1000));
    assert.deepEqual(gaps, [5, 10, 20, 40, 60, 60]);
    await cluster.run(100);
    cluster.apply(withFile('web', 'a', '{{ host }}'));
    await cluster.until(() => cluster.live().length === 1, 2000);
  });

  it('keeps no role out by waiting in more roles than a framework may have', async () => {
    const cluster = new ModelCluster(1, 1);
    const constraints = [{ field: 'rack', operator: 'IS' as const, value: 'none' }];
    cluster.apply(
      ...Array.from({ length: 70 }, (_, i) => ({ name: `a${i}`, role: `a/${i}`, command, constraints })),
    );
    await cluster.run(1000);
    cluster.apply({ name: 'other', role: 'b', command });
    await cluster.until(() => cluster.live().length === 1, 25_000);
  });
});

describe('the time limit of templates', () => {
  it('stops a loop, and leaves the renderer working', () => {
    const context = { ordinal: 0, instance: 'i', host: 'h', ip: '', ports: {}, peers: [] };
    const spec = (content: string) => parseSpec(withFile('web', 'a', content));
    assert.throws(() => renderSpec(spec(LOOP), context, 20), { code: 'DEADLINE' });
    assert.equal(renderSpec(spec('{{ host }}'), context).files[0]!.content, 'h');
  });
});
