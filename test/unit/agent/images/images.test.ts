import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { containerArgs, containerEnvironment, hostVariables } from '../../../../lib/agent/images/process.js';
import { prepareBindMounts } from '../../../../lib/agent/images/runtime/binds.js';
import { CONTAINER_SETTINGS } from '../../../../lib/agent/common/container-settings.js';
import { SharedWork } from '../../../../lib/agent/images/store/shared-work.js';
import { imageSourceOf } from '../../../../lib/agent/images/store/source.js';
import { imageUser } from '../../../../lib/agent/images/user.js';
import type { SpawnOrder } from '../../../../lib/agent/tasks/supervisor/port.js';
import {
  parseContainerSpec,
  type ValidatedContainer,
  type mesos,
} from '../../../../lib/protocol/wire/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

function specOf(image: string, more: Partial<mesos.ContainerInfo> = {}): ValidatedContainer {
  return parseContainerSpec({ type: 'DOCKER', docker: { image }, ...more });
}

describe('the command of a container', () => {
  const image = (entrypoint: string[], cmd: string[]) => ({
    entrypoint,
    cmd,
    env: [],
    user: '',
    workingDir: '',
  });
  const images = [image([], ['c0', 'c1']), image(['e0', 'e1'], []), image(['e0', 'e1'], ['c0', 'c1'])];
  const row = (type: ValidatedContainer['type'], command: mesos.CommandInfo): string[] =>
    images.map((one) => containerArgs(type, { shell: false, ...command }, one).join(' '));

  it("follows the table of Mesos's containerizer with type MESOS", () => {
    assert.deepEqual(row('MESOS', {}), ['c0 c1', 'e0 e1', 'e0 e1 c0 c1']);
    assert.deepEqual(row('MESOS', { arguments: ['a'] }), ['c0 a', 'e0 e1 a', 'e0 e1 a']);
    assert.deepEqual(row('MESOS', { value: 'v', arguments: ['name', 'a'] }), ['v a', 'v a', 'v a']);
    assert.throws(
      () => containerArgs('MESOS', { shell: false, arguments: ['a'] }, image([], [])),
      /no entrypoint/,
    );
  });

  it('follows docker run with type DOCKER', () => {
    assert.deepEqual(row('DOCKER', {}), ['c0 c1', 'e0 e1', 'e0 e1 c0 c1']);
    assert.deepEqual(row('DOCKER', { arguments: ['a'] }), ['a', 'e0 e1 a', 'e0 e1 a']);
    assert.deepEqual(row('DOCKER', { value: 'v', arguments: ['a'] }), ['v a', 'v a', 'v a']);
    assert.deepEqual(row('DOCKER', { shell: true, value: 'v' }), Array(3).fill('/bin/sh -c v'));
  });

  it("gets the image's PATH in place of the host's, unless it declares one", () => {
    const env = { PATH: '/order', HOME: '/host', MESOS_SANDBOX: '/host/sandbox' };
    const of = (command: mesos.CommandInfo): string[] =>
      containerEnvironment(['PATH=/image'], env, hostVariables(env, command));
    assert.deepEqual(of({}), ['PATH=/image', 'MESOS_SANDBOX=/mnt/mesos/sandbox']);
    assert.equal(of({ environment: { variables: [{ name: 'PATH', value: '/order' }] } })[0], 'PATH=/order');
  });
});

describe('the source of an image', () => {
  it('always has a registry, even if the reference looks like another transport of skopeo', () => {
    const digest = `sha256:${'a'.repeat(64)}`;
    const names = ['redis', 'dir:etc', 'team/app:1', 'localhost/a', `r.example:5000/a:1@${digest}`];
    assert.deepEqual(
      names.map((name) => imageSourceOf(specOf(name), CONTAINER_SETTINGS).name),
      [
        'docker.io/library/redis:latest',
        'docker.io/library/dir:etc',
        'docker.io/team/app:1',
        'localhost/a:latest',
        `r.example:5000/a@${digest}`,
      ],
    );
  });

  it('has the password and the lack of TLS only of its own registry', () => {
    const settings = {
      ...CONTAINER_SETTINGS,
      registries: [{ host: 'r.example', username: 'u', password: 'p', insecure: true }],
    };
    const sources = ['r.example/a', 'r.example:1/a', 'r.example.org/a'].map((name) =>
      imageSourceOf(specOf(name), settings),
    );
    assert.deepEqual(
      sources.map(({ auth, insecure }) => [auth, insecure]),
      [
        ['dTpw', true],
        [undefined, false],
        [undefined, false],
      ],
    );
  });
});

describe('a shared pull', () => {
  it('goes on until the last task that waits for it is killed', async () => {
    const [shared, tasks, begun] = [
      new SharedWork<string>(),
      [new AbortController(), new AbortController()],
      [] as AbortSignal[],
    ];
    const work = (signal: AbortSignal): Promise<string> => new Promise(() => begun.push(signal));
    const waits = tasks.map(({ signal }) => shared.run('key', signal, work));
    for (const [i, task] of tasks.entries()) {
      assert.deepEqual(
        begun.map(({ aborted }) => aborted),
        [false],
      );
      task.abort();
      await assert.rejects(waits[i]!, /aborted/);
    }
    assert.equal(begun[0]!.aborted, true);
    assert.equal(
      await shared.run('key', new AbortController().signal, () => Promise.resolve('anew')),
      'anew',
    );
  });
});

describe('the files of an image and its sandbox', () => {
  let scratch: ReturnType<typeof tempDirectory>;
  const at = (name: string): string => path.join(fs.realpathSync(scratch.path), name);
  const write = (name: string, text: string): void => {
    fs.mkdirSync(path.dirname(at(name)), { recursive: true });
    fs.writeFileSync(at(name), text);
  };

  beforeEach(() => (scratch = tempDirectory()));
  afterEach(() => scratch.remove());

  it('name users and groups by name or number', () => {
    write('root/etc/passwd', 'app:x:5:6::/:\n');
    write('root/etc/group', 'more:x:7:other,app\n');
    assert.deepEqual(
      ['app', '5', '9', 'app:more', '9:8'].map((user) =>
        Object.values(imageUser(at('root'), user)).join(' '),
      ),
      ['5 6 6,7', '5 6 6,7', '9 0 0', '5 7 7', '9 8 8'],
    );
    for (const user of ['absent', '-1', '4294967295', 'app:absent'])
      assert.throws(() => imageUser(at('root'), user), /the image has no/);
  });

  it('are read without following a link to the host', () => {
    write('outside/passwd', 'app:x:5:6::/:\n');
    fs.mkdirSync(at('root'));
    for (const target of [at('outside'), '../outside']) {
      fs.rmSync(at('root/etc'), { force: true });
      fs.symlinkSync(target, at('root/etc'));
      assert.throws(() => imageUser(at('root'), 'app'), /no user "app"/);
    }
  });

  if (process.platform !== 'linux') return;

  it('give no volume that leads through a link', () => {
    write('sandbox/file', '');
    write('outside/file', '');
    fs.symlinkSync(at('outside'), at('sandbox/link'));
    const spec = specOf('a', { volumes: [{ host_path: 'link/made', container_path: '/x', mode: 'RW' }] });
    const order = { sandbox: at('sandbox') } as SpawnOrder;
    assert.throws(
      () => prepareBindMounts(spec, order, fs.statSync(at('sandbox')), CONTAINER_SETTINGS, false),
      /leads through a link/,
    );
    assert.deepEqual(fs.readdirSync(at('outside')), ['file']);
  });
});
