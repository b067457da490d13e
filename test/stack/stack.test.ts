import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { runInBox } from '../root/images/box.js';
import { debianPackages } from '../support/debian-packages.js';
import { buildImages } from './support/images.js';

const MOCHA = fileURLToPath(new URL('../../../node_modules/.bin/mocha', import.meta.url));
const SUITE = fileURLToPath(new URL('./support/stack-suite.js', import.meta.url));

describe('nginx, an application and PostgreSQL on three hosts', function () {
  this.timeout(2_400_000);

  it('pass the tests of support/stack-suite.ts, in namespaces of their own', async () => {
    const network = ['containernetworking-plugins', 'iproute2', 'nftables', 'iptables', 'conntrack'];
    debianPackages(...network, 'runc', 'skopeo', 'umoci', 'docker-registry');
    const mocha = [MOCHA, '--no-config', '--exit', '--forbid-only', '--bail', '--timeout', '900000', SUITE];
    assert.equal(await runInBox(['env', `IMAGES=${buildImages()}`, process.execPath, ...mocha]), 0);
  });
});
