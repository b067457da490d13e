import path from 'node:path';
import { CACHE } from '../../compat/frameworks/install.js';
import { runNetworkSuite } from '../root/network/run-suite.js';
import { TEPUI } from '../../support/tepui-process.js';
import { buildRelease } from '../../compat/upgrade/release.js';
import { installTools } from './support/tools.js';

function rebuildFrom(program: string): Promise<void> {
  installTools();
  const suite = new URL('./support/rebuild-suite.js', import.meta.url);
  return runNetworkSuite(suite, [`XDG_CACHE_HOME=${path.dirname(CACHE)}`, `FIRST_PROGRAM=${program}`]);
}

describe('tepui init --from-backup, on hosts in namespaces', function () {
  this.timeout(1_200_000);

  it('passes the tests of support/rebuild-suite.ts', () => rebuildFrom(TEPUI));

  for (const version of ['0.3.0', '0.4.0', '0.5.0', '0.6.0'] as const)
    it(`passes them with the backups of a cluster of ${version}`, () => rebuildFrom(buildRelease(version)));
});
