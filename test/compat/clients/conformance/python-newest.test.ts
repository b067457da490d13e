// Tags: slow
import { DevCluster } from '../../../support/dev-cluster.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { clusterVariables, runPythonTests } from './python-tests.js';
import { newestPython } from './python-tools.js';

describe('the Python client on Python 3.14, with a cluster', function () {
  this.timeout(900_000);
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: DevCluster;
  let env: NodeJS.ProcessEnv;

  before(async () => {
    directory = tempDirectory();
    cluster = await DevCluster.start({ masters: 1, agents: 2, secure: true });
    env = await clusterVariables(cluster, directory.path);
  });

  after(async () => {
    await cluster?.stop();
    directory.remove();
  });

  it('passes all its own tests', async () => {
    await runPythonTests(newestPython(), ['discover'], env);
  });

  it('gives Dask the answers of a local run, although its tasks share no temporary directory', async () => {
    await runPythonTests(newestPython('dask[dataframe]==2027.1.0'), ['dask_suite/test_dask.py'], env);
  });
});
