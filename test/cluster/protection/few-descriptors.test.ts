// Tags: slow
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { eventually } from '../../support/eventually.js';
import { LoneMaster } from '../../support/lone-master.js';
import { tempDirectory } from '../../support/temp-directory.js';

const DESCRIPTORS = 200;
/** LevelDB needs some for new files. */
const SPARE = 30;

describe('a master with few file descriptors', function () {
  this.timeout(120_000);
  const directory = tempDirectory();
  let master: LoneMaster;
  afterEach(() => master.end());
  after(() => directory.remove());

  it('keeps some for its disk when clients open more connections than there are', async () => {
    master = await LoneMaster.in(directory.path);
    await master.start(`ulimit -n ${DESCRIPTORS}`);
    const [host, port] = master.address.split(':');
    let open = DESCRIPTORS;
    const sockets = Array.from({ length: open }, () =>
      connect({ host: host!, port: Number(port) })
        .on('error', () => undefined)
        .on('close', () => open--)
        .resume(),
    );
    await eventually(() => Promise.resolve(open < DESCRIPTORS), 30_000, 'a connection that is closed');
    const taken = readdirSync(`/proc/${master.process!.pid}/fd`).length;
    assert.ok(taken <= DESCRIPTORS - SPARE, `${taken} of ${DESCRIPTORS} are taken`);
    for (const socket of sockets) socket.destroy();
  });
});
