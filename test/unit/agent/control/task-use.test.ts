import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { readLoad } from '../../../../lib/agent/tasks/isolation/cgroups/controls.js';
import type { Container } from '../../../../lib/agent/tasks/isolation/types.js';
import { findReachedLimits, useBetween, workloadOf } from '../../../../lib/agent/control/usage/task-use.js';
import { MEGABYTE } from '../../../../lib/base/primitives/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const container = {
  launch: { service: 'web' },
  task: { name: 'web' },
  tasks: () => [{ limits: { mem: { value: 100 }, cpus: { value: 1 } } }],
} as unknown as Container;

for (const version of [1, 2] as const)
  describe(`30 s in a cgroup of version ${version} with 100 MB`, () => {
    function symptoms({ anonMb = 10, sharedMb = 0, throttled = 0, thrashes = false }): string[] {
      const [anon, shared, cache] = [anonMb, sharedMb, 100 - anonMb].map((mb) => mb * MEGABYTE);
      const files = {
        'cpu.stat': `nr_periods 300\nnr_throttled ${throttled}`,
        'memory.stat':
          version === 1
            ? `total_cache ${cache}\ntotal_rss ${anon}\ntotal_shmem ${shared}\ntotal_pgmajfault ${thrashes ? 9000 : 9}`
            : `anon ${anon}\nfile ${cache}\nshmem ${shared}\npgmajfault 9`,
        ...(version === 2 && {
          'memory.pressure': `some avg10=0.00 avg60=0.00 avg300=0.00 total=9000000\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=${thrashes ? 9e6 : 9}`,
        }),
      };
      const cgroup = tempDirectory().path;
      for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(cgroup, name), text);
      const use = useBetween({}, readLoad({ version, controllers: ['cpu', 'memory'] }, cgroup, []), 30);
      fs.rmSync(cgroup, { recursive: true });
      return findReachedLimits(container, workloadOf(container)!, use).map(({ symptom }) => symptom);
    }

    it('meet no limit with page cache, however busy, or with a short burst', () =>
      assert.deepEqual([{ anonMb: 80 }, { thrashes: true }, { throttled: 60 }].flatMap(symptoms), []));

    it('meet a limit with memory that cannot be freed, with thrashing, and with throttling', () =>
      assert.deepEqual(
        [{ anonMb: 95 }, { sharedMb: 85 }, { anonMb: 80, thrashes: true }, { throttled: 200 }].flatMap(
          symptoms,
        ),
        ['memory', 'memory', 'memory', 'cpus'],
      ));
  });
