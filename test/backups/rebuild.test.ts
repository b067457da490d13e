import path from 'node:path';
import { CACHE } from '../frameworks/install.js';
import { runNetworkSuite } from '../root/network/run-suite.js';
import { installTools } from './support/tools.js';

describe('tepui init --from-backup, on hosts in namespaces', function () {
  this.timeout(1_200_000);

  it('passes the tests of support/rebuild-suite.ts', () => {
    installTools();
    const suite = new URL('./support/rebuild-suite.js', import.meta.url);
    return runNetworkSuite(suite, [`XDG_CACHE_HOME=${path.dirname(CACHE)}`]);
  });
});
