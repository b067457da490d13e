import { debianPackages } from '../../support/debian-packages.js';
import { runNestedSuite } from '../../support/nested-suite.js';

describe('the guide "Run a pipeline", in namespaces and cgroups of its own', function () {
  this.timeout(400_000);

  it('passes the tests of images/search-suite.ts', async () => {
    const tools = ['runc', 'crun', 'skopeo', 'umoci', 'containernetworking-plugins', 'iptables'];
    debianPackages(...tools, 'catatonit', 'docker-registry', 'busybox-static', 'iproute2', 'python3');
    await runNestedSuite(new URL('./images/search-suite.js', import.meta.url), { timeoutMs: 180_000 });
  });
});
