import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { CLIENT_SET, main } from '../../../../../lib/interfaces/cli/program/index.js';
import { encodeSpec } from '../../../../../lib/workloads/spec/index.js';
import {
  composeSpecs,
  loadSpecFiles,
  type LoadedSpec,
} from '../../../../../lib/workloads/spec-files/read/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';
import { Harness } from '../harness.js';

const EXAMPLES = fileURLToPath(new URL('../../../../../../examples/', import.meta.url));

const SHOP = `name: shop
services:
  web:
    build: .
    command: [sh, -c, 'echo "$$(var.x)" # $$HOME']
    ports: ["8080:80"]
    volumes: [./site.conf:/etc/site.conf:ro]
    environment: {DEBUG: "no", VERSION: "1.10"}
    secrets: [token]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate:
    image: registry.example/migrate
    build: .
  db:
    image: postgres
    volumes: ["data:/var/lib/postgresql/data"]
    secrets: [password]
volumes: {data: }
secrets: {password: {file: password.txt}, token: {environment: TOKEN}}
`;

describe('tepui convert', () => {
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => void (directory = tempDirectory()));
  afterEach(() => directory.remove());

  const encoded = (loaded: readonly LoadedSpec[]): string[] => loaded.map(({ spec }) => encodeSpec(spec));

  function write(name: string, text: string): string {
    writeFileSync(path.join(directory.path, name), text);
    return path.join(directory.path, name);
  }

  async function convert(file: string): Promise<{ exitCode: number; out: string; err: string }> {
    const harness = new Harness();
    const exitCode = await main(['convert', '--no-image-volumes', '-f', file], harness.io, CLIENT_SET);
    return { exitCode, out: harness.out, err: harness.err };
  }

  it("says where a share's password comes from, and does not print it", async () => {
    const text = `name: shop
services: {app: {image: app, volumes: ["nas:/data"]}}
volumes: {nas: {driver_opts: {type: cifs, device: //nas/x, o: "username=u,pass=hidden"}}}`;
    const { out, err } = await convert(write('compose.yaml', text));
    assert.match(out, /secrets set shop\/volumes\/nas\/password .* from volumes.nas.driver_opts.o/);
    assert.doesNotMatch(out + err, /hidden/);
  });

  it('prints the specs that apply makes of a Compose file, with a variable for each built image, and no secret', async () => {
    write('site.conf', 'listen 80;\n');
    write('password.txt', 'hidden-1');
    write('.env', 'TOKEN=hidden-2');
    const file = write('compose.yaml', SHOP);
    const { exitCode, out, err } = await convert(file);
    assert.equal(exitCode, 0, err);
    const images = { web: 'registry.example/web:1', migrate: 'registry.example/migrate' };
    assert.deepEqual(
      encoded(loadSpecFiles([write('specs.yaml', out)], { var: [`image_web=${images.web}`] }).loaded),
      encoded(composeSpecs(loadSpecFiles([file]).compose!.source, { images }).loaded),
    );
    assert.doesNotMatch(out + err, /hidden/);
    assert.doesNotMatch(out, /^labels: \{\}/m, 'defaults are left out');
    assert.match(out, /^# {3}tepui secrets set shop\/password --file \S*password.txt$/m);
    assert.match(out, /^# {3}printf %s "\$TOKEN" \| tepui secrets set shop\/token --file -$/m);
    assert.match(out, /^# {3}tepui apply -f FILE --manager compose:shop --var image_/m);
  });

  for (const format of ['marathon', 'chronos']) {
    it(`prints the specs that apply makes of ${format}'s JSON`, async () => {
      const { out } = await convert(EXAMPLES + format);
      assert.match(out, /^name: legacy/m);
      assert.deepEqual(
        encoded(loadSpecFiles([write('specs.yaml', out)]).loaded),
        encoded(loadSpecFiles([EXAMPLES + format]).loaded),
      );
    });
  }

  it('prints no Compose service without the volumes of its image while no cluster answers', async () => {
    const harness = new Harness();
    harness.env['TEPUI_MASTERS'] = 'absent.test:1';
    const { exitCode, out, err } = await harness.run(
      'convert',
      '-f',
      write('compose.yaml', 'services: {db: {image: db}}'),
    );
    assert.deepEqual([exitCode > 0, out], [true, '']);
    assert.match(err, /pass --no-image-volumes/);
    const file = write('compose.yaml', 'services: {db: {image: db, x-tepui: {stateful: false}}}');
    assert.match((await harness.run('convert', '-f', file)).out, /^image: db$/m);
  });

  it('keeps warnings out of the specs, and prints none after a fault', async () => {
    const warned = await convert(write('compose.yaml', 'services: {web: {image: "nginx$TAG"}}'));
    assert.match(warned.err, /the variable TAG is not set/);
    assert.doesNotMatch(warned.out, /TAG/);
    const refused = await convert(write('compose.yaml', 'services: {web: {imag: nginx}}'));
    assert.deepEqual([refused.exitCode > 0, refused.out], [true, '']);
    assert.match(refused.err, /line 1: services.web: unknown key "imag": write image/);
  });
});
