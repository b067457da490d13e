// Tags: slow, ci
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { FileReference, Operator } from '../../../../lib/client/index.js';
import { FileClient } from '../../../../lib/client/internal/index.js';
import type { Policy } from '../../../../lib/protocol/auth/index.js';
import {
  registriesService,
  softwareService,
  softwareUri,
  storedUploadUri,
  uploadsService,
  volumesService,
} from '../../../../lib/protocol/wire/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { SecuredCluster } from './support/secured-cluster.js';
import { TeamFramework } from './support/team.js';

const DENIED = { code: 'PERMISSION_DENIED' };
const MISSING = { code: 'SOFTWARE_MISSING' };
/** No test pulls from it. */
const REGISTRY = '127.0.0.1:1';
const { getSoftware, writeSoftware } = softwareService.methods;
const { assignRepository, getRegistryLogin, removeRegistry, trustRegistry } = registriesService.methods;

function policyOf(team: string): Policy {
  const actions = ['framework', 'service.*', 'job.*'];
  const rules = [{ actions, roles: [team], rootInImages: true }, { actions: ['registry.push'] }];
  return { name: team, team, rules };
}

describe("another team's archives, uploads and images", () => {
  let cluster: SecuredCluster;
  /** Ann and Amy are in the team a, and Bob is in b. */
  let ann: Operator, amy: Operator, bob: Operator;
  let ofBob: TeamFramework;
  let count = 0;

  /** Stores a service without instances, and resolves with its name. */
  async function apply(caller: Operator, role: string, spec: object, name = `s${count++}`): Promise<string> {
    await caller.services.apply([{ name, role, instances: 0, command: 'true', ...spec }]);
    return name;
  }

  async function sendArchive(caller: Operator, data = randomBytes(64)) {
    const sha256 = createHash('sha256').update(data).digest('hex');
    await caller.invoke(writeSoftware, { sha256, size: data.length, data });
    return { sha256, data, uri: softwareUri('archive.bin', sha256) };
  }

  const fetching = (value: string) => ({ command: { value: 'sleep 600', uris: [{ value }] } });

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent();
    await cluster.put(policyOf('a'), policyOf('b'));
    const bobs = await cluster.token('bob', ['b']);
    ann = cluster.operator(await cluster.token('ann', ['a']));
    amy = cluster.operator(await cluster.token('amy', ['a']));
    bob = cluster.operator(bobs);
    ofBob = new TeamFramework({ ...cluster.connection(bobs), name: 'of-bob', roles: ['b'] });
    await ofBob.framework.start();
    const login = { address: REGISTRY, manager: 'package:registry', username: 'tepui', password: 'secret' };
    await cluster.admin.invoke(trustRegistry, login);
  });

  after(async () => {
    await ofBob.framework.close();
    await cluster.stop();
  });

  it('a checksum shows no archive, and does not stand for its bytes', async () => {
    const { sha256, data } = await sendArchive(ann);
    assert.deepEqual(
      await bob.invoke(getSoftware, { sha256 }),
      await bob.invoke(getSoftware, { sha256: '0'.repeat(64) }),
    );
    assert.equal((await bob.invoke(writeSoftware, { sha256, size: data.length })).stored, 0);
    assert.equal((await amy.invoke(writeSoftware, { sha256, size: data.length })).stored, data.length);
  });

  it('a spec or task gets an archive only once its team has sent the bytes, in any spelling', async () => {
    const { uri, sha256, data } = await sendArchive(ann);
    await apply(amy, 'a', { uris: [{ uri }] });
    await assert.rejects(apply(bob, 'b', { uris: [{ uri }] }), MISSING);
    const sidecars = [{ name: 'side', command: 'true', uris: [{ uri }] }];
    await assert.rejects(apply(bob, 'b', { sidecars }), MISSING);
    for (const value of [uri, ` software://a/b#SHA256=${sha256.toUpperCase()}`])
      await assert.rejects(ofBob.run(`t${count++}`, {}, fetching(value)), MISSING);
    await sendArchive(bob, data);
    await apply(bob, 'b', { uris: [{ uri }] });
    await ofBob.run('sent', {}, fetching(uri));
    await apply(amy, 'a', { uris: [{ uri }] });
  });

  it('a spec cannot wait for an archive that another team will send, but a dry run precedes the sending', async () => {
    const uris = [{ uri: softwareUri('later.tar', 'f'.repeat(64)) }];
    await assert.rejects(apply(bob, 'b', { uris }), MISSING);
    await bob.services.apply([{ name: 'later', role: 'b', command: 'true', uris }], { dryRun: true });
  });

  it("a team changes a spec that has an admin's archive", async () => {
    const { uri, sha256, data } = await sendArchive(cluster.admin);
    const name = await apply(cluster.admin, 'b', { uris: [{ uri }] });
    assert.equal((await bob.invoke(getSoftware, { sha256 })).size, data.length);
    await apply(bob, 'b', { uris: [{ uri }], mem: 64 }, name);
    await assert.rejects(apply(ann, 'a', { uris: [{ uri }] }), MISSING);
  });

  it("an upload's id gives its files only to the team that sent them", async () => {
    const id = randomBytes(16).toString('hex');
    await ann.invoke(uploadsService.methods.writeUpload, { id, size: 4, data: randomBytes(4) });
    const bundle = { sha256: 'a'.repeat(64), upload: id };
    await apply(amy, 'a', { bundle });
    await assert.rejects(apply(bob, 'b', { bundle }), DENIED);
    const job = { kind: 'job', name: 'job', role: 'b', command: 'true', manual: true, upload: id } as const;
    await assert.rejects(bob.services.apply([job]), DENIED);
    await assert.rejects(
      ofBob.run('upload', {}, fetching(`upload://${id}#sha256=${'0'.repeat(64)}`)),
      DENIED,
    );
  });

  it("a stored directory's checksum gives its files only to the team that sent them", async () => {
    const directory = tempDirectory();
    fs.writeFileSync(path.join(directory.path, 'data'), randomBytes(5000));
    const upload = async (name: string, team: string): Promise<FileReference> => {
      const client = new FileClient(cluster.connection(await cluster.token(name, [team])));
      return client.upload(directory.path).finally(() => client.close());
    };
    try {
      const uris = [storedUploadUri(await upload('ann', 'a'))];
      const task = { command: { value: 'test -s data && exec sleep 600', uris } };
      await assert.rejects(ofBob.run('foreign-directory', {}, task), { code: 'FILE_MISSING' });
      await upload('bob', 'b');
      await ofBob.run('own-directory', {}, task);
    } finally {
      directory.remove();
    }
  });

  it("the registry's password is for admins, and not for those who only push", async () => {
    for (const policy of ['tepui:deploy', 'operator', 'a']) {
      const caller = cluster.operator(await cluster.token('pusher', [policy]));
      await assert.rejects(caller.invoke(getRegistryLogin, { address: REGISTRY }), DENIED);
    }
  });

  describe('an image that was deployed before repositories had roles', () => {
    const image = `${REGISTRY}/shop/app@sha256:${'1'.repeat(64)}`;

    before(() => apply(cluster.admin, 'a', { image }, 'shop/app'));

    it('stays with the role of its service, with all its tags', async () => {
      await apply(ann, 'a', { image, mem: 64 }, 'shop/app');
      await apply(ann, 'a', { image: `${REGISTRY}/shop/app:2` });
    });

    it('is refused to another team, by tag or digest, in a spec, a sidecar, a task or an inspection', async () => {
      for (const one of [image, `${REGISTRY}/shop/app`, `${REGISTRY}/unused/app`]) {
        await assert.rejects(apply(bob, 'b', { image: one }), DENIED);
        await assert.rejects(apply(bob, 'b', { sidecars: [{ name: 'side', image: one }] }), DENIED);
        await assert.rejects(ofBob.run(`t${count++}`, { image: one }), DENIED);
        const container = { type: 'DOCKER', docker: { image: one } } as const;
        await assert.rejects(ofBob.run(`t${count++}`, {}, { container }), DENIED);
        const inspection = bob.invoke(volumesService.methods.listImageVolumes, { image: one, role: 'b' });
        await assert.rejects(inspection, DENIED);
      }
    });

    it('runs in the role to which an admin has lent it, which gets no other tag', async () => {
      const name = await apply(cluster.admin, 'b', { image });
      await apply(bob, 'b', { image, mem: 64 }, name);
      await assert.rejects(apply(bob, 'b', { image: `${REGISTRY}/shop/app:2` }), DENIED);
      await apply(ann, 'a', { image: `${REGISTRY}/shop/app:3` });
    });

    it('is assigned to another role only by a caller who has both', async () => {
      const request = { address: REGISTRY, repository: 'shop/app', role: 'b' };
      for (const caller of [ann, bob]) await assert.rejects(caller.invoke(assignRepository, request), DENIED);
      await assert.rejects(bob.invoke(assignRepository, { ...request, repository: 'unused/app' }), DENIED);
      const line = ['registries', 'assign', `${REGISTRY}/shop/app`, '--role', 'b'];
      assert.match((await cluster.cli(cluster.bootstrap.token, ...line)).stdout, /belongs to the role b/);
      await apply(bob, 'b', { image: `${REGISTRY}/shop/app:4` });
      await assert.rejects(apply(ann, 'a', { image: `${REGISTRY}/shop/app:4` }), DENIED);
    });
  });

  it('a framework launches the images of its role only', async () => {
    const assign = (role: string) =>
      cluster.admin.invoke(assignRepository, { address: REGISTRY, repository: 'batch', role });
    const launch = () => ofBob.run(`t${count++}`, { image: `${REGISTRY}/batch` });
    await assign('b');
    await assert.rejects(launch(), /is TASK_FAILED/);
    await assign('a');
    await assert.rejects(launch(), DENIED);
  });

  it('a framework launches more of what it runs, although its team does not hold that', async () => {
    const colleague = cluster.operator(await cluster.token('ben', ['b']));
    const [running, other] = [await sendArchive(colleague), await sendArchive(colleague)];
    await ofBob.run('first', {}, fetching(running.uri));
    await cluster.put({ ...policyOf('b'), team: 'renamed' });
    await ofBob.run('second', {}, fetching(running.uri));
    await assert.rejects(ofBob.run('third', {}, fetching(other.uri)), MISSING);
  });

  describe('a registry that has moved or is removed', () => {
    it("still has the images in the agents' caches closed", async () => {
      const moved = {
        address: '127.0.0.1:2',
        manager: 'package:registry',
        username: 'tepui',
        password: 'new',
      };
      await cluster.admin.invoke(trustRegistry, moved);
      for (const address of [REGISTRY, moved.address]) {
        await cluster.admin.invoke(removeRegistry, { address });
        await assert.rejects(apply(bob, 'b', { image: `${address}/batch:3` }), DENIED);
      }
    });
  });
});
