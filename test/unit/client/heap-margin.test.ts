import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';

const MODULE = new URL('../../../lib/client/files/heap-margin.js', import.meta.url).href;
/** The tag is a hash of V8's flags. The program prints whether they are the first ones after each step. */
const PROGRAM = `
  import { cachedDataVersionTag as tag } from 'node:v8';
  import { widenHeapMargin } from '${MODULE}';
  const first = tag();
  const restores = [widenHeapMargin(), widenHeapMargin()];
  console.log([tag() === first, ...restores.map((restore) => (restore(), tag() === first))].join());`;

function run(...flags: string[]): string {
  return execFileSync(process.execPath, [...flags, '--input-type=module', '-e', PROGRAM], {
    encoding: 'utf8',
  }).trim();
}

describe("the heap's margin for large transfers", () => {
  it('lasts until the last transfer has ended', () => assert.equal(run(), 'false,false,true'));

  it("leaves a program's own setting alone", () =>
    assert.equal(run('--heap-growing-percent=20'), 'true,true,true'));
});
