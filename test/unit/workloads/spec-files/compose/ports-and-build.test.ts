import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { buildArguments } from '../../../../../lib/interfaces/cli/build/arguments.js';
import { withArgumentsInCacheKeys } from '../../../../../lib/interfaces/cli/build/dockerfile.js';
import { buildOrder } from '../../../../../lib/interfaces/cli/build/order.js';
import { LOCAL_FILES, loadProject } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import { instanceHash, type ServiceSpec } from '../../../../../lib/workloads/spec/index.js';
import { composeSpecs, type ComposeAnswers } from '../../../../../lib/workloads/spec-files/read/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const image = 'app:1';

describe("a Compose file's", () => {
  const scratch = tempDirectory();

  after(() => scratch.remove());

  function read(services: object, answers?: ComposeAnswers, more: object = {}) {
    fs.writeFileSync(path.join(scratch.path, 'compose.yaml'), stringify({ name: 'shop', services, ...more }));
    const options = {
      paths: ['compose.yaml'],
      workingDirectory: scratch.path,
      environment: { NPM: 'hidden' },
    };
    const project = composeSpecs(loadProject(options, LOCAL_FILES), answers);
    return {
      ...project,
      specs: project.loaded.map(({ spec }) => spec as ServiceSpec),
      text: project.warnings.join('\n'),
    };
  }

  it('UDP port on one address is published there', () => {
    const { specs } = read({ web: { image, ports: ['80:80', '127.0.0.1:53:53/udp'] } });
    assert.equal(specs[0]!.ports[1]!.hostAddress, '127.0.0.1');
  });

  it('port on 0.0.0.0 stays off IPv6, unless it is published there too', () => {
    const ports = ['0.0.0.0:81:81', '82:82', '0.0.0.0:83:83', '[::]:83:83'];
    const flags = read({ web: { image, ports } }).specs[0]!.ports.map(({ lb }) => lb!.ipv4Only === true);
    assert.deepEqual(flags, [true, false, false]);
  });

  describe('ports', () => {
    const publishing = (...ports: unknown[]) => read({ web: { image, ports } });
    const shown = ({ ports }: ServiceSpec): string[] =>
      ports.map(({ containerPort, protocol, lb, hostPort }) =>
        [
          `${containerPort}/${protocol}`,
          lb && `${lb.mode} ${lb.address ?? '*'} ${lb.port}`,
          hostPort && `host ${hostPort}`,
        ]
          .filter(Boolean)
          .join(' '),
      );

    for (const [written, expected, warning] of [
      ['8080:80', ['80/tcp tcp * 8080']],
      ['0.0.0.0:8080:80', ['80/tcp tcp * 8080']],
      ['[::]:8080:80', ['80/tcp tcp * 8080']],
      ['127.0.0.1:5432:5432', ['5432/tcp tcp 127.0.0.1 5432']],
      ['[::1]:5432:5432', ['5432/tcp tcp ::1 5432']],
      ['9090-9091:80-81', ['80/tcp tcp * 9090', '81/tcp tcp * 9091']],
      ['8000-8010:80', ['80/tcp tcp * 8000']],
      [{ target: 80, published: 31_080, mode: 'host' }, ['80/tcp host 31080']],
      [{ target: 53, published: 31_053, protocol: 'udp', mode: 'host' }, ['53/udp host 31053']],
      ['53:53/udp', ['53/udp host 53'], /has no UDP/],
      ['53/udp', ['53/udp'], /needs a number/],
      ['127.0.0.1:53:53/udp', ['53/udp host 53'], /has no UDP/],
      ['[::1]:53:53/udp', ['53/udp'], /is not published/],
      [
        { target: 80, published: 81, mode: 'host', host_ip: '127.0.0.1' },
        ['80/tcp tcp 127.0.0.1 81'],
        /despite mode: host/,
      ],
    ] as const)
      it(`make ${JSON.stringify(written)} ${expected.join(' and ')}`, () => {
        const { specs, text } = publishing(written);
        assert.deepEqual(shown(specs[0]!), expected);
        assert.match(text, warning ?? /^$/);
      });

    it('without a number get the same one each time, which keeps its address and avoids written ones', () => {
      const { address, port } = publishing('127.0.0.1::80').specs[0]!.ports[0]!.lb!;
      assert.deepEqual([address, port], ['127.0.0.1', publishing('81', '80').specs[0]!.ports[1]!.lb!.port]);
      assert.notEqual(publishing('80', `${port}:81`).specs[0]!.ports[0]!.lb!.port, port);
    });

    it('restart nothing when the published number or address changes', () => {
      const [a, b] = ['80:80', '127.0.0.1:81:80'].map((one) => instanceHash(publishing(one).specs[0]!));
      assert.equal(a, b);
    });

    it('are refused, with their line, if two services publish one', () => {
      const web = { image, ports: ['80:80'] };
      assert.throws(
        () => read({ a: web, b: { ...web, ports: ['80:81'] } }),
        /line \d+: .*a publishes port 80 too/,
      );
    });

    it('are refused beyond 256, where those of expose are left out', () => {
      assert.throws(() => publishing('1000-1256:1000-1256'), /has 257 ports, and the limit is 256/);
      assert.equal(read({ web: { image, expose: ['1000-9000'] } }).specs[0]!.ports.length, 256);
    });

    it('of expose are declared once, and not published', () => {
      const { specs } = read({ web: { image, ports: ['81:80'], expose: [80, '53/udp'] } });
      assert.deepEqual(shown(specs[0]!), ['80/tcp tcp * 81', '53/udp']);
    });
  });

  describe('build', () => {
    it('gives its image to the services that name it too', () => {
      const built = `registry.test/shop/web@sha256:${'0'.repeat(64)}`;
      const services = {
        db: { image },
        web: { build: '.', image: 'mine' },
        worker: { image: 'mine:latest' },
      };
      const { specs, needs } = read(services, { images: { web: built } });
      assert.deepEqual([specs.map((one) => one.image), needs.builds.length], [[image, built, built], 1]);
    });

    it('gives its image to the services that name it as Compose does, and to no other tag', () => {
      const built = `registry.test/shop/web@sha256:${'0'.repeat(64)}`;
      for (const name of ['shop-web', 'shop_web:latest', 'docker.io/library/shop-web', 'shop-web:2']) {
        const { specs } = read({ web: { build: '.' }, worker: { image: name } }, { images: { web: built } });
        assert.equal(specs[1]!.image, name.endsWith(':2') ? name : built);
      }
    });

    it('comes after the builds whose images it uses', () => {
      const { needs } = read({
        a: { build: { dockerfile_inline: 'FROM scratch\nCOPY --from=shop-b / /' } },
        b: {
          build: { dockerfile_inline: 'ARG N=base V=1\nFROM --platform=linux $$N:$${V}', args: { V: '2' } },
        },
        c: { image: 'base:2', build: { additional_contexts: { other: 'service:d' } } },
        d: { build: '.' },
      });
      assert.deepEqual(
        buildOrder(needs.builds).map(({ key }) => key),
        ['d', 'c', 'b', 'a'],
      );
    });

    it("makes Buildah's cache depend on an argument only where it would ignore the value", () => {
      const run = 'FROM a\nARG V\nRUN true && \\\n# why\n  env A=$V make\n';
      const marked = (text: string, V: string) =>
        withArgumentsInCacheKeys({ context: '.', dockerfile_inline: text, args: { V } });
      const env = `${run}ENV A=1 \\\n B=\${V}`;
      assert.equal(marked(run, '1'), null);
      assert.match(marked(env, '1')!, /make\nARG \w+=1\nENV A=1/);
      assert.notEqual(marked(env, '1'), marked(env, '2'));
    });

    it('names each key that is not honoured', () => {
      const { text } = read({
        web: { build: { cache_from: ['a'], privileged: true, platforms: ['linux/amd64', 'linux/arm64'] } },
      });
      for (const key of ['cache_from', 'privileged', 'platforms'])
        assert.match(text, new RegExp(`build.${key}: `));
    });

    it("keeps the values of args and secrets out of the builder's arguments, and its own variables as they are", () => {
      const build = { args: { TOKEN: 'hidden', DOCKER_HOST: 'other' }, secrets: ['npm'] };
      const { needs, source } = read({ web: { build } }, {}, { secrets: { npm: { environment: 'NPM' } } });
      const call = { need: needs.builds[0]!, source, tag: 'a', inlineFile: '', environment: {} };
      const { args, env } = buildArguments({ ...call, builder: 'docker' });
      assert.doesNotMatch(args.join(' '), /hidden/);
      assert.ok(args.includes('--build-arg=TOKEN') && args.includes('--build-arg=DOCKER_HOST=other'));
      assert.deepEqual(
        [env['TOKEN'], env['TEPUI_BUILD_SECRET_0'], env['DOCKER_HOST']],
        ['hidden', 'hidden', undefined],
      );
    });
  });
});
