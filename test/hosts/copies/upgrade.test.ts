// Tags: release
import { runNetworkSuite } from '../root/network/run-suite.js';
import { debianPackages } from '../../support/debian-packages.js';
import { RECENT_RELEASES } from '../../compat/upgrade/release.js';

for (const [version, build] of RECENT_RELEASES)
  describe(`the upgrade of volumes with copies from ${version}, on hosts in namespaces`, function () {
    this.timeout(1_400_000);

    it('passes the tests of support/upgrade-suite.ts', () => {
      debianPackages('btrfs-progs', 'restic');
      return runNetworkSuite(new URL('./support/upgrade-suite.js', import.meta.url), [
        `OLD_PROGRAM=${build()}`,
        `OLD_VERSION=${version}`,
      ]);
    });
  });
