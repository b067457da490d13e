import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { LOCAL_FILES, loadProject } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import type { ServiceSpec } from '../../../../../lib/workloads/spec/index.js';
import { composeSpecs, type ComposeAnswers } from '../../../../../lib/workloads/spec-files/read/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const image = 'app:1';

function read(
  services: object,
  answers: ComposeAnswers = {},
): { specs: ServiceSpec[]; warnings: string; notes: string } {
  const scratch = tempDirectory();
  try {
    fs.writeFileSync(path.join(scratch.path, 'compose.yaml'), stringify({ name: 'shop', services }));
    const options = { paths: ['compose.yaml'], workingDirectory: scratch.path, environment: {} };
    const { loaded, warnings, notes } = composeSpecs(loadProject(options, LOCAL_FILES), answers);
    return {
      specs: loaded.map(({ spec }) => spec as ServiceSpec),
      warnings: warnings.join('\n'),
      notes: notes.join('\n'),
    };
  } finally {
    scratch.remove();
  }
}

describe("a Compose file's absolute paths", () => {
  const writer = { image, volumes: ['/srv/shop:/data'] };
  const ties = (services: object): string[] =>
    read(services).specs.flatMap(({ name, sharedVolumes }) =>
      sharedVolumes.map(({ from, readOnly }) => `${name} ${readOnly ? 'reads' : 'writes'} ${from}`),
    );

  it('tie a writer and its readers to one host', () => {
    const backup = { image, volumes: ['/srv/shop/db:/db:ro'] };
    const other = {
      image,
      volumes: ['/srv/shopping:/a:ro', '/etc/localtime:/etc/localtime', '/dev/log:/dev/log'],
    };
    assert.deepEqual(ties({ backup, other, writer }), [
      'shop/backup reads shop/volumes/host-paths',
      'shop/writer writes shop/volumes/host-paths',
    ]);
  });

  it('tie services with different constraints to a host each', () => {
    const on = (host: string) => ({
      ...writer,
      deploy: { placement: { constraints: [`node.hostname == ${host}`] } },
    });
    const [a, b, c] = ties({ a: on('one'), b: on('two'), c: on('one') }).map((line) => line.split(' ')[2]);
    assert.notEqual(a, b);
    assert.equal(a, c);
  });

  it('tie a writer that is not stateful', () => {
    assert.equal(ties({ web: { ...writer, 'x-tepui': { stateful: false } } }).length, 1);
  });

  it('get no volume that could take an untied service away from them', () => {
    const answers = { unanchored: ['shop/writer'], imageVolumes: { 'shop/writer': ['/cache'] } };
    assert.deepEqual(read({ writer }, answers).specs[0]!.sharedVolumes, []);
  });

  it('tie no service that is meant for several hosts', () => {
    for (const keys of [
      { deploy: { mode: 'global' } },
      { deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } } },
      { 'x-tepui': { sharedVolumes: null } },
    ])
      assert.deepEqual(
        read({ web: { ...writer, ...keys } }).specs.map(({ name }) => name),
        ['shop/web'],
      );
  });
});

describe("Traefik's labels", () => {
  const routed = (rule: string, ...more: string[]) => ({
    image,
    labels: [
      `traefik.http.routers.Web.rule=${rule}`,
      'traefik.http.services.web.loadBalancer.server.port=8000',
      ...more,
    ],
  });

  it('are answered with keys that route alike, and that end the note', () => {
    const rule = '(Host(`a.test`) || Host(`b.test`)) && PathPrefix(`/api`)';
    const web = routed(rule, `traefik.http.routers.safe.rule=${rule}`, 'traefik.http.routers.safe.tls=true');
    const advised = parse(/`(x-tepui: .*?)`/.exec(read({ web }).notes)![1]!) as object;
    const { specs, warnings, notes } = read({ web: { ...web, ...advised } });
    assert.deepEqual(
      specs[0]!.ports.map(({ containerPort, lb }) => [containerPort, lb]),
      [[8000, { mode: 'http', hosts: ['a.test', 'b.test'], path: '/api', certificate: 'shop/web-tls' }]],
    );
    assert.deepEqual([warnings, notes], ['', '']);
  });

  it('are answered with lb.http2 for a gRPC server', () => {
    const web = routed('Host(`a.test`)', 'traefik.http.services.web.loadbalancer.server.scheme=h2c');
    const advised = parse(/`(x-tepui: .*?)`/.exec(read({ web }).notes)![1]!) as object;
    const { specs } = read({ web: { ...web, ...advised } });
    assert.deepEqual(specs[0]!.ports[0]!.lb, { mode: 'http', hosts: ['a.test'], http2: true });
  });

  it('are answered with lb.acme where Traefik orders the certificate', () => {
    const web = routed('Host(`a.test`)', 'traefik.http.routers.Web.tls.certResolver=public');
    const advised = parse(/`(x-tepui: .*?)`.*tepui acme configure/.exec(read({ web }).notes)![1]!) as object;
    assert.deepEqual(read({ web: { ...web, ...advised } }).specs[0]!.ports[0]!.lb, {
      mode: 'http',
      hosts: ['a.test'],
      acme: true,
    });
  });

  it('cause no warning, which --strict would refuse', () => {
    assert.equal(read({ web: routed('Host(`a.test`)') }).warnings, '');
  });

  it('get no keys that would route other requests, and a middleware is named', () => {
    for (const rule of [
      'Host(`a.test`) && !PathPrefix(`/admin`)',
      'Host(`a.test`) || PathPrefix(`/b`)',
      'ClientIP(`10.0.0.1`)',
    ])
      assert.match(
        read({ web: routed(rule) }).notes,
        /Docker\. `lb` has no direct equivalent of \S+web\.rule/,
      );
    const web = routed('Host(`a.test`)', 'traefik.http.routers.web.middlewares=login');
    assert.match(read({ web }).notes, /no direct equivalent of \S+web\.middlewares/);
  });

  it("are part of the refusal of Docker's socket, which offers to remove only the mount", () => {
    const proxy = { image, volumes: ['/run/docker.sock:/run/docker.sock:ro'] };
    assert.throws(
      () => read({ proxy, web: routed('Host(`a.test`)') }),
      /If proxy works without it, remove this mount.*\n.*lb: \{hosts: \[a.test\]\}/,
    );
  });
});
