// Tags: ci
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { hostDevices } from '../../../lib/agent/images/runtime/devices.js';
import { tempDirectory } from '../../support/temp-directory.js';

describe('the devices of a privileged container', () => {
  const dev = tempDirectory();
  after(() => dev.remove());

  it("include those in subdirectories, but no link, and none of the container's own terminals", () => {
    const shared = ['bus/usb/001/002', 'net/tun', 'null', 'vfio/console'];
    for (const name of [...shared, 'console', 'ptmx', 'pts/0', 'shm/planted']) {
      fs.mkdirSync(path.dirname(path.join(dev.path, name)), { recursive: true });
      execFileSync('mknod', [path.join(dev.path, name), 'c', '1', '3']);
    }
    fs.symlinkSync('.', path.join(dev.path, 'loop'));
    fs.symlinkSync('../null', path.join(dev.path, 'net/link'));
    fs.writeFileSync(path.join(dev.path, 'net/file'), '');
    const found = hostDevices(dev.path).map((file) => path.relative(dev.path, file));
    assert.deepEqual(found.sort(), shared);
  });
});
