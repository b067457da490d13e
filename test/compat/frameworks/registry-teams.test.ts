import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { Operator } from '../../../lib/client/index.js';
import {
  MANIFEST_TYPE,
  RegistryClient,
  digestOf,
  type RepositoryClient,
} from '../../../lib/interfaces/cli/build/registry-client.js';
import { RelayedClient } from '../../../lib/interfaces/cli/build/relayed-client.js';
import { registriesService, type api } from '../../../lib/protocol/wire/index.js';
import { debianPackages } from '../../support/debian-packages.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';

const { methods } = registriesService;
const DENIED = { code: 'PERMISSION_DENIED' };

describe("teams that push to the cluster's registry", function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  let login: api.RegistryLogin;
  const tokens = { a: '', b: '', ci: '' };
  const callers: Record<string, Operator> = {};

  const relayed = (caller: string, repository: string, role = caller): RepositoryClient =>
    new RelayedClient(callers[caller]!, { address: login.address, repository, role });

  async function push(client: RepositoryClient, layerBytes = 100) {
    const [config, layer] = [Buffer.from('{}'), randomBytes(layerBytes)].map((bytes) => {
      const digest = digestOf(bytes);
      return { digest, size: bytes.length, file: cluster.write(digest, bytes) };
    });
    for (const blob of [config!, layer!]) await client.putBlob(blob, blob.file);
    const manifest = Buffer.from(
      JSON.stringify({
        schemaVersion: 2,
        mediaType: MANIFEST_TYPE,
        config: { ...config, mediaType: 'application/vnd.oci.image.config.v1+json' },
        layers: [{ ...layer, mediaType: 'application/vnd.oci.image.layer.v1.tar' }],
      }),
    );
    await client.putManifest('latest', manifest);
    return { manifest, layer: layer!, digest: digestOf(manifest) };
  }

  /** Applies a project without instances, whose service `app` has `build`. */
  function apply(token: string, project: string, ...flags: string[]) {
    fs.mkdirSync(path.join(cluster.dir, project), { recursive: true });
    const app = { build: '.', network_mode: 'host', deploy: { replicas: 0 } };
    const file = cluster.write(`${project}/compose.yaml`, JSON.stringify({ services: { app } }));
    return cluster.cli(token, 'apply', '-f', file, ...flags);
  }

  before(async () => {
    debianPackages('docker-registry');
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent({}, { hostname: '127.0.0.1' });
    const installed = await cluster.cli(cluster.bootstrap.token, 'install', 'registry', '--set', 'disk=100M');
    assert.equal(installed.code, 0, installed.stderr);
    const { address } = (await cluster.admin.invoke(methods.listRegistries, {})).registries[0]!;
    login = await cluster.admin.invoke(methods.getRegistryLogin, { address });
    for (const team of ['a', 'b'] as const) {
      const actions = ['framework', 'service.*', 'job.*'];
      const rules = [{ actions, roles: [team], rootInImages: true }, { actions: ['registry.push'] }];
      await cluster.put({ name: team, rules });
      tokens[team] = await cluster.token(team, [team]);
    }
    tokens.ci = await cluster.token('ci', ['tepui:deploy']);
    for (const [name, token] of Object.entries(tokens)) callers[name] = cluster.operator(token);
  });

  after(() => cluster.stop());

  it('push a layer of several parts through the masters, and the other team reads and replaces nothing', async () => {
    const { manifest, layer, digest } = await push(relayed('a', 'shop/app'), 1_300_000);
    assert.deepEqual(await relayed('a', 'shop/app').manifest('latest'), manifest);
    assert.deepEqual(await relayed('a', 'shop/app').blob(layer.digest), fs.readFileSync(layer.file));
    for (const role of ['a', 'b']) {
      const other = relayed('b', 'shop/app', role);
      await assert.rejects(other.tags(), DENIED);
      await assert.rejects(other.manifest(digest), DENIED);
      await assert.rejects(other.blob(layer.digest), DENIED);
      await assert.rejects(other.putManifest('latest', manifest), DENIED);
    }
    const request = { address: login.address, repository: 'shop/app', role: 'a' };
    assert.equal((await callers['a']!.invoke(methods.openRepository, request)).login, undefined);
  });

  it("get no other team's layer through a repository of their own", async () => {
    const { manifest, layer, digest } = await push(relayed('a', 'private/app'));
    const own = relayed('b', 'own/app');
    await push(own);
    const call = (method: string, path: string, more: object = {}) =>
      callers['b']!.invoke(methods.callRepository, {
        address: login.address,
        repository: 'own/app',
        role: 'b',
        method,
        path,
        ...more,
      });
    const mount = `mount=${layer.digest}&from=private/app`;
    const invalid = { code: 'INVALID_ARGUMENT' };
    await assert.rejects(call('POST', `blobs/uploads/?${mount}`), invalid);
    await assert.rejects(call('GET', `../../private/app/blobs/${layer.digest}`), invalid);
    await assert.rejects(call('GET', 'tags/list', { repository: 'own/../private/app' }), invalid);
    await assert.rejects(call('DELETE', `manifests/${digest}`), invalid);
    const form = { media_type: 'application/x-www-form-urlencoded', body: Buffer.from(mount) };
    assert.equal((await call('POST', 'blobs/uploads/', form)).status, 202);
    await assert.rejects(own.putManifest('stolen', manifest), /answered PUT with 400/);
    await assert.rejects(own.blob(layer.digest), /answered GET with 404/);
    assert.equal(await own.manifest(digest), null);
  });

  it('keep a repository that was pushed with the password if their service runs from it, and take no other', async () => {
    const { digest } = await push(new RegistryClient(login, 'old/app'));
    for (const team of ['a', 'b']) await assert.rejects(relayed(team, 'old/app').tags(), DENIED);
    const image = `${login.address}/old/app@${digest}`;
    await cluster.admin.services.apply([{ name: 'old/app', role: 'a', instances: 0, image }]);
    await assert.rejects(push(relayed('b', 'old/app')), DENIED);
    await push(relayed('a', 'old/app'));
  });

  it('replace no image of a service that they could not deploy, also with tepui:deploy', async () => {
    const { digest } = await push(relayed('ci', 'tools/app', 'a'));
    const admins = { role: 'a', instances: 0, uris: [{ uri: '/etc/hostname' }] };
    const repository = `${login.address}/tools/app`;
    await cluster.admin.services.apply([{ ...admins, name: 'pinned', image: `${repository}@${digest}` }]);
    await push(relayed('ci', 'tools/app', 'a'));
    for (const [name, image] of [
      ['by-tag', repository],
      ['tools/app', `${repository}@${digest}`],
    ] as const) {
      await cluster.admin.services.apply([{ ...admins, name, image }]);
      for (const caller of ['ci', 'a'])
        await assert.rejects(
          push(relayed(caller, 'tools/app', 'a')),
          new RegExp(`service ${name} gets its image`),
        );
      await cluster.admin.services.apply([{ ...admins, name, image: '127.0.0.1:1/none' }]);
    }
  });

  it("deploy their last build, and an admin does not deploy another role's build unawares", async () => {
    const { digest } = await push(relayed('b', 'site/app'));
    const admin = cluster.bootstrap.token;
    assert.match((await apply(admin, 'site', '--role', 'a')).stderr, /does not belong to the role a/);
    const applied = await apply(tokens.b, 'site');
    assert.equal(applied.code, 0, applied.stderr);
    assert.equal((await cluster.admin.services.get('site/app')).spec!.image!.split('@')[1], digest);
  });

  it('lose a repository when an admin moves its project to another role, but not by a dry run', async () => {
    const admin = cluster.bootstrap.token;
    assert.equal((await apply(admin, 'site', '--role', 'a', '--dry-run')).code, 0);
    await assert.rejects(relayed('a', 'site/app').tags(), DENIED);
    const moved = await apply(admin, 'site', '--role', 'a');
    assert.equal(moved.code, 0, moved.stderr);
    assert.deepEqual(await relayed('a', 'site/app').tags(), ['latest']);
    await assert.rejects(relayed('b', 'site/app').tags(), DENIED);
  });
});
