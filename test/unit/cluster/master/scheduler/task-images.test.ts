import assert from 'node:assert/strict';
import type { FrameworkId } from '../../../../../lib/base/primitives/index.js';
import { acceptTaskOf } from '../../../../../lib/cluster/master/scheduler/task-specs.js';
import { parseResources, toMesos } from '../../../../../lib/base/resources/index.js';
import { parseContainerSpec, type mesos } from '../../../../../lib/protocol/wire/index.js';

const TASK = {
  name: 't',
  task_id: { value: 't' },
  agent_id: { value: 'a' },
  resources: toMesos(parseResources('cpus:1;ports:[31000-31001]')),
  command: { shell: false },
};

const accept = (container: mesos.ContainerInfo) => acceptTaskOf({ ...TASK, container }, 'f' as FrameworkId);
const docker = (
  options: Partial<mesos.ContainerInfo['docker']>,
  more: Partial<mesos.ContainerInfo> = {},
): mesos.ContainerInfo => ({
  type: 'DOCKER',
  docker: { image: 'redis', ...options },
  ...more,
});
const mapping = (...ports: number[]) => ports.map((host_port) => ({ host_port, container_port: 80 }));
const volume = (host_path: string, container_path: string) =>
  docker({}, { volumes: [{ host_path, container_path, mode: 'RW' }] });

describe('a task with an image', () => {
  it('is accepted with either type of container', () => {
    const containers: mesos.ContainerInfo[] = [
      docker({
        network: 'BRIDGE',
        port_mappings: mapping(31_000),
        parameters: [{ key: 'label', value: 'a=b' }],
      }),
      { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'r.example:5000/a/b-c:1.0' } } } },
    ];
    for (const one of containers) assert.doesNotThrow(() => accept(one));
  });

  it('is refused if its reference could be an option, a transport or a path', () => {
    const texts = [
      '',
      '--help',
      '-a/b',
      '-a.b/c',
      'docker://a',
      'dir:/etc',
      'oci:a:b',
      '/a',
      '../a',
      'a/../b',
      'a b',
      'A',
      'a\n',
      'u@r.example/a',
      'a@sha256:1',
      'a'.repeat(513),
    ];
    for (const image of texts)
      assert.throws(() => accept(docker({ image })), /container\.docker\.image is /, image);
  });

  it('is refused for a field that is wrong or would be ignored, by name', () => {
    const cases: [mesos.ContainerInfo, RegExp][] = [
      [{ type: 'DOCKER' }, /needs docker/],
      [{ type: 'MESOS', mesos: { image: { type: 'APPC' } } }, /of type APPC is not supported/],
      [{ type: 'MESOS', linux_info: { shm_size: 1 } }, /linux_info without an image/],
      [docker({ parameters: [{ key: 'device', value: '/dev/a' }] }), /parameters with the key "device"/],
      [docker({ parameters: [{ key: 'cap-add', value: 'ALL' }] }), /name each capability/],
      [docker({ parameters: [{ key: 'user', value: 'a:b:c' }] }), /must be USER or USER:GROUP/],
      [docker({ parameters: [{ key: 'sysctl', value: 'vm.swappiness=0' }] }), /would change the whole host/],
      [docker({ parameters: [{ key: 'tmpfs', value: '/a:suid' }] }), /has the option "suid"/],
      [docker({ port_mappings: mapping(31_000) }), /need a network/],
      [docker({ network: 'BRIDGE', port_mappings: mapping(22) }), /host port 22; add it/],
      [docker({ network: 'BRIDGE', port_mappings: mapping(31_000, 31_000) }), /twice/],
      [docker({ network: 'USER' }, { network_infos: [{ name: '../x' }] }), /name of a CNI network/],
      [docker({}, { hostname: 'a\nb' }), /hostname/],
      [volume('../x', '/x'), /host_path is "..\/x"/],
      [volume('x', 'a/../..'), /container_path/],
      [volume('x', '//proc/sys'), /outside \/proc/],
    ];
    for (const [container, problem] of cases) assert.throws(() => accept(container), problem);
  });

  it('takes only passwords from a Docker config.json', () => {
    const file = {
      auths: { 'r.example': { auth: 'dTpw' }, other: {} },
      credHelpers: { 'r.example': 'program' },
    };
    const config = { value: { data: Buffer.from(JSON.stringify(file)) } };
    const spec = parseContainerSpec({
      type: 'MESOS',
      mesos: { image: { type: 'DOCKER', docker: { name: 'a', config } } },
    });
    assert.deepEqual(spec.auths, { 'r.example': 'dTpw' });
  });
});
