import assert from 'node:assert/strict';
import type { FrameworkId } from '../../../../lib/base/primitives/index.js';
import { stepInOwnNetwork, taskInOwnNetwork } from '../../../../lib/cluster/master/scheduler/own-network.js';
import type { EngineAgent } from '../../../../lib/platform/orchestrator/engine/world.js';
import { inOwnNetwork } from '../../../../lib/platform/orchestrator/rights/host-network.js';
import {
  FULL_ACCESS,
  Permissions,
  type Access,
  type AuthorizationRule,
} from '../../../../lib/protocol/auth/index.js';
import { parseContainerNetwork, type mesos } from '../../../../lib/protocol/wire/index.js';
import { parseSpec } from '../../../../lib/workloads/spec/index.js';
import { running } from '../../consensus/state/support/driver.js';

function callerWith(...more: AuthorizationRule[]): Access {
  const rights = new Permissions([{ actions: ['operator'], rootInImages: true }, ...more], 'ann');
  return { ...FULL_ACCESS, allows: (action, target) => rights.allows(action, target) };
}

const LIMITED = callerWith({ actions: ['network.host'], roles: ['other'] });
const ALLOWED = [
  callerWith({ actions: ['network.host'], roles: ['shop'] }),
  callerWith({ actions: ['task.launch'], users: ['root'] }),
  callerWith({ actions: ['task.launch'], privileged: true }),
];

describe("the network of a limited caller's spec", () => {
  const spec = (more: object = {}) =>
    parseSpec(JSON.stringify({ name: 'web', role: 'shop', image: 'nginx', ...more }));
  const networkOf = (given: object, stored?: object, access = LIMITED, agents: object[] = []): string =>
    inOwnNetwork({ access, agents: agents as EngineAgent[] }, spec(given), stored && spec(stored)).network;

  it('is the bridge for a service, a job and a pod with an image', () => {
    const pod = { image: undefined, command: 'true', sidecars: [{ name: 'side', image: 'nginx' }] };
    for (const more of [{}, { network: 'host' }, { kind: 'job' }, pod])
      assert.equal(networkOf(more), 'bridge');
  });

  it("is the host's without an image, or if a rule allows that", () => {
    assert.equal(networkOf({ image: undefined, command: 'true' }), 'host');
    for (const access of ALLOWED) assert.equal(networkOf({}, undefined, access), 'host');
  });

  it("stays the host's in a stored spec until a change replaces its tasks", () => {
    assert.equal(networkOf({}, {}), 'host');
    assert.equal(networkOf({ instances: 3 }, {}), 'host');
    assert.equal(networkOf({ image: 'httpd' }, {}), 'bridge');
  });

  it('is the cluster network for a gang, which is refused without one', () => {
    const gang = { kind: 'job', count: 2, gang: true };
    assert.equal(networkOf(gang, undefined, LIMITED, [{ network: {} }]), 'cluster');
    assert.throws(() => networkOf(gang), { code: 'PERMISSION_DENIED', message: /network\.host/ });
  });
});

describe("the network of a limited caller's task", () => {
  const { stateMachine } = running('t1');
  const user = { stateMachine, access: LIMITED, frameworkId: 'f' as FrameworkId, roles: ['shop'] };
  const DOCKER = { type: 'DOCKER', docker: { image: 'nginx' } } as const;
  const MESOS = { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'nginx' } } } } as const;
  const task = (more: Partial<mesos.TaskInfo>): mesos.TaskInfo => ({
    name: 't',
    task_id: { value: 't' },
    agent_id: { value: 'a' },
    resources: [{ name: 'ports', type: 'RANGES', ranges: { range: [{ begin: '31000', end: '31000' }] } }],
    ...more,
  });
  const ports = ['tcp', 'udp'].map((protocol) => ({ host_port: 31000, container_port: 31000, protocol }));
  const assertBridged = (container: mesos.ContainerInfo | undefined): void =>
    assert.deepEqual(parseContainerNetwork(container!, ''), { kind: 'cni', name: 'bridge', ports });

  it('is the bridge, with its ports, for both types of container, for an executor and for a pod', () => {
    const executor_id = { value: 'e' };
    for (const container of [DOCKER, MESOS]) {
      assertBridged(taskInOwnNetwork(user, task({ container })).container);
      assertBridged(
        taskInOwnNetwork(user, task({ executor: { executor_id, container } })).executor!.container,
      );
      const group = {
        executor: { type: 'DEFAULT', executor_id },
        task_group: { tasks: [task({ container })] },
      } as const;
      const step = stepInOwnNetwork(user, { kind: 'group', group });
      assertBridged(step.kind === 'group' ? step.group.executor.container : undefined);
    }
  });

  it('stays as it is without an image, in another network, or if a rule allows the host', () => {
    const none = task({ container: { type: 'DOCKER', docker: { image: 'nginx', network: 'NONE' } } });
    for (const one of [task({}), none]) assert.equal(taskInOwnNetwork(user, one), one);
    const given = task({ container: DOCKER });
    for (const access of ALLOWED) assert.equal(taskInOwnNetwork({ ...user, access }, given), given);
  });
});
