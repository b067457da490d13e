import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { CONTAINER_SETTINGS } from '../../../../lib/agent/common/container-settings.js';
import { imageSourceOf } from '../../../../lib/agent/images/store/source.js';
import { ImageStore } from '../../../../lib/agent/images/store/store.js';
import { directoriesIn } from '../../../../lib/agent/common/names.js';
import { parseContainerSpec, registriesService } from '../../../../lib/protocol/wire/index.js';
import { ServiceClient } from '../../../unit/platform/orchestrator/support/service-client.js';
import { eventually } from '../../../support/eventually.js';
import { LoneMaster } from '../../../support/lone-master.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { TepuiProcess, logTail, tepui } from '../../../support/tepui-process.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';

const WAIT_MS = 120_000;
const containers = { registries: [{ host: REGISTRY, insecure: true, ...ACCOUNT }] };

describe('images that are fetched beforehand', function () {
  this.timeout(3 * WAIT_MS);
  const scratch = tempDirectory();
  const at = (name: string): string => path.join(scratch.path, name);
  const registry = new Registry(at('registry'));
  const agents: TepuiProcess[] = [];
  const imagesOn = (id: string): number => directoriesIn(at(`${id}/meta/image-cache/layered`)).length;
  let master: LoneMaster;
  let client: ServiceClient;

  function startAgent(id: string, more: object = {}): void {
    const config = {
      id,
      hostname: id,
      dataDir: at(id),
      masters: [master.address],
      listen: { http: 'off' },
      containers: { registries: [{ host: REGISTRY, insecure: true }] },
    };
    fs.writeFileSync(at(`${id}.yaml`), stringify({ ...config, ...more }));
    agents.push(new TepuiProcess(['agent', '--config', at(`${id}.yaml`)]));
  }

  before(async () => {
    await registry.start();
    master = await LoneMaster.in(scratch.path);
    await master.start();
    client = new ServiceClient([master.address]);
    await client.operator.invoke(registriesService.methods.addPullLogin, {
      address: REGISTRY,
      ...ACCOUNT,
      roles: ['*'],
    });
    startAgent('first');
  });

  after(async () => {
    client.operator.close();
    await Promise.all(agents.map((agent) => agent.end('SIGINT')));
    await master.end();
    registry.stop();
    scratch.remove();
  });

  it('stay in a full cache, and go last when the disk is low', async () => {
    const settings = { ...CONTAINER_SETTINGS, ...containers, imageCacheMb: 1 };
    const source = (name: string) =>
      imageSourceOf(parseContainerSpec({ type: 'DOCKER', docker: { image: registry.push(name) } }), settings);
    const [kept, other] = [source('kept'), source('other')];
    const store = new ImageStore(at('cache'), settings, quiet);
    const { signal } = new AbortController();
    const stored = (): boolean[] => [store.has(kept), store.has(other)];
    store.recover([]);
    store.keep([kept, other]);
    assert.equal(store.hasSpace(), true);
    await store.prefetch(kept, signal);
    await store.acquire('container', other, false, signal);
    store.release('container');
    assert.deepEqual([...stored(), store.hasSpace()], [true, true, false]);
    store.keep([kept]);
    await store.reclaim();
    assert.deepEqual(stored(), [true, false]);
    await store.reclaim();
    assert.deepEqual(stored(), [false, false]);
  });

  it('reach a standby agent, unless its disk is low', async () => {
    await client.apply({
      name: 'web',
      image: registry.push('web'),
      pull: 'always',
      command: 'exec sleep 1000',
      stopGrace: 0,
    });
    await client.healthy('web');
    const { bavail, bsize } = fs.statfsSync(scratch.path);
    startAgent('low', { diskPressure: { minFreeMb: Math.round((bavail * bsize) / 2 ** 21) } });
    await eventually(
      () => /low on space.*fetches no images/.test(logTail(at('low'))),
      WAIT_MS,
      'it logs why',
      200,
    );
    startAgent('standby');
    await eventually(() => imagesOn('standby') === 1, WAIT_MS, 'it has the image', 200);
    assert.equal(imagesOn('low'), 0);
  });

  it('let a moved instance start while the registry is down', async () => {
    registry.stop();
    const { code, stderr } = await tepui(['agents', 'drain', 'first', '--masters', master.address]);
    assert.equal(code, 0, stderr);
    const { instances } = await client.until('web', (web) => web.instances.length === 1 && web.ready === 1);
    assert.equal(instances[0]!.host, 'standby');
  });
});
