import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { LIST_PACKAGES, PLAN_INSTALL } from '../../../../lib/platform/packages/form/tasks/index.js';
import { catalogNames } from '../../../../lib/platform/packages/index.js';
import { ANNOTATION, type PackageInstallation } from '../../../../lib/platform/packages/installation.js';
import { decodeSpec, encodeSpec } from '../../../../lib/workloads/spec/index.js';
import type { api } from '../../../../lib/protocol/wire/index.js';

const ARCHIVE = `/srv/kafka.tar#sha256=${'0'.repeat(64)}`;
const KAFKA = {
  package_name: 'kafka',
  name: 'queue',
  settings: ['brokers=1'],
  archives: [`kafka=${ARCHIVE}`],
  stage: 0,
};

function plan(
  request: Partial<api.PlanInstallRequest>,
  services: api.ServiceStatus[] = [],
  stored: string[] = [],
): api.InstallPlan {
  return PLAN_INSTALL.run({
    request: { ...KAFKA, ...request },
    clusterId: 'c',
    principal: 'ann',
    stored,
    services,
  });
}

describe("a package for the web UI's form", () => {
  it('is one of the catalogue, with its parameters', () => {
    const packages = LIST_PACKAGES.run(null);
    assert.deepEqual(
      packages.map(({ name }) => name),
      catalogNames(),
    );
    const { parameters } = packages.find(({ name }) => name === 'kafka')!;
    const fallback = (key: string) => parameters.find(({ name }) => name === key)!.default_value;
    assert.deepEqual([fallback('brokers'), fallback('replicas')], ['3', '']);
  });

  it('names the archives that it lacks, or says that it needs the command line', () => {
    assert.deepEqual([plan({ archives: [] }).software, plan({ archives: [] }).specs], [['kafka'], []]);
    assert.match(plan({ settings: ['metadata=zookeeper'] }).needs_cli, /ZooKeeper/);
  });

  it('names the tokens and certificates to generate, and records them for the uninstallation', () => {
    const { tokens, certificates, specs } = plan({});
    const record = JSON.parse(
      decodeSpec(plan({ stage: 1 }).specs[0]!).annotations[ANNOTATION]!,
    ) as PackageInstallation;
    assert.deepEqual(tokens, ['packages/queue/password']);
    assert.deepEqual(
      [record.generatedSecrets, Object.values(decodeSpec(specs[0]!).secrets)],
      [[...tokens, 'packages/queue/tls'], tokens],
    );
    assert.deepEqual(Object.keys(certificates), ['packages/queue/tls']);
    assert.match(plan({ package_name: 'lb', settings: [], archives: [] }).needs_cli, /credentials/);
  });

  it("needs no archive that the masters keep for an admin's or the caller's installation", () => {
    const sha256 = '1'.repeat(64);
    const uri = `software://kafka.tar#sha256=${sha256}`;
    const { specs, manager } = plan({ stage: 1 });
    const spec = decodeSpec(specs[0]!);
    const record = JSON.parse(spec.annotations[ANNOTATION]!) as PackageInstallation;
    const archives = { kafka: { ...record.archives['kafka'], uri, platform: 'noarch' } };
    const json = encodeSpec({
      ...spec,
      annotations: { [ANNOTATION]: JSON.stringify({ ...record, archives }) },
    });
    const second = (author: string | undefined, stored = [sha256]) => {
      const first = { name: spec.name, manager, spec_json: json, restricted_author: author };
      return plan({ name: 'second', archives: [] }, [first as unknown as api.ServiceStatus], stored);
    };
    assert.equal(decodeSpec(second(undefined).specs[0]!).uris[0]!.uri, uri);
    assert.deepEqual(
      [second('ann'), second('bob'), second(undefined, [])].map(({ software }) => software),
      [[], ['kafka'], ['kafka']],
    );
  });

  it('makes the master read neither a directory nor an archive', () => {
    const directory = fileURLToPath(new URL('../../../../../catalog/kafka', import.meta.url));
    assert.throws(() => plan({ package_name: directory }), /and no other package/);
    assert.throws(() => plan({ archives: ['kafka=/srv/kafka.tar'] }), /#sha256=CHECKSUM/);
  });

  it('is installed in stages, which can be repeated only with the same settings', () => {
    const first = plan({ stage: 1 });
    const spec = decodeSpec(first.specs[0]!);
    assert.deepEqual([spec.name, spec.uris[0]!.uri, first.last], ['queue/broker', ARCHIVE, false]);
    const ports = spec.ports.map(({ name }, i) => ({ name, port: 31_000 + i }));
    const running = {
      name: spec.name,
      spec_json: first.specs[0]!,
      manager: first.manager,
      desired: 1,
      instances: [{ ip: '192.0.2.7', ports }],
    } as unknown as api.ServiceStatus;
    const second = plan({ stage: 2 }, [running]);
    assert.deepEqual([second.specs[0], second.last], [first.specs[0], true]);
    assert.throws(() => plan({ settings: ['brokers=2'] }, [running]), /queue is already installed/);
  });
});
