import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { DiskIsolator, type VolumeLimit } from '../../../../../lib/agent/tasks/isolation/disk.js';
import type { IsolationSettings } from '../../../../../lib/agent/tasks/isolation/settings.js';
import type { Container } from '../../../../../lib/agent/tasks/isolation/types.js';
import { eventually } from '../../../../support/eventually.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('the message about a full volume', () => {
  let directory: ReturnType<typeof tempDirectory>;
  before(() => {
    directory = tempDirectory();
    for (const name of ['sandbox', 'volume']) fs.mkdirSync(`${directory.path}/${name}`);
    fs.writeFileSync(`${directory.path}/volume/file`, randomBytes(2 << 20));
  });
  after(() => directory.remove());

  for (const [id, containerPath, shown] of [
    ['shop_volumes_db-0.1a', 'volumes/shop_volumes_db', 'shop/volumes/db'],
    ['db-0.1a', 'volumes/my_data', 'volumes/my_data'],
  ])
    it(`calls the volume at ${containerPath} ${shown}`, async () => {
      const volume = {
        volume: { id },
        containerPath,
        directory: `${directory.path}/volume`,
        limitMb: 1,
      } as VolumeLimit;
      const settings = { enforce: true, diskCheckMs: 1000 } as IsolationSettings;
      const disk = new DiskIsolator(
        settings,
        { wallMs: () => 0, monotonicMs: () => 0 },
        quiet,
        () => [],
        () => [volume],
        () => {},
      );
      const container = { sandbox: `${directory.path}/sandbox`, tasks: () => [] } as unknown as Container;
      const { message } = await eventually(() => disk.check(container), 20_000);
      assert.ok(message.includes(`the volume ${shown} has`), message);
    });
});
