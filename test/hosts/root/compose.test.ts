import { debianPackages } from '../../support/debian-packages.js';
import { runNetworkSuite } from './network/run-suite.js';

describe('Compose files, in namespaces of their own', function () {
  this.timeout(600_000);

  it('passes the tests of compose/dev-suite.ts', () =>
    runNetworkSuite(new URL('./compose/dev-suite.js', import.meta.url)));

  it('passes the tests of compose/data-suite.ts', () =>
    runNetworkSuite(new URL('./compose/data-suite.js', import.meta.url)));

  it('passes the tests of compose/defaults-suite.ts', () =>
    runNetworkSuite(new URL('./compose/defaults-suite.js', import.meta.url)));

  it('passes the tests of compose/image-volumes-suite.ts', () =>
    runNetworkSuite(new URL('./compose/image-volumes-suite.js', import.meta.url)));

  it('passes the tests of compose/host-suite.ts', () =>
    runNetworkSuite(new URL('./compose/host-suite.js', import.meta.url)));

  it('passes the tests of compose/network-suite.ts', () => {
    debianPackages('bind9-dnsutils');
    return runNetworkSuite(new URL('./compose/network-suite.js', import.meta.url));
  });

  it('passes the tests of compose/ports-suite.ts', () =>
    runNetworkSuite(new URL('./compose/ports-suite.js', import.meta.url)));
});
