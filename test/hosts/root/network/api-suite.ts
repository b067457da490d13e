// Run by ../network.test.ts.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { NetworkSite } from '../../../support/network-site.js';
import { TEPUI } from '../../../support/tepui-process.js';

describe('a job with api in the cluster network', () => {
  const site = new NetworkSite();

  before(() => site.setUp({ colocated: true, agents: 2 }));
  after(() => site.stop());

  it("calls the masters, from a master's host and from another", async () => {
    const file = path.join(site.dir, 'job.json');
    const job = {
      kind: 'job',
      name: 'caller',
      network: 'cluster',
      count: 2,
      constraints: ['hostname UNIQUE'],
      gang: true,
      mem: 256,
      command: `"${process.execPath}" "${TEPUI}" whoami`,
      api: { principal: 'watcher', policies: ['read-only'] },
    };
    fs.writeFileSync(file, JSON.stringify(job));
    await site.tepuiOn(site.hosts[0], 'apply', '-f', file);
    assert.equal(
      (await site.tepuiOn(site.hosts[0], 'logs', 'caller')).match(/principal +watcher/g)?.length,
      2,
    );
  });
});
