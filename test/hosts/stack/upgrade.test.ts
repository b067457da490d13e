// Tags: slow, release
import { installHostTools } from '../../../bench/idle/tepui.js';
import { runNetworkSuite } from '../root/network/run-suite.js';
import { RECENT_RELEASES } from '../../compat/upgrade/release.js';

for (const [version, build] of RECENT_RELEASES)
  describe(`the upgrade of hosts with containers from ${version}, in namespaces of their own`, function () {
    this.timeout(1_200_000);

    for (const name of ['upgrade-suite', 'compose-upgrade-suite'])
      it(`passes the tests of support/${name}.ts`, () => {
        installHostTools();
        const suite = new URL(`./support/${name}.js`, import.meta.url);
        return runNetworkSuite(suite, [`OLD_PROGRAM=${build()}`, `OLD_VERSION=${version}`]);
      });
  });
