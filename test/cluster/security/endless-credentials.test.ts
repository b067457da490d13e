// Tags: slow, ci
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { tempDirectory } from '../../support/temp-directory.js';
import { TEPUI } from '../../support/tepui-process.js';

describe('a credential that never ends', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let address: string;
  const server = createServer((socket) => socket.destroy());

  before(async () => {
    directory = tempDirectory();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => {
    server.close();
    directory.remove();
  });

  for (const line of [
    'context add a --masters $TEPUI_MASTERS --token @/dev/zero',
    'status --token @/dev/stdin',
    'status --ca /dev/zero',
    'backups configure --repository /backups --password @/dev/zero',
    'backups configure --repository /backups --env-file /dev/zero',
    'notifications add a --webhook @/dev/zero',
    'secrets set a',
    'secrets set a --file /dev/zero',
    'keys import -',
    'zk ls / --auth-file /dev/zero',
    'import marathon http://$TEPUI_MASTERS --out specs --user a --password @/dev/zero',
  ])
    it(`is refused by ${line} within 1 GB of memory`, () => {
      const script = `ulimit -d 1000000 && exec "$0" -- "$1" ${line} </dev/zero`;
      const { status, stderr } = spawnSync('/bin/sh', ['-c', script, process.execPath, TEPUI], {
        cwd: directory.path,
        env: { HOME: directory.path, TEPUI_MASTERS: address, TEPUI_ZK_SERVERS: address },
        encoding: 'utf8',
      });
      assert.match(stderr, /(?:1 MiB|1048576 bytes), the limit/);
      assert.equal(status, 2);
    });
});
