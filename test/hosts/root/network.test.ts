import { runNetworkSuite } from './network/run-suite.js';

// The other suites on several hosts take minutes, and are in test/hosts/stack.
describe('the cluster network, in namespaces of its own', function () {
  this.timeout(1_200_000);

  it('passes the tests of network/dev-suite.ts', () =>
    runNetworkSuite(new URL('./network/dev-suite.js', import.meta.url)));

  it('passes the tests of network/listings-suite.ts', () =>
    runNetworkSuite(new URL('./network/listings-suite.js', import.meta.url)));

  it('passes the tests of network/api-suite.ts', () =>
    runNetworkSuite(new URL('./network/api-suite.js', import.meta.url)));

  it('passes the tests of network/reach-suite.ts', () =>
    runNetworkSuite(new URL('./network/reach-suite.js', import.meta.url)));
});
