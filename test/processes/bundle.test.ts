import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { tempFolder } from '../support/temp-folder.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const TELLS = `process.on('exit', () => console.log(Object.keys(require.cache).join('\\n')));`;
const BUNDLE = /dist\/bundle\/tepui\.cjs$/m;

describe('The bundle of a master', () => {
  let folder: ReturnType<typeof tempFolder>;
  const within = (...parts: string[]): string => path.join(folder.path, ...parts);

  function node(...args: string[]): string {
    return execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000, stdio: 'pipe' });
  }

  /** The help of `tepui master`, and the files that were required for it. */
  function help(checkout: string = 'checkout', ...flags: string[]): string {
    const said = node(...flags, '-r', within('tells.cjs'), within(checkout, 'bin/tepui'), 'master', '--help');
    assert.match(said, /^Usage: tepui master/);
    return said;
  }

  beforeEach(() => {
    folder = tempFolder();
    writeFileSync(within('tells.cjs'), TELLS);
    for (const part of ['bin', 'dist/lib', 'package.json']) {
      cpSync(path.join(ROOT, part), within('checkout', part), { recursive: true });
    }
    symlinkSync(path.join(ROOT, 'node_modules'), within('node_modules'));
    node(within('checkout/bin/bundle/make.js'));
  });
  afterEach(() => folder.remove());

  it('is what it starts from, also with flags that its compiled code does not fit', () => {
    assert.match(help(), BUNDLE);
    assert.match(help('checkout', '--no-opt'), BUNDLE);
  });

  it('serves other commands too', () => {
    assert.match(node('-r', within('tells.cjs'), within('checkout/bin/tepui'), 'zk', '--help'), BUNDLE);
  });

  it('is passed over once a module was changed', () => {
    const file = within('checkout/dist/lib/main/commands.js');
    writeFileSync(file, readFileSync(file, 'utf8').replace('Run a master', 'Run a MASTER'));
    assert.match(help(), /Run a MASTER/);
  });

  it('is passed over when it is not whole, and in a copy of the checkout', () => {
    cpSync(within('checkout'), within('copy'), { recursive: true, preserveTimestamps: true });
    assert.doesNotMatch(help('copy'), BUNDLE);
    truncateSync(within('checkout/dist/bundle/tepui.cjs'), 1000);
    assert.doesNotMatch(help(), BUNDLE);
  });
});
