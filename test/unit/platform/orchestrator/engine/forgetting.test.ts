import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const WORK = { name: 'short-lived', command: 'serve' };
const BAD_TEMPLATE = { files: [{ path: 'conf', content: '{{ unknown }}' }] };

/** The lines of the engine's state that name the service or job. */
function mentions({ leader }: ModelCluster): string[] {
  const state = inspect(leader.engine, { depth: Infinity, maxArrayLength: Infinity });
  return state.split('\n').filter((line) => line.includes(WORK.name));
}

describe('the engine', () => {
  const cases = {
    'a service that ran': WORK,
    'a service that fitted nowhere': {
      ...WORK,
      constraints: [{ field: 'rack', operator: 'IS', value: 'none' }],
    },
    'a service whose launch was refused': { ...WORK, ...BAD_TEMPLATE },
    'a job that failed': { ...WORK, ...BAD_TEMPLATE, kind: 'job' },
    'a scheduled job': { ...WORK, kind: 'job', schedule: '* * * * *' },
  };

  for (const [what, spec] of Object.entries(cases)) {
    it(`keeps nothing of ${what} once it is deleted`, async () => {
      const cluster = new ModelCluster(1, 2);
      cluster.onWarning = () => {};
      cluster.apply(spec as ServiceInput);
      await cluster.run(70_000);
      assert.notDeepEqual(mentions(cluster), []);
      const remove = [{ kind: 'kind' in spec ? spec.kind : 'service', name: WORK.name }];
      const application = { specs: [], remove, prune: false, manager: '' };
      cluster.call((situation) => planApply(situation, application).flatMap(({ writes }) => writes));
      await cluster.run(70_000);
      assert.deepEqual(mentions(cluster), []);
    });
  }
});
