import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { LOCAL_FILES, loadProject } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import { instanceHash, type ServiceSpec } from '../../../../../lib/workloads/spec/index.js';
import { composeSpecs, type ComposeAnswers } from '../../../../../lib/workloads/spec-files/read/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const image = 'app:1';

describe("a Compose file's volumes and local files", () => {
  let scratch: ReturnType<typeof tempDirectory>;
  let directory: string;

  beforeEach(() => (directory = path.join((scratch = tempDirectory()).path, 'shop')));
  afterEach(() => scratch.remove());

  function put(name: string, content: string | Buffer = '', mode = 0o644): string {
    const file = path.join(directory, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, content);
    fs.chmodSync(file, mode);
    return file;
  }

  function read(
    project: object,
    answers: ComposeAnswers = {},
  ): { specs: Record<string, ServiceSpec>; warnings: string; notes: string } {
    put('compose.yaml', stringify(project));
    const options = {
      paths: ['compose.yaml'],
      workingDirectory: directory,
      environment: { MOTD: 'hello', HOME: directory },
    };
    const { loaded, warnings, notes } = composeSpecs(loadProject(options, LOCAL_FILES), answers);
    const specs = Object.fromEntries(
      loaded.map(({ spec }) => [spec.name.replace('shop/', ''), spec as ServiceSpec]),
    );
    return { specs, warnings: warnings.join('\n'), notes: notes.join('\n') };
  }

  const mounting = (...volumes: unknown[]) => read({ services: { web: { image, volumes } } });
  const usesOf = ({ sharedVolumes }: ServiceSpec): string[] =>
    sharedVolumes.map(({ from, readOnly }) => `${from}${readOnly ? ':ro' : ''}`);

  /** What the container finds at a path. */
  function unpacked({ bundle, mounts }: ServiceSpec, target: string): string {
    const sandbox = fs.mkdtempSync(path.join(scratch.path, 'sandbox'));
    execFileSync('tar', ['-xzp', '-C', sandbox], {
      input: Buffer.from(bundle!.data!, 'base64'),
      stdio: 'pipe',
    });
    return path.join(sandbox, mounts.find((one) => one.path === target)!.source);
  }

  it('say when a volume hides the code of later builds', () => {
    put('src/main.py');
    const notesWith = (build: string): string =>
      read({ services: { web: { image, build, volumes: ['./src:/app'] } } }).notes;
    assert.match(notesWith('./src'), /hides the code of later builds/);
    assert.doesNotMatch(notesWith('.'), /hides the code/);
  });

  it('take the settings of backups from x-tepui, where a service has its name in the file', () => {
    const applied = (backup: unknown): unknown =>
      read({
        services: { db: { image, volumes: ['data:/data'] } },
        volumes: { data: { 'x-tepui': { backup } } },
      }).specs['volumes/data']!.volumes[0]!.backup;
    assert.equal(applied(false), false);
    assert.deepEqual(applied({ verify: 'check', verifyEvery: '2h', verifyMem: '1G', service: 'db' }), {
      verify: 'check',
      verifyEvery: 7200,
      verifyMem: 1024,
      service: 'shop/db',
    });
    assert.deepEqual(applied({ dump: 'dump a,b', service: 'db' }), { dump: 'dump a,b', service: 'shop/db' });
    assert.throws(
      () => applied({ dump: 'dump', service: 'web' }),
      /backup\.service: must name an active service/,
    );
  });

  it("take their copies from the project's x-tepui, unless they have their own", () => {
    const applied = (copies: unknown): unknown[] => {
      const { specs } = read({
        'x-tepui': { copies },
        services: {
          db: { image, volumes: ['data:/data', '/logs'] },
          web: { image, volumes: ['cache:/cache'] },
        },
        volumes: { data: {}, cache: { 'x-tepui': { copies: 1 } } },
      });
      return ['data', 'db-logs', 'cache'].map((name) => specs[`volumes/${name}`]!.volumes[0]!.copies);
    };
    assert.deepEqual(applied('2'), [2, 2, 1]);
    assert.throws(() => applied(4), /copies.*3/);
  });

  it('have no copies if that would take a service away from the data in a path of its host', () => {
    const services = { db: { image, volumes: ['data:/data', '/srv/db:/db'] } };
    assert.throws(
      () => read({ 'x-tepui': { copies: 2 }, services, volumes: { data: {} } }),
      /cannot have copies/,
    );
  });

  it('give each volume a name that no service decides, and no limit without a size', () => {
    const { specs } = read({
      services: {
        a: { image, volumes: ['db_data:/a', 'media:/media:ro', 'theirs:/theirs'] },
        b: { image, volumes_from: ['a:ro'], volumes: ['db_data:/b'] },
      },
      volumes: {
        db_data: {},
        media: { name: 'Media', 'x-tepui': { size: '2G' } },
        theirs: { external: true },
      },
    });
    assert.deepEqual(Object.keys(specs).sort(), ['a', 'b', 'volumes/db-data', 'volumes/media']);
    assert.deepEqual(specs['volumes/db-data']!.volumes, [{ path: 'data', size: 100, unlimited: true }]);
    assert.deepEqual(specs['volumes/media']!.volumes, [{ path: 'data', size: 2048, unlimited: false }]);
    assert.deepEqual(usesOf(specs['a']!), ['shop/volumes/db-data', 'volumes/media:ro', 'volumes/theirs']);
    assert.deepEqual(usesOf(specs['b']!), ['shop/volumes/db-data', 'volumes/media:ro', 'volumes/theirs:ro']);
  });

  it('leave a service as it is when its mounts are reordered, or another service joins its volume', () => {
    const volumes = { one: {}, two: {} };
    const before = read({ services: { db: { image, volumes: ['one:/1', 'two:/2'] } }, volumes }).specs;
    const { a: _, ...after } = read({
      services: { a: { image, volumes: ['one:/x'] }, db: { image, volumes: ['two:/2', 'one:/1'] } },
      volumes,
    }).specs;
    assert.deepEqual(after, before);
  });

  it('keep a renamed volume that has its old name under x-tepui', () => {
    const mounted = (key: string, volume: object) =>
      read({ services: { db: { image, volumes: [`${key}:/1`] } }, volumes: { [key]: volume } }).specs;
    assert.deepEqual(mounted('new', { 'x-tepui': { name: 'shop/volumes/old' } }), mounted('old', {}));
  });

  it('pass on subpath, nocopy and tmpfs', () => {
    const volumes = [
      { type: 'volume', source: 'v', target: '/v', volume: { subpath: 'a/b', nocopy: true } },
      { type: 'tmpfs', target: '/t', tmpfs: { size: '1m', mode: 0o1777 } },
    ];
    const { mounts, tmpfs } = read({ services: { web: { image, volumes } }, volumes: { v: {} } }).specs[
      'web'
    ]!;
    assert.deepEqual(mounts, [
      { source: 'volumes/shop_volumes_v/a/b', path: '/v', readOnly: false, noCopy: true },
    ]);
    assert.deepEqual(tmpfs, ['/t:size=1048576,mode=1777']);
  });

  it('refuse what would put the data elsewhere than the file says', () => {
    const web = { image, volumes: ['a_b:/1'] };
    const cases: [object, RegExp][] = [
      [{ services: { web }, volumes: { a_b: { driver: 'rexray' } } }, /volumes.a_b.driver: is not supported/],
      [
        { services: { web }, volumes: { a_b: { driver_opts: { type: 'ext4' } } } },
        /driver_opts: must have the type nfs or cifs/,
      ],
      [
        { services: { web }, volumes: { a_b: { 'x-tepui': { sise: 1 } } } },
        /sise: is not a key of this volume/,
      ],
      [
        { services: { web, b: { image, volumes: ['a-b:/1'] } }, volumes: { a_b: {}, 'a-b': {} } },
        /would both be shop\/volumes\/a-b/,
      ],
      [
        { services: { web: { ...web, deploy: { mode: 'global' } } }, volumes: { a_b: {} } },
        /a global service is on all/,
      ],
      [{ services: { a: { image }, b: { image, volumes_from: ['a'] } } }, /a lists no volumes/],
      [{ services: { web: { image, volumes: ['/data'], scale: 2 } } }, /replicas cannot each have a volume/],
      [
        { services: { web: { image, volumes: ['/var/run/docker.sock:/s'] } } },
        /line \d+: .*docker.sock is Docker's/,
      ],
    ];
    for (const [project, message] of cases) assert.throws(() => read(project), message);
  });

  it("keep an image's VOLUME, unless it is mounted or the service is meant for several hosts", () => {
    const cases: [object, string[], RegExp][] = [
      [{}, ['shop/volumes/db/var-db'], /stays on one agent/],
      [{ scale: 0 }, ['shop/volumes/db/var-db'], /stays on one agent/],
      [{ volumes: ['/var'] }, ['shop/volumes/db-var'], /^$/],
      [{ tmpfs: '/var/db/' }, [], /^$/],
      [{ scale: 2 }, [], /for each replica/],
      [{ scale: 2, 'x-tepui': { stateful: false } }, [], /x-tepui.stateful/],
      [{ restart: 'no', command: 'x' }, ['shop/volumes/db/var-db'], /the job stays/],
      [{ restart: 'no', command: 'x', 'x-tepui': { stateful: false } }, [], /x-tepui.stateful/],
      [{ deploy: { mode: 'global' } }, [], /several replicas/],
      [{ 'x-tepui': { instances: 2 } }, [], /for each replica/],
      [{ 'x-tepui': { stateful: false } }, [], /x-tepui.stateful/],
      [{ 'x-tepui': { rebalance: true } }, [], /x-tepui.rebalance/],
      [{ 'x-tepui': { unreachable: { replaceWhenGone: 'true' } } }, [], /x-tepui.unreachable/],
      [{ 'x-tepui': { unreachable: { replaceAfter: '10s' } } }, [], /x-tepui.unreachable/],
      [{ 'x-tepui': { rebalance: false } }, ['shop/volumes/db/var-db'], /stays on one agent/],
      [{ 'x-tepui': { unreachable: { replaceAfter: 'never' } } }, ['shop/volumes/db/var-db'], /stays/],
      [{ 'x-tepui': { unreachable: { replaceWhenGone: false } } }, ['shop/volumes/db/var-db'], /stays/],
      [{ 'x-tepui': { update: { strategy: 'blue-green' } } }, [], /new container first/],
    ];
    for (const [keys, volumes, note] of cases) {
      const { specs, notes } = read(
        { services: { db: { image, ...keys } } },
        { imageVolumes: { 'shop/db': ['/var/db'] } },
      );
      assert.deepEqual(usesOf(specs['db']!), volumes, JSON.stringify(keys));
      assert.match(notes, note);
    }
  });

  describe("with an image's VOLUME", () => {
    const KEEPS = 'compose.keeps-image-volumes';

    function readDb(keys: object, stored?: ServiceSpec, paths = ['/var/db']): ServiceSpec {
      const deployed = new Map(stored && [['shop/db', stored]]);
      const services = { db: { image, ...keys }, other: { image } };
      return read({ services }, { imageVolumes: { 'shop/db': paths }, deployed }).specs['db']!;
    }

    const ownVolumes = ({ volumes, mounts }: ServiceSpec): string[] =>
      volumes.map(({ path, size }) => `${mounts.find(({ source }) => source === path)?.path} ${size}`);

    it('give each replica its own volume, and keep it after a resize and with one replica', () => {
      const first = readDb({ scale: 2 });
      assert.deepEqual([first.stateful, ownVolumes(first)], [true, ['/var/db 1024']]);
      const resized = { ...first, volumes: first.volumes.map((one) => ({ ...one, size: 5000 })) };
      const single = readDb({}, resized);
      assert.deepEqual([ownVolumes(single), usesOf(single)], [['/var/db 5000'], []]);
    });

    it('leave replicas stateless if the image has no VOLUME', () => {
      assert.equal(readDb({ scale: 2 }, undefined, []).stateful, false);
    });

    it('refuse replicas that cannot each have a volume', () => {
      const cases: [object, ServiceSpec | undefined, RegExp][] = [
        [{}, readDb({}), /run `tepui services remove shop\/db` first/],
        [{}, readDb({ scale: 2 }, undefined, []), /run `tepui services remove shop\/db` first/],
        [{ restart: 'no', command: 'x' }, undefined, /replicas of a job/],
        [{ network_mode: 'service:other' }, undefined, /share another service's network/],
        [{ ports: ['53:53/udp'] }, undefined, /UDP ports/],
      ];
      for (const [keys, stored, message] of cases)
        assert.throws(() => readDb({ ...keys, scale: 2 }, stored), message);
    });

    it('change nothing in what an earlier release deployed', () => {
      const replicas = read({ services: { db: { image, scale: 2 }, other: { image } } }).specs['db']!;
      assert.deepEqual(readDb({ scale: 2 }, replicas), replicas);
      const single = { ...readDb({}), annotations: {} };
      assert.deepEqual(readDb({}, single), single);
    });

    it('have agents refuse a later VOLUME, from the first apply or the next image on', () => {
      const earlier = { ...readDb({}), annotations: {} };
      const specs = [
        readDb({}, undefined, []),
        readDb({}, readDb({})),
        readDb({ image: 'app:2' }, earlier),
        readDb({ 'x-tepui': { stateful: false } }),
      ];
      assert.deepEqual(
        specs.map(({ annotations }) => KEEPS in annotations),
        [true, true, true, false],
      );
    });
  });

  it('carry binary files, the executable bit, links, long names and empty directories, and no template', () => {
    const [blob, long] = [randomBytes(3000), `${'ü'.repeat(100)}.txt`];
    put('src/blob', blob);
    put('src/run', '{{ x', 0o775);
    put(`src/${long}`, 'long');
    put('src/.git/HEAD');
    put('src/node_modules/huge', randomBytes(300_000));
    fs.mkdirSync(path.join(directory, 'src/empty'));
    fs.symlinkSync('../run', path.join(path.dirname(put('src/sub/file')), 'link'));
    const { specs } = mounting('./src:/app:ro', '/app/node_modules');
    const app = unpacked(specs['web']!, '/app');
    assert.deepEqual(fs.readdirSync(app, { recursive: true, encoding: 'utf8' }).sort(), [
      'blob',
      'empty',
      'node_modules',
      'run',
      'sub',
      'sub/file',
      'sub/link',
      long,
    ]);
    assert.ok(fs.readFileSync(path.join(app, 'blob')).equals(blob));
    assert.equal(fs.readFileSync(path.join(app, 'sub/link'), 'utf8'), '{{ x');
    assert.deepEqual(
      ['run', 'blob'].map((name) => fs.statSync(path.join(app, name)).mode & 0o777),
      [0o755, 0o644],
    );
    assert.deepEqual(usesOf(specs['web']!), ['shop/volumes/web-app-node-modules']);
  });

  it('leave out the local files that a network share hides, and keep its mount point', () => {
    put('src/index.html');
    put('src/media/film');
    const { specs } = read({
      services: { web: { image, volumes: ['./src:/app:ro', 'media:/app/media'] } },
      volumes: { media: { driver_opts: { type: 'nfs', o: 'addr=nas.test', device: ':/media' } } },
    });
    const names = fs.readdirSync(unpacked(specs['web']!, '/app'), { recursive: true, encoding: 'utf8' });
    assert.deepEqual(names.sort(), ['index.html', 'media']);
  });

  it('replace instances for a changed file, and not for its time, its umask or its compression', () => {
    const web = (): ServiceSpec => mounting('./nginx.conf:/etc/nginx.conf:ro').specs['web']!;
    put('nginx.conf', 'one');
    const first = web();
    directory = path.join(scratch.path, 'other/shop');
    fs.utimesSync(put('nginx.conf', 'one', 0o664), 1, 1);
    assert.deepEqual(web(), first);
    assert.equal(instanceHash({ ...first, bundle: { ...first.bundle!, data: '' } }), instanceHash(first));
    put('nginx.conf', 'two');
    assert.notEqual(instanceHash(web()), instanceHash(first));
  });

  it('name an upload for files that do not fit into the spec', () => {
    const keys = [randomBytes(179 * 1024), randomBytes(181 * 1024), Buffer.alloc(17 * 2 ** 20)].map(
      (content) => {
        put('big', content);
        return Object.keys(mounting('./big:/big:ro').specs['web']!.bundle!).join();
      },
    );
    assert.deepEqual(keys, ['sha256,data', 'sha256,upload', 'sha256,upload']);
  });

  it('refuse files that are missing, too large, in the home directory, or linked from outside', () => {
    assert.throws(() => mounting('./nginx.conf:/etc/nginx.conf'), /.\/nginx.conf does not exist/);
    put('.aws/config');
    assert.throws(() => mounting('~/.aws:/root/.aws:ro'), /is in your home directory/);
    fs.truncateSync(put('big'), 129 * 2 ** 20);
    assert.throws(() => mounting('./big:/big:ro'), /more than 128 MiB/);
    fs.symlinkSync('../big', path.join(path.dirname(put('src/file')), 'link'));
    assert.throws(() => mounting('./src:/src:ro'), /may lead out of the directory/);
  });

  it('put a volume in the place of a data directory, which waits for an import if there are files', () => {
    const { specs, warnings } = mounting('./data/pg:/var/lib/postgresql/data');
    assert.match(warnings, /does not exist.*write `data-pg:\/var\/lib\/postgresql\/data`/);
    const offered = read({
      services: { web: { image, volumes: ['data-pg:/var/lib/postgresql/data'] } },
      volumes: { 'data-pg': {} },
    });
    assert.deepEqual(offered.specs['web']!.sharedVolumes, specs['web']!.sharedVolumes);
    put('data/pg/PG_VERSION', '17');
    const filled = mounting('./data/pg:/var/lib/postgresql/data').specs;
    assert.deepEqual(filled['web'], specs['web']);
    assert.deepEqual(
      [specs, filled].map((one) => one['volumes/data-pg']!.volumes[0]!.awaitImport),
      [undefined, true],
    );
  });

  const chosen = (source: string, target: string, kind: string) => ({
    type: 'bind',
    source,
    target,
    'x-tepui': { kind },
  });
  const sourcesOf = ({ mounts }: ServiceSpec): string[] =>
    mounts.map(({ source }) => source.replace('volumes/shop_volumes_', ''));

  it('separate data from configuration, show the choice, and obey x-tepui', () => {
    for (const name of ['plain/a.conf', 'hole/lists/gravity.db', 'acme.json']) put(name);
    put('certs/keys/key.pem', '', 0o600);
    const cases: [unknown, string][] = [
      ['./plain:/media', 'plain'],
      ['./plain:/media:ro', 'bundle/0'],
      ['./plain/a.conf:/app/a.conf:ro', 'bundle/0'],
      ['./hole:/etc/pihole', 'hole'],
      ['./certs:/etc/letsencrypt', 'certs'],
      ['./acme.json:/acme.json', 'acme-json/acme.json'],
      [chosen('./plain', '/media', 'config'), 'bundle/0'],
      [chosen('./plain', '/etc/app', 'data'), 'plain'],
      [chosen('~/plain', '/media', 'data'), 'plain'],
    ];
    for (const [bind, source] of cases) {
      const { specs, notes } = mounting(bind);
      assert.deepEqual(sourcesOf(specs['web']!), [source], JSON.stringify(bind));
      assert.match(notes, source === 'bundle/0' ? /is configuration/ : /is data/);
    }
    assert.throws(() => mounting('~/plain:/media'), /is in your home directory/);
    assert.throws(() => mounting(chosen('./plain', '/a', 'date')), /must be {kind: data} or/);
    assert.throws(() => mounting(chosen('/srv', '/a', 'data')), /only for a bind with a relative path/);
  });

  it('keep a writable file, or a writable directory under etc, in a volume that follows edits', () => {
    put('plain/a.conf');
    for (const [bind, source] of [
      ['./plain:/etc/nginx/conf.d', 'plain'],
      ['./plain:/docker-entrypoint-initdb.d', 'plain'],
      ['./plain/a.conf:/app/a.conf', 'plain-a-conf/a.conf'],
    ]) {
      const { specs, notes } = mounting(bind);
      assert.deepEqual(sourcesOf(specs['web']!), [source], bind);
      assert.match(notes, /follows your edits, and is kept in the volume/);
    }
  });

  it("leave another service's read-only bind of the directory above such a file a copy", () => {
    put('src/users.json');
    const { specs } = read({
      services: {
        web: { image, volumes: ['./src/users.json:/users.json'] },
        docs: { image, volumes: ['./src:/src:ro'] },
      },
    });
    assert.deepEqual([specs['web']!, specs['docs']!].map(sourcesOf), [
      ['src-users-json/users.json'],
      ['bundle/0'],
    ]);
  });

  it('change a job, which then runs again, when such a file is edited', () => {
    put('seed.sql');
    const seed = { image, volumes: ['./seed.sql:/seed.sql'], 'x-tepui': { kind: 'job' } };
    const [first, second] = ['1', '2'].map(
      (digest) =>
        read({ services: { seed } }, { bindDigests: { 'shop/volumes/seed-sql': digest } }).specs['seed']!.env,
    );
    assert.notDeepEqual(first, second);
  });

  it('keep a deployed copy of a writable file as it is, without failing --strict', () => {
    put('users.json');
    const deployed = mounting(chosen('./users.json', '/users.json', 'config')).specs['web']!;
    for (const deploy of [{}, { mode: 'global' }]) {
      const { specs, warnings, notes } = read(
        { services: { web: { image, deploy, volumes: ['./users.json:/users.json'] } } },
        { deployed: new Map([['shop/web', deployed]]) },
      );
      assert.deepEqual([specs['web']!.mounts, warnings], [deployed.mounts, '']);
      assert.match(notes, /is deployed as a copy of your files/);
    }
  });

  it('share one volume among the binds of a directory and of its parts, unless a part has a volume already', () => {
    put('all/db/rows');
    const services = {
      db: { image, volumes: ['./all/db:/db'] },
      backup: { image, volumes: ['./all:/all:ro'] },
    };
    const { specs } = read({ services });
    assert.deepEqual([specs['db']!, specs['backup']!].map(sourcesOf), [['all/db'], ['all']]);
    const later = read({ services }, { existingVolumes: new Set(['shop/volumes/all-db']) });
    assert.deepEqual(sourcesOf(later.specs['db']!), ['all-db']);
    assert.match(later.warnings, /backup does not see/);
  });

  it("warn if a service's later bind of a parent would show stale files of a volume", () => {
    put('all/db/rows');
    const warnings = (target: string): string =>
      read(
        { services: { web: { image, volumes: [`./all/db:${target}`, './all:/all'] } } },
        { existingVolumes: new Set(['shop/volumes/all-db']) },
      ).warnings;
    assert.match(warnings('/db'), /web does not see .* bind \.\/all\/db at \/all\/db there too/);
    assert.equal(warnings('/all/db'), '');
  });

  it("pass an image's VOLUME on through volumes_from", () => {
    const services = {
      backup: { image, volumes_from: ['copy:ro'] },
      copy: { image, volumes_from: ['db'] },
      db: { image, volumes: ['/logs'] },
    };
    const { specs } = read({ services }, { imageVolumes: { 'shop/db': ['/data'], 'shop/copy': ['/data'] } });
    const volumes = ['shop/volumes/db-logs', 'shop/volumes/db/data'];
    assert.deepEqual(usesOf(specs['copy']!), volumes);
    assert.deepEqual(
      usesOf(specs['backup']!),
      volumes.map((one) => `${one}:ro`),
    );
  });

  it('need no local directory for a bind that has its volume, as in a fresh checkout', () => {
    const project = { services: { web: { image, volumes: ['./media:/media'] } } };
    put('media/a');
    const first = read(project).specs['web']!;
    fs.rmSync(path.join(directory, 'media'), { recursive: true });
    const existingVolumes = new Set(usesOf(first));
    const later = read(project, { existingVolumes });
    assert.deepEqual([later.specs['web'], later.warnings], [first, '']);
  });

  it('warn that a file of a data directory is a separate copy', () => {
    put('logs/access');
    assert.match(
      mounting('./logs:/logs', './logs/access:/access:ro').warnings,
      /is a copy of your local file/,
    );
  });

  it('keep what a job writes under etc for a service that only reads it', () => {
    put('certs/README');
    const services = {
      make: { image, volumes: ['./certs:/etc/certs'], 'x-tepui': { kind: 'job' } },
      web: { image, volumes: ['./certs:/etc/web:ro'] },
    };
    assert.deepEqual(usesOf(read({ services }).specs['web']!), ['shop/volumes/certs:ro']);
  });

  it('name an unset variable beside the error on its line', () => {
    assert.throws(() => read({ services: { web: { image: '$REGISTRY/app' } } }), /REGISTRY is not set/);
  });

  it('keep the volume of a directory that was empty and now looks like configuration', () => {
    put('conf/a.conf');
    const services = { web: { image, volumes: ['./conf:/etc/app'] } };
    const { specs } = read({ services }, { existingVolumes: new Set(['shop/volumes/conf']) });
    assert.deepEqual(sourcesOf(specs['web']!), ['conf']);
  });

  it('keep a directory apart from a named volume of the same name, and copy one for a global service', () => {
    put('site/index.html');
    const web = { image, volumes: ['./site:/a', 'site:/b'] };
    assert.deepEqual(sourcesOf(read({ services: { web }, volumes: { site: {} } }).specs['web']!), [
      'site',
      'site-bind',
    ]);
    const global = { image, volumes: ['./site:/a'], deploy: { mode: 'global' } };
    assert.deepEqual(sourcesOf(read({ services: { global } }).specs['global']!), ['bundle/0']);
  });

  it('say that a private file is in the spec, and whose an absolute path is', () => {
    put('src/key.pem', 'key', 0o600);
    const { warnings } = mounting('./src/key.pem:/key.pem:ro', '/srv/media:/media:ro');
    for (const text of [/src\/key.pem looks private/, /\/srv\/media is a path on the agent's host/])
      assert.match(warnings, text);
  });

  it('mount an empty directory for a missing read-only one, except in the long syntax', () => {
    const missing = mounting('./conf:/etc/conf:ro');
    assert.match(missing.warnings, /.\/conf does not exist, so \/etc\/conf is an empty directory/);
    assert.throws(
      () => mounting({ type: 'bind', source: './conf', target: '/etc/conf', read_only: true }),
      /does not exist/,
    );
    fs.mkdirSync(path.join(directory, 'conf'));
    assert.deepEqual(missing.specs, mounting('~/conf:/etc/conf:ro').specs);
  });

  it('carry configs from a file, a text and a variable', () => {
    put('a.conf', 'from a file');
    const web = read({
      services: { web: { image, configs: ['a', { source: 'b', target: '/etc/b', mode: 0o750 }, 'c'] } },
      configs: { a: { file: './a.conf' }, b: { content: '{{ text' }, c: { environment: 'MOTD' } },
    }).specs['web']!;
    const found = ['/a', '/etc/b', '/c']
      .map((target) => unpacked(web, target))
      .map((file) => [fs.readFileSync(file, 'utf8'), fs.statSync(file).mode & 0o777]);
    assert.deepEqual(found, [
      ['from a file', 0o644],
      ['{{ text', 0o550],
      ['hello', 0o444],
    ]);
  });

  describe('with a writable directory of source code', () => {
    const bind = { type: 'bind', source: './src', target: '/app' };
    const web = { image, volumes: [bind] };
    const deployedWith = (volume: unknown): ComposeAnswers => ({
      deployed: new Map([['shop/web', mounting(volume).specs['web']!]]),
    });

    beforeEach(() => put('src/main.js', 'one'));

    it('keep a deployed copy, also for a new service, and name the line that makes it data', () => {
      const answers = deployedWith({ ...bind, 'x-tepui': { kind: 'config' } });
      const { specs, warnings } = read({ services: { web, worker: web } }, answers);
      assert.deepEqual(Object.keys(specs), ['web', 'worker']);
      const advised: unknown = parse(/`(\{type: .*?)`/.exec(warnings)![1]!);
      const later = read({ services: { web: { image, volumes: [advised] } } }, answers);
      assert.deepEqual([usesOf(later.specs['web']!), later.warnings], [['shop/volumes/src'], '']);
    });

    it('make it data if it was read-only, and do not warn of deployed configuration', () => {
      assert.ok('volumes/src' in read({ services: { web } }, deployedWith('./src:/app:ro')).specs);
      const services = { web: { image, volumes: ['./src:/etc/app'] } };
      const copied = { ...bind, target: '/etc/app', 'x-tepui': { kind: 'config' } };
      assert.equal(read({ services }, deployedWith(copied)).warnings, '');
    });

    it('give a read-only copy to a service that cannot have a volume', () => {
      for (const keys of [
        { role: '*' },
        { update: { strategy: 'blue-green' } },
        { instances: 'per-agent' },
      ]) {
        const { specs } = read({ services: { web: { ...web, 'x-tepui': keys } } });
        assert.deepEqual([Object.keys(specs), specs['web']!.mounts[0]!.readOnly], [['web'], true]);
      }
    });
  });
});
