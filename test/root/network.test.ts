import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { debianPackages } from '../support/debian-packages.js';
import { runInBox } from './images/box.js';

const MOCHA = fileURLToPath(new URL('../../../node_modules/.bin/mocha', import.meta.url));
const OPTIONS = ['--no-config', '--exit', '--forbid-only', '--bail', '--timeout', '300000'];

describe('the cluster network, in namespaces of its own', function () {
  this.timeout(1_500_000);

  before(() => {
    const images = ['runc', 'skopeo', 'umoci', 'docker-registry', 'busybox-static'];
    debianPackages(
      'containernetworking-plugins',
      'iproute2',
      'nftables',
      'iptables',
      'haproxy',
      'curl',
      ...images,
    );
  });

  for (const suite of ['dev', 'hosts']) {
    it(`passes the tests of network/${suite}-suite.ts`, async () => {
      const file = fileURLToPath(new URL(`./network/${suite}-suite.js`, import.meta.url));
      assert.equal(await runInBox([process.execPath, MOCHA, ...OPTIONS, file]), 0);
    });
  }
});
