import path from 'node:path';
import { SOFTWARE_DIR } from '../../compat/catalog/cluster.js';
import { condaPackage, runTool } from '../../compat/frameworks/install.js';
import { debianPackages } from '../../support/debian-packages.js';
import { runNestedSuite } from '../../support/nested-suite.js';
import { TEPUI } from '../../support/dev-cluster.js';

/** The suite's network has no route out, so everything is installed before. */
async function runSuite(name: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
  debianPackages('iproute2');
  const file = new URL(`./support/${name}-suite.js`, import.meta.url);
  await runNestedSuite(file, { timeoutMs: 900_000, env, flags: ['--bail'] });
}

function runPackageSuite(name: string): Promise<void> {
  debianPackages('python3', 'python3-pip');
  runTool(process.execPath, [TEPUI, 'catalog', 'fetch', name, '--software-dir', SOFTWARE_DIR]);
  return runSuite(name);
}

describe('on two agents with three masters', () => {
  it('Open MPI passes the tests of support/mpi-suite.ts', () => {
    debianPackages(
      'containernetworking-plugins',
      'nftables',
      'iptables',
      'conntrack',
      'openmpi-bin',
      'python3-mpi4py',
    );
    return runSuite('mpi');
  });

  it('PyTorch passes the tests of support/pytorch-suite.ts', () =>
    runSuite('pytorch', { PYTHON: path.join(condaPackage('pytorch-cpu=2.14.1'), 'python3') }));

  it('Ray passes the tests of support/ray-suite.ts', () => runPackageSuite('ray'));

  it('Dask passes the tests of support/dask-suite.ts', () => runPackageSuite('dask'));
});
