import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Bundles } from '../../../../lib/agent/images/bundles.js';
import { writeAttachment } from '../../../../lib/agent/images/runtime/bundle.js';
import type { Container } from '../../../../lib/agent/tasks/isolation/types.js';
import type { SpawnOrder } from '../../../../lib/agent/tasks/supervisor/port.js';
import type { PortMapping } from '../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('the removal of a container', () => {
  const order = {} as SpawnOrder;
  let directory: ReturnType<typeof tempDirectory>;

  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  async function isLeftAtNextLaunch(ports: readonly PortMapping[]): Promise<boolean> {
    const bundles = new Bundles(directory.path, quiet);
    const ended = { id: 'ended' } as Container;
    const bundle = bundles.pathOf(ended);
    await bundles.open(ended, order);
    const network = { name: 'n', cniVersion: '0.4.0', plugins: [] };
    const netns = path.join(bundle, 'net');
    writeAttachment(bundle, { containerId: ended.id, name: 'n', netns, network, pluginDirs: [], ports });
    bundles.vacate(ended);
    await bundles.prepare({ id: 'next' } as Container, order);
    const isLeft = fs.existsSync(bundle);
    await bundles.destroy(ended);
    assert.equal(fs.existsSync(bundle), false);
    return isLeft;
  }

  it('holds up the next launch only if the container has published ports', async function () {
    if (process.platform !== 'linux') this.skip();
    assert.equal(await isLeftAtNextLaunch([]), true);
    assert.equal(await isLeftAtNextLaunch([{ host_port: 80, container_port: 80, protocol: 'tcp' }]), false);
  });
});
