import assert from 'node:assert/strict';
import {
  amount,
  taskInfo,
  taskInfos,
  timesFitting,
  type Offer,
  type TaskInfo,
} from '../../../../lib/client/index.js';
import { formatResources, fromMesos, parseMesosResources } from '../../../../lib/base/resources/index.js';

const VOLUME = {
  ...parseMesosResources('disk(db):100')[0]!,
  disk: { persistence: { id: 'data' }, volume: { container_path: 'data', mode: 'RW' as const } },
};
const OFFER: Offer = {
  id: { value: 'o' },
  framework_id: { value: 'f' },
  agent_id: { value: 'a' },
  hostname: 'h',
  resources: [
    ...parseMesosResources('cpus:2;cpus(db):1.5;mem:512;ports:[80-81];ports(db):[90-90]'),
    { name: 'cpus', type: 'SCALAR', scalar: { value: 8 }, revocable: {} },
    VOLUME,
  ],
};
const SPEC = { id: 't', command: 'true', cpus: 1, memMb: 32 };

const held = ({ resources }: TaskInfo): string => formatResources(fromMesos(resources));

describe('tasks on an offer with reservations', () => {
  it('count reserved resources, but neither volumes nor revocable ones', () => {
    assert.deepEqual([amount(OFFER, 'cpus'), amount(OFFER, 'disk'), timesFitting(OFFER, SPEC)], [3.5, 0, 3]);
  });

  it('share the reserved resources first, and never take more of them than there are', () => {
    assert.deepEqual(taskInfos(OFFER, [SPEC, SPEC, SPEC]).map(held), [
      'cpus(db):1;mem:32',
      'cpus:0.5;cpus(db):0.5;mem:32',
      'cpus:1;mem:32',
    ]);
  });

  it('take reserved resources only as a last resort when each is made by itself', () => {
    assert.equal(held(taskInfo(OFFER, SPEC)), 'cpus:1;mem:32');
    assert.equal(held(taskInfo(OFFER, { ...SPEC, cpus: 3 })), 'cpus:2;cpus(db):1;mem:32');
  });

  it('name each port and volume with its reservation', () => {
    const task = taskInfo(OFFER, { ...SPEC, ports: [80, 90], volumes: ['data'] });
    assert.equal(held(task), 'cpus:1;mem:32;disk(db)[data]:100;ports:[80-80];ports(db):[90-90]');
  });

  it('fit once on a volume, many times on a shared one, and never on a missing one', () => {
    const shared = { resources: [...parseMesosResources('cpus:2;mem:512'), { ...VOLUME, shared: {} }] };
    const demand = { ...SPEC, volumes: ['data'] };
    assert.deepEqual([timesFitting(OFFER, demand), timesFitting(shared, demand)], [1, 2]);
    assert.equal(timesFitting(OFFER, { ...SPEC, volumes: ['other'] }), 0);
    assert.throws(() => taskInfo(OFFER, { ...SPEC, volumes: ['other'] }), /offer o has no volume "other"/);
  });
});
