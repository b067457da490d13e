import assert from 'node:assert/strict';
import { directoryIn, hierarchiesIn } from '../../../../../lib/agent/tasks/isolation/cgroups/hierarchies.js';

describe('the cgroup hierarchies of a host', () => {
  const hierarchies = hierarchiesIn(
    [
      '36 27 0:32 / /sys/fs/cgroup rw - tmpfs tmpfs rw,mode=755',
      '37 36 0:33 /docker/c1 /sys/fs/cgroup/cpu,cpuacct rw shared:9 - cgroup cgroup rw,cpu,cpuacct',
      '38 36 0:34 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset',
      '39 36 0:33 / /mnt/again rw - cgroup cgroup rw,cpu,cpuacct',
    ].join('\n'),
  );

  it('count once, with the controllers that are mounted together', () => {
    assert.deepEqual(
      hierarchies.map(({ controllers }) => controllers),
      [['cpu', 'cpuacct']],
    );
  });

  it('place a process relative to the cgroup that is mounted, as in a Docker container', () => {
    const membership = '3:cpuset:/\n2:cpu,cpuacct:/docker/c1/agent\n0::/\n';
    assert.equal(directoryIn(hierarchies[0]!, membership), '/sys/fs/cgroup/cpu,cpuacct/agent');
  });
});
