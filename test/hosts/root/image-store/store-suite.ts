import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { raiseBoxCpuWeight } from '../../../../chaos/hosts/box.js';
import { linkLayers, openMerged } from '../../../../lib/agent/images/overlay.js';
import {
  CONTAINER_SETTINGS,
  type ContainerSettings,
} from '../../../../lib/agent/common/container-settings.js';
import { Questions } from '../../../../lib/agent/common/questions.js';
import { RegistryLogins } from '../../../../lib/agent/images/store/logins.js';
import { imageSourceOf, type ImageSource } from '../../../../lib/agent/images/store/source.js';
import { ImageStore } from '../../../../lib/agent/images/store/store.js';
import { directoriesIn } from '../../../../lib/agent/common/names.js';
import { ownCodec, parseContainerSpec, type api } from '../../../../lib/protocol/wire/index.js';
import { runTool } from '../../../compat/frameworks/install.js';
import { eventually } from '../../../support/eventually.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { ACCOUNT, REGISTRY, Registry } from '../images/registry.js';
import { AUTH, makeLayer, pushLayers, randomLayer, type TestLayer } from './layers.js';
import { PROXY, RegistryProxy } from './proxy.js';

const WAIT_MS = 60_000;
const NEVER = new AbortController().signal;

describe('an image store', () => {
  const scratch = tempDirectory();
  const at = (name: string): string => path.join(scratch.path, name);
  const registry = new Registry(at('registry'));
  const proxy = new RegistryProxy();
  const warnings: object[] = [];
  let root: string;
  let settings: ContainerSettings;
  let store: ImageStore;

  function open(more: Partial<ContainerSettings> = {}): void {
    const registries = [REGISTRY, PROXY].map((host) => ({ host, insecure: true, ...ACCOUNT }));
    settings = { ...CONTAINER_SETTINGS, registries, ...more };
    store = new ImageStore(root, settings, {
      ...quiet,
      warn: (fields: object) => void warnings.push(fields),
    });
    store.recover([]);
  }

  function source(name: string, host = PROXY, auths = {}): ImageSource {
    return imageSourceOf(
      { ...parseContainerSpec({ type: 'DOCKER', docker: { image: `${host}/${name}:1` } }), auths },
      settings,
    );
  }

  async function pull(name: string, layers?: readonly TestLayer[], signal = NEVER): Promise<string> {
    if (layers !== undefined) await pushLayers(name, layers);
    return (await store.acquire(name, source(name), false, signal)).rootfs;
  }

  const layerDirectories = (): string[] =>
    directoriesIn(path.join(root, 'storage/shared/overlay')).filter((one) => /\/\w{64}$/.test(one));
  const storedFiles = (): string[] =>
    layerDirectories()
      .flatMap((one) => fs.readdirSync(`${one}/diff`))
      .sort();
  const layerWith = (file: string): string =>
    layerDirectories().find((one) => fs.existsSync(`${one}/diff/${file}`))!;
  const synced = (): Promise<unknown> =>
    eventually(
      () =>
        [...layerDirectories(), ...directoriesIn(`${root}/layered`)].every((one) =>
          fs.existsSync(`${one}/synced`),
        ),
      WAIT_MS,
    );
  const withhold = ({ digest }: TestLayer): void =>
    void proxy.faults.set(digest, (response) => response.writeHead(404).end());

  before(async () => {
    raiseBoxCpuWeight();
    fs.mkdirSync(at('bin'));
    const { SKOPEO_DIRECTORY = '/usr/bin', PATH } = process.env;
    Object.assign(process.env, { PATH: `${at('bin')}:${SKOPEO_DIRECTORY}:${PATH}`, HOME: scratch.path });
    // A file system of its own is synced quickly, and can be filled.
    fs.mkdirSync(at('disk'));
    runTool('mount', ['-t', 'tmpfs', '-o', 'size=300m', 'tmpfs', at('disk')]);
    await registry.start();
    await proxy.start();
  });

  beforeEach(() => {
    root = fs.mkdtempSync(at('disk/'));
    open();
  });

  afterEach(() => assert.deepEqual(warnings.splice(0), []));

  after(() => {
    proxy.stop();
    registry.stop();
    runTool('umount', ['--lazy', at('disk')]);
    scratch.remove();
  });

  it('downloads, stores and counts a shared layer once, and deletes it with its last image', async () => {
    open({ imageCacheMb: 3 });
    const base = randomLayer('base', 2 << 20);
    await pull('one', [base, randomLayer('one')]);
    const files = await pull('two', [base, randomLayer('two')]);
    assert.deepEqual(
      [proxy.downloads(base), storedFiles(), store.hasSpace()],
      [[1], ['base', 'one', 'two'], true],
    );
    store.release('one');
    await store.reclaim();
    assert.deepEqual(
      [storedFiles(), fs.readdirSync(files)],
      [
        ['base', 'two'],
        ['base', 'two'],
      ],
    );
    store.release('two');
    await store.reclaim();
    assert.deepEqual(storedFiles(), []);
  });

  it('merges zstd layers, deletions, capabilities and set-id bits, where no other user can reach them', async () => {
    const files = await pull('merged', [
      makeLayer('mkdir dir; touch gone dir/old ping su; setcap cap_net_raw+ep ping; chmod 4755 su', 'zstd'),
      makeLayer('mkdir dir; touch .wh.gone dir/.wh..wh..opq dir/new'),
    ]);
    assert.deepEqual(fs.readdirSync(files, { recursive: true }), ['dir', 'ping', 'su', 'dir/new']);
    assert.match(runTool('getcap', [`${files.replace('self', String(process.pid))}/ping`]), /cap_net_raw=ep/);
    assert.deepEqual(
      [`${files}/su`, `${root}/storage`].map((one) => fs.statSync(one).mode & 0o7777),
      [0o4755, 0o700],
    );
    assert.ok(!fs.readFileSync('/proc/self/mounts', 'utf8').includes(root));
  });

  it("writes no file of the host through a layer's link", async () => {
    fs.mkdirSync(at('outside'));
    await pull('linked', [makeLayer(`ln -s ${at('outside')} etc`), makeLayer('mkdir etc; touch etc/file')]);
    assert.deepEqual(fs.readdirSync(at('outside')), []);
  });

  it("works in a directory whose name has the separators of skopeo's and overlayfs's options", async () => {
    root = path.join(root, 'a:b,c+d]e@f');
    open();
    assert.deepEqual(fs.readdirSync(await pull('odd', [randomLayer('file')])), ['file']);
  });

  it('mounts up to 160 layers', () => {
    const layers = Array.from({ length: 160 }, () =>
      path.dirname(fs.mkdtempSync(`${fs.mkdtempSync(`${root}/`)}/`)),
    );
    assert.throws(() => linkLayers(root, root, [...layers, root]), /161 layers; build it with at most 160/);
    linkLayers(root, root, layers);
    assert.equal(fs.readdirSync(`/proc/self/fd/${openMerged(`${root}/rootfs`)}`).length, 160);
  });

  it("gives no layer that a framework's password pulled to an image that only names it", async () => {
    const secret = randomLayer('secret');
    await pushLayers('private', [secret]);
    await store.acquire('owner', source('private', REGISTRY, { [REGISTRY]: AUTH }), false, NEVER);
    withhold(secret);
    await assert.rejects(pull('other', [secret]), /reading blob/);
    await assert.rejects(
      store.acquire('other', source('other', PROXY, { [PROXY]: AUTH }), false, NEVER),
      /reading blob/,
    );
  });

  it("shares the layers of the cluster's own registry only within a role", async () => {
    const secret = randomLayer('secret');
    for (const name of ['built', 'next', 'named']) await pushLayers(name, [secret, randomLayer(name)]);
    const login = { address: PROXY, manager: 'package:registry', ca: '', ...ACCOUNT };
    const questions = new Questions();
    questions.connected(({ id }) => {
      const bytes = ownCodec<api.RegistryLogin>('tepui.v1.RegistryLogin').encode(login);
      questions.answered({ id, refused: null, secret: bytes, visible: new Uint8Array(0) });
    });
    const logins = new RegistryLogins(questions);
    logins.connected();
    const withLogins = new ImageStore(root, CONTAINER_SETTINGS, quiet, logins);
    withLogins.recover([]);
    const pullFor = (role: string, name: string) =>
      withLogins.acquire(name, { ...source(name), auth: undefined, role }, false, NEVER);
    await pullFor('a', 'built');
    withhold(secret);
    await pullFor('a', 'next');
    await assert.rejects(pullFor('b', 'named'), /reading blob/);
    await assert.rejects(pull('named'), /reading blob/);
  });

  it('goes on with a slow pull beyond its time limit', async () => {
    open({ pullTimeoutMs: 10_000 });
    const slow = randomLayer('slow', 100_000);
    proxy.trickle(slow, 120);
    assert.deepEqual(fs.readdirSync(await pull('slow', [slow])), ['slow']);
  });

  it('fails a pull that makes no progress, and keeps its finished layers across a restart', async () => {
    open({ pullTimeoutMs: 10_000 });
    const [first, second] = [randomLayer('first'), randomLayer('second')];
    proxy.faults.set(second.digest, (response) => response.write(second.blob.subarray(0, 100)));
    await assert.rejects(
      pull('stuck', [first, second]),
      /no progress for 10000 ms \(containers.pullTimeoutMs\)/,
    );
    proxy.faults.clear();
    await synced();
    open();
    assert.deepEqual(
      [fs.readdirSync(await pull('stuck')), proxy.downloads(first)],
      [['first', 'second'], [1]],
    );
  });

  it('downloads again only the layers that a power failure in mid-pull may have damaged', async () => {
    const layers = ['safe', 'torn', 'last'].map((name) => randomLayer(name));
    withhold(layers[2]!);
    await assert.rejects(pull('cut', layers));
    await synced();
    fs.unlinkSync(`${layerWith('torn')}/synced`);
    for (const name of ['diff/torn', 'link']) fs.truncateSync(`${layerWith('torn')}/${name}`);
    proxy.faults.clear();
    open();
    assert.equal(fs.statSync(`${await pull('cut')}/torn`).size, 1000);
    assert.deepEqual(proxy.downloads(...layers.slice(0, 2)), [1, 2]);
  });

  it('unpacks a layer again whose pull was killed halfway, also for a pull beside it', async () => {
    const many = makeLayer('seq 8000 | xargs touch');
    for (const name of ['killed', 'beside']) await pushLayers(name, [many]);
    const held: (() => void)[] = [];
    proxy.faults.set(many.digest, (response) => held.push(() => response.end(many.blob)));
    const abort = new AbortController();
    const killed = pull('killed', undefined, abort.signal).catch(() => '');
    await eventually(() => held.length === 1, WAIT_MS);
    const beside = pull('beside');
    await eventually(() => held.length === 2, WAIT_MS);
    proxy.faults.clear();
    held[0]!();
    await eventually(() => storedFiles().length > 0, WAIT_MS, 'it unpacks', 1);
    abort.abort();
    await killed;
    held[1]!();
    assert.equal(fs.readdirSync(await beside).length, 8000);
  });

  it("frees a failed pull's layers first, and then an image, on a disk without a free block", async () => {
    const [base, absent] = [randomLayer('base'), randomLayer('absent')];
    await pull('used', [base]);
    await pull('unused', [base, randomLayer('unused', 1 << 20)]);
    store.release('unused');
    withhold(absent);
    await assert.rejects(pull('failed', [base, randomLayer('left', 1 << 20), absent]));
    try {
      for (const expected of [['base', 'unused'], ['base']]) {
        assert.throws(() => fs.appendFileSync(at('disk/ballast'), Buffer.alloc(300 << 20)), /ENOSPC/);
        assert.deepEqual([await store.reclaim(), storedFiles()], [true, expected]);
      }
    } finally {
      fs.rmSync(at('disk/ballast'));
    }
    assert.equal(await store.reclaim(), false);
  });

  it('pulls from one registry while three pulls from another hang', async () => {
    const layer = randomLayer('file');
    const abort = new AbortController();
    proxy.faults.set(layer.digest, () => {});
    const hung = ['hung1', 'hung2', 'hung3'].map((name) =>
      assert.rejects(pull(name, [layer], abort.signal), /abort/),
    );
    await eventually(() => proxy.downloads(layer)[0] === 3, WAIT_MS);
    const { rootfs } = await store.acquire(
      'free',
      source('hung1', REGISTRY),
      false,
      AbortSignal.timeout(WAIT_MS),
    );
    assert.deepEqual(fs.readdirSync(rootfs), ['file']);
    abort.abort();
    await Promise.all(hung);
  });

  it('keeps the latest build of an image above imageCacheMb between jobs, and removes others beyond that size', async () => {
    open({ imageCacheMb: 1 });
    for (const [name, file, kilobytes] of [
      ['big', 'old', 2000],
      ['big', 'new', 2000],
      ['a', 'a', 600],
      ['b', 'b', 600],
    ] as const) {
      await pushLayers(name, [randomLayer(file, kilobytes << 10)]);
      await store.acquire('job', source(name), true, NEVER);
      store.release('job');
    }
    assert.deepEqual(
      ['big', 'a', 'b'].map((name) => store.has(source(name))),
      [true, false, true],
    );
    await eventually(() => storedFiles().join() === 'b,new', WAIT_MS);
  });

  it('gets a manifest once, and checks a tag with HEAD', async () => {
    await pull('counted', [randomLayer('file')]);
    await store.acquire('again', source('counted'), true, NEVER);
    const methods = proxy.requests
      .filter((one) => one.includes('/counted/manifests/'))
      .map((one) => one.split(' ')[0]);
    assert.deepEqual(methods, ['HEAD', 'GET', 'HEAD']);
  });

  it("uses the host's `docker login` and credential helpers", async () => {
    open({ registries: [{ host: PROXY, insecure: true }] });
    await assert.rejects(pull('login', [randomLayer('file')]), /cannot pull/);
    const answer = JSON.stringify({ Username: ACCOUNT.username, Secret: ACCOUNT.password });
    fs.writeFileSync(at('bin/docker-credential-test'), `#!/bin/sh\necho '${answer}'`, { mode: 0o755 });
    fs.mkdirSync(at('.docker'));
    const configs = {
      login: { auths: { [PROXY]: { auth: AUTH } } },
      helper: { credHelpers: { [PROXY]: 'test' } },
    };
    for (const [name, config] of Object.entries(configs)) {
      fs.writeFileSync(at('.docker/config.json'), JSON.stringify(config));
      assert.deepEqual(fs.readdirSync(await pull(name, [randomLayer(name)])), [name]);
    }
  });

  it('names the remedy on a file system that overlayfs cannot use', async () => {
    const options = ['lower', 'upper', 'work'].map((name) => `${name}dir=${fs.mkdtempSync(at('disk/'))}`);
    runTool('mount', ['-t', 'overlay', '-o', options.join(), 'overlay', root]);
    await assert.rejects(pull('nested', [randomLayer('file')]), /file system that overlayfs can write to/);
  });
});
