import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { RestoreDownload } from '../../../lib/agent/data/restores/download.js';
import { restoreWrapper } from '../../../lib/agent/data/restores/untrusted-tree.js';
import { Repository, clusterAccess } from '../../../lib/workloads/restic/index.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { installTools } from './support/tools.js';

describe("an agent's download of a backup", function () {
  this.timeout(600_000);
  let top: string;

  before(() => {
    installTools();
    top = tempDirectory().path;
  });
  after(() => fs.rmSync(top, { recursive: true, force: true }));

  const newDirectory = (): string => fs.mkdtempSync(path.join(top, 'd'));

  it("fails for files that exceed the volume's size, and deletes them", async () => {
    const storage = {
      location: newDirectory(),
      s3_key_id: '',
      s3_secret_key: '',
      s3_region: '',
      ca: '',
      ssh_key: '',
      known_hosts: '',
    };
    const [access, resticDir, from, enclosure] = [
      clusterAccess(storage, 'password'),
      newDirectory(),
      newDirectory(),
      newDirectory(),
    ];
    const repository = new Repository(access, resticDir);
    await repository.createIfMissing();
    fs.writeFileSync(path.join(from, 'large'), randomBytes(2 << 20));
    const { id } = await repository.save({ name: 'v', kind: 'consistent', run: 'r', from });
    const download = new RestoreDownload(enclosure, {
      files: { repository: access, id },
      resticDir,
      maxBytes: 1 << 20,
      privileged: false,
    });
    await download.run();
    assert.throws(() => download.progress(), /more than the volume's size of 1 MB/);
    assert.ok(!fs.existsSync(enclosure));
  });

  it('runs restic where no link leads out of the staging directory', async () => {
    const [inside, outside] = [newDirectory(), newDirectory()];
    fs.symlinkSync(outside, path.join(inside, 'link'));
    const [program, ...args] = [
      ...(await restoreWrapper(inside)),
      'touch',
      `${inside}/plain`,
      `${inside}/link/file`,
    ];
    spawnSync(program, args);
    assert.deepEqual([fs.readdirSync(inside).sort(), fs.readdirSync(outside)], [['link', 'plain'], []]);
  });
});
