// Tags: release
import { runNetworkSuite } from '../root/network/run-suite.js';
import { debianPackages } from '../../support/debian-packages.js';
import { buildRelease04 } from '../../compat/upgrade/release.js';

describe('moves of volumes with copies beside release 0.4.0, on hosts in namespaces', function () {
  this.timeout(900_000);

  it('passes the tests of support/mixed-moves-suite.ts', () => {
    debianPackages('btrfs-progs');
    const suite = new URL('./support/mixed-moves-suite.js', import.meta.url);
    return runNetworkSuite(suite, [`OLD_PROGRAM=${buildRelease04()}`]);
  });
});
