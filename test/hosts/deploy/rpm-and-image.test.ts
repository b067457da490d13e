import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { condaPackage, runTool } from '../../compat/frameworks/install.js';
import { debianPackages } from '../../support/debian-packages.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { PRETEND_0_5, RELEASE, VERSION, packagesDirectory } from './support/packages.js';
import { DEPLOY, fileIn, inToolsRoot, runOffline } from './support/tools.js';

interface Service {
  readonly command: readonly string[];
  readonly healthcheck: { readonly test: readonly string[] };
}

interface RuntimeConfig {
  process: { terminal: boolean; args: readonly string[] };
  root: { readonly?: boolean };
  mounts: { destination: string; [key: string]: unknown }[];
}

function composeServices(): Record<string, Service> {
  const args = ['--file', path.join(DEPLOY, 'compose/compose.yaml'), 'config', '--format', 'json'];
  const output = runOffline(path.join(condaPackage('docker-compose'), 'docker-compose'), args, {
    JOIN_TOKEN: 'secret',
  });
  return (JSON.parse(output) as { services: Record<string, Service> }).services;
}

describe('the other packages', () => {
  let scratch: ReturnType<typeof tempDirectory>;

  beforeEach(() => (scratch = tempDirectory()));
  afterEach(() => scratch.remove());

  it("include an RPM that Debian's rpm installs and erases, and that leaves the data", () => {
    const script = `rpm --install --nodeps ${fileIn(packagesDirectory(), '.rpm')}
      id -un tepui
      tepui --version
      /opt/tepui/node -p 'require("/opt/tepui/bin/bundle/manifest.js").staleBundles().length === 0'
      tepui init --no-start >/dev/null
      rpm --erase tepui
      test ! -e /opt/tepui
      ls /etc/tepui/master.yaml /var/lib/tepui/master-keys/key.pem | wc -l`;
    assert.equal(inToolsRoot(scratch.path, [packagesDirectory()], script), `tepui\n${RELEASE}\ntrue\n2\n`);
  });

  it('include an RPM that refuses to skip a release while a master runs', () => {
    const install = `rpm --upgrade --replacepkgs --nodeps ${fileIn(packagesDirectory(), '.rpm')}`;
    const script = `${install}
      ${PRETEND_0_5}
      ip link set lo up
      tepui init --no-start >/dev/null
      tepui master --config /etc/tepui/master.yaml >/dev/null 2>&1 &
      until [ -s /var/lib/tepui/master/pid ]; do kill -0 $!; sleep 0.1; done
      ${install} 2>&1 || tepui --version
      kill $!; wait
      ${install}
      tepui --version`;
    const output = inToolsRoot(scratch.path, [packagesDirectory()], script);
    assert.match(output, /Upgrade every host to 0\.6\.0 first.*^0\.5\.0/ms);
    assert.ok(output.endsWith(`\n${RELEASE}\n`), output);
  });

  it('include a Compose file that Compose accepts', () => {
    const services = composeServices();
    assert.deepEqual(Object.keys(services), ['m1', 'm2', 'm3']);
    assert.ok(services['m3']!.command.includes('--token=secret'));
  });

  it("include an image whose master runs under runc, without root, and passes Compose's health check", async () => {
    debianPackages('runc', 'umoci');
    const [layout, bundle, volume] = ['layout', 'bundle', 'volume'].map((name) =>
      path.join(scratch.path, name),
    );
    mkdirSync(layout!);
    runTool('tar', ['-xf', fileIn(packagesDirectory(), '.oci.tar'), '-C', layout!]);
    runTool('umoci', ['unpack', '--image', `${layout}:${VERSION}`, bundle!]);
    // A container engine fills a new volume from the image, and writes /etc/hosts.
    runTool('cp', ['-a', path.join(bundle!, 'rootfs/var/lib/tepui'), volume!]);
    writeFileSync(path.join(bundle!, 'rootfs/etc/hosts'), '127.0.0.1 localhost m1\n');
    const file = path.join(bundle!, 'config.json');
    const config = JSON.parse(readFileSync(file, 'utf8')) as RuntimeConfig;
    const { args } = config.process;
    config.root.readonly = true;
    config.mounts = config.mounts.map((mount) =>
      mount.destination === '/var/lib/tepui'
        ? { ...mount, type: 'bind', source: volume, options: ['bind'] }
        : mount,
    );
    const runc = ['--root', path.join(scratch.path, 'runc')];
    const id = path.basename(scratch.path);
    const running = (argv: readonly string[]): string[] => {
      writeFileSync(
        file,
        JSON.stringify({ ...config, process: { ...config.process, terminal: false, args: argv } }),
      );
      return [...runc, 'run', '--bundle', bundle!, id];
    };
    const init = 'tepui init --id m1 --advertise m1 --dir /var/lib/tepui --no-start';
    runTool('runc', running(init.split(' ')));
    const master = new Program('runc', running(args));
    try {
      const health = composeServices()['m1']!.healthcheck.test.slice(1);
      await master.until(() => runTool('runc', [...runc, 'exec', id, ...health]), 'a healthy master');
      assert.match(
        runTool('runc', [...runc, 'exec', id, 'tepui', 'upgrade-check', '--wait', '5m']),
        /m1 +leader/,
      );
      assert.equal(runTool('runc', [...runc, 'exec', id, 'tepui', '--version']).trim(), RELEASE);
      assert.match(runTool('runc', [...runc, 'ps', id]), /^5050 .* master /m);
    } finally {
      runTool('runc', [...runc, 'delete', '--force', id]);
      await master.exited;
    }
  });
});
