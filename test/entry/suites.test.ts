import { runNetworkSuite } from '../root/network/run-suite.js';
import { debianPackages } from '../support/debian-packages.js';

describe('how clients enter a cluster, on hosts in namespaces', function () {
  this.timeout(1_200_000);

  before(() => debianPackages('keepalived'));

  for (const name of ['floating', 'package'])
    it(`passes the tests of support/${name}-suite.ts`, () =>
      runNetworkSuite(new URL(`./support/${name}-suite.js`, import.meta.url)));
});
