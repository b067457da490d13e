// Tags: ci
import { debianPackages } from '../../support/debian-packages.js';
import { runNestedSuite } from '../../support/nested-suite.js';

describe('container images, in namespaces and cgroups of their own', function () {
  this.timeout(900_000);

  before(() => {
    const tools = ['runc', 'crun', 'skopeo', 'umoci', 'containernetworking-plugins', 'iptables'];
    debianPackages(...tools, 'catatonit', 'docker-registry', 'busybox-static', 'iproute2');
    debianPackages('openmpi-bin', 'libopenmpi-dev', 'gcc', 'libc6-dev');
  });

  for (const suite of [
    'agent',
    'limits',
    'cluster',
    'volumes',
    'standby',
    'gangs',
    'gpus',
    'shares',
    'work',
    'tags',
  ]) {
    it(`pass the tests of images/${suite}-suite.ts`, async () => {
      const file = new URL(`./images/${suite}-suite.js`, import.meta.url);
      const only = process.env['IMAGES_GREP'] === undefined ? [] : ['--grep', process.env['IMAGES_GREP']];
      await runNestedSuite(file, { timeoutMs: 180_000, flags: only });
    });
  }
});
