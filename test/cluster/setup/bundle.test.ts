// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize } from 'node:v8';
import { shapeOfKind } from '../../../lib/workloads/spec/index.js';
import { StoredLayouts, type LayoutTable } from '../../../lib/protocol/wire/message/stored-layouts.js';
import { ownLayout } from '../../../lib/protocol/wire/protos.js';
import { tempDirectory } from '../../support/temp-directory.js';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const TELLS = `process.on('exit', () => console.log(Object.keys(require.cache).join('\\n')));`;
const BUNDLE = /dist\/bundle\/master\/tepui\.cjs$/m;
const CLIENT_BUNDLE = /dist\/bundle\/client\/tepui\.cjs$/m;

describe('The bundles', () => {
  let dir: ReturnType<typeof tempDirectory>;
  const within = (...parts: string[]): string => path.join(dir.path, ...parts);

  function node(...args: string[]): string {
    return execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000, stdio: 'pipe' });
  }

  /** The help of `tepui master`, and the files that were required for it. */
  function help(checkout: string = 'checkout', ...flags: string[]): string {
    const said = node(...flags, '-r', within('tells.cjs'), within(checkout, 'bin/tepui'), 'master', '--help');
    assert.match(said, /^Usage: tepui master/);
    return said;
  }

  before(() => {
    dir = tempDirectory();
    writeFileSync(within('tells.cjs'), TELLS);
    for (const part of ['bin', 'dist/lib', 'package.json', 'protos']) {
      cpSync(path.join(ROOT, part), within('checkout', part), { recursive: true });
    }
    symlinkSync(path.join(ROOT, 'node_modules'), within('node_modules'));
    node(within('checkout/bin/bundle/make.js'));
  });
  after(() => dir.remove());

  it('are what a master starts from, also with flags that its compiled code does not fit', () => {
    assert.match(help(), BUNDLE);
    assert.match(help('checkout', '--no-opt'), BUNDLE);
  });

  it('give a client only the code of its command, and keep what V8 compiled', () => {
    const loaded = (...args: string[]): string =>
      node('-r', within('tells.cjs'), within('checkout/bin/tepui'), ...args);
    const version = loaded('--version');
    assert.match(version, CLIENT_BUNDLE);
    assert.doesNotMatch(version, /client\/(?:zk|prepare-process)\d*\.cjs$/m);
    assert.match(loaded('zk', '--help'), /client\/zk\d*\.cjs$/m);
    assert.ok(readdirSync(within('checkout/dist/bundle/client')).some((file) => /^zk.*\.v8$/.test(file)));
    assert.match(loaded('help', 'master'), BUNDLE);
  });

  it("give an agent none of a master's code, and a heap that stays small", () => {
    const young = `process.on('exit', () => {
      const kept = Array.from({ length: 1e6 }, (_, n) => ({ n }));
      const space = require('v8').getHeapSpaceStatistics().find((one) => one.space_name === 'new_space');
      console.log('young MiB', space.space_size / 2 ** 20, kept.length);
    });`;
    writeFileSync(within('young.cjs'), young);
    const preload = ['-r', within('tells.cjs'), '-r', within('young.cjs')];
    for (const command of [['agent'], ['join', 'agent']]) {
      const said = node(...preload, within('checkout/bin/tepui'), ...command, '--help');
      assert.match(said, /dist\/bundle\/agent\/tepui\.cjs$/m);
      assert.doesNotMatch(said, /node_modules\/(?:classic-)?level\//);
      assert.ok(Number(/young MiB (\S+)/.exec(said)![1]) <= 4, said);
    }
  });

  it('load the library for schedules only for a spec that has one', () => {
    const validate = (spec: object): string => {
      writeFileSync(within('spec.json'), JSON.stringify({ name: 'a', command: ['true'], ...spec }));
      const apply = ['apply', '--validate', '-f', within('spec.json')];
      return node('-r', within('tells.cjs'), within('checkout/bin/tepui'), ...apply);
    };
    assert.doesNotMatch(validate({}), /deferred-/);
    assert.match(validate({ kind: 'job', schedule: '0 3 * * *' }), /job a is valid[^]*deferred-croner/);
  });

  it('load the schemas of Marathon and Chronos for their definitions', () => {
    const definitions = [
      { id: '/a', cmd: 'true' },
      { name: 'a', command: 'true', owner: 'me', schedule: 'R//PT1H' },
    ];
    for (const definition of definitions) {
      writeFileSync(within('spec.json'), JSON.stringify(definition));
      const apply = ['apply', '--validate', '-f', within('spec.json')];
      assert.match(
        node('-r', within('tells.cjs'), within('checkout/bin/tepui'), ...apply),
        /a is valid[^]*deferred-formats/,
      );
    }
  });

  it('hold the shapes and layouts that a client would work out', () => {
    const stored = (name: string): unknown =>
      deserialize(readFileSync(within(`checkout/dist/bundle/client/${name}.bin`)));
    assert.deepEqual(stored('shape-service'), shapeOfKind('service'));
    const layouts = new StoredLayouts(stored('layouts') as LayoutTable);
    assert.deepEqual(layouts.message('tepui.v1.ApplyRequest'), ownLayout('tepui.v1.ApplyRequest'));
  });

  it('have no character for which V8 would keep their text at two bytes each', () => {
    const files = readdirSync(within('checkout/dist/bundle'), { recursive: true, encoding: 'utf8' });
    const isWide = (file: string): boolean =>
      /[\u0100-\uffff]/.test(readFileSync(within('checkout/dist/bundle', file), 'utf8'));
    assert.deepEqual(
      files.filter((file) => file.endsWith('.cjs') && isWide(file)),
      [],
    );
  });

  it('give the resolver no large library', () => {
    const { length } = readFileSync(within('checkout/dist/bundle/resolver/tepui.cjs'));
    assert.ok(length < 250_000, `the resolver has ${length} bytes of code`);
  });

  it('load a deferred library after an upgrade has removed its file', () => {
    const directory = within('checkout/dist/bundle/sample');
    mkdirSync(directory);
    writeFileSync(`${directory}/tepui.cjs`, "exports.library = require('./library.cjs');");
    writeFileSync(`${directory}/library.cjs`, "console.log('loaded'); exports.release = 'old';");
    const script = `
      const { exports } = require(process.argv[1]).loadBundle('sample', { deferred: { './library.cjs': ['release'] } });
      fs.rmSync(process.argv[2], { recursive: true });
      console.log('removed');
      console.log(exports.library.release);`;
    assert.equal(
      node('-e', script, within('checkout/bin/bundle/load.js'), directory),
      'removed\nloaded\nold\n',
    );
  });

  it('stay in use in a checkout that was moved', () => {
    renameSync(within('checkout'), within('moved'));
    try {
      assert.match(help('moved'), BUNDLE);
      assert.match(
        node('-r', within('tells.cjs'), within('moved/bin/tepui'), 'services', '--help'),
        CLIENT_BUNDLE,
      );
    } finally {
      renameSync(within('moved'), within('checkout'));
    }
  });

  it('are passed over when they are not whole', () => {
    const file = within('checkout/dist/bundle/master/tepui.cjs');
    const whole = readFileSync(file);
    truncateSync(file, 1000);
    assert.doesNotMatch(help(), BUNDLE);
    writeFileSync(file, whole);
    assert.match(help(), BUNDLE);
  });

  it("are passed over by a client while a schema, a constant or a module's index differs", () => {
    const loaded = (): string => node('-r', within('tells.cjs'), within('checkout/bin/tepui'), '--version');
    for (const name of [
      'protos/tepui/v1/orchestrator.proto',
      'dist/lib/protocol/wire/limits.js',
      'dist/lib/base/primitives/index.js',
    ]) {
      const file = within('checkout', name);
      renameSync(file, `${file}.kept`);
      writeFileSync(file, `${readFileSync(`${file}.kept`, 'utf8')}\n`);
      assert.doesNotMatch(loaded(), CLIENT_BUNDLE, name);
      renameSync(`${file}.kept`, file);
    }
    assert.match(loaded(), CLIENT_BUNDLE);
  });

  it('are passed over once a module was changed', () => {
    const file = within('checkout/dist/lib/programs/main/commands.js');
    writeFileSync(file, readFileSync(file, 'utf8').replace('Run a master', 'Run a MASTER'));
    assert.match(help(), /Run a MASTER/);
  });
});
