import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseSpec, specWarnings, type ServiceSpec } from '../../../../lib/workloads/spec/index.js';
import { fromApp, toApp, mergeMarathonUpdate } from '../../../../lib/workloads/spec/marathon/index.js';
import { loadSpecs } from '../../../../lib/workloads/spec-files/read/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('the shares and counts of an update', () => {
  let dir: ReturnType<typeof tempDirectory>;
  before(() => (dir = tempDirectory()));
  after(() => dir.remove());

  function load(text: string, name = 'a.yaml'): { update: ServiceSpec['update']; warnings: string[] } {
    const file = path.join(dir.path, name);
    writeFileSync(file, text);
    const { spec, warnings } = loadSpecs([file])[0]!;
    const all = [...warnings, ...specWarnings(spec).map((one) => one.text)];
    return {
      update: (spec as ServiceSpec).update,
      warnings: all.map((one) => one.replace(`${dir.path}/`, '')),
    };
  }
  const service = (update: string) => load(`name: web\ncommand: serve\nupdate: { ${update} }\n`);

  for (const key of ['maxSurge', 'minHealthy'] as const) {
    it(`${key}: 1 stays 100%, with a warning that names the key for a count`, () => {
      const { update, warnings } = service(`${key}: 1`);
      assert.equal(update[key], 1);
      assert.deepEqual(warnings, [
        `a.yaml: line 3: update.${key}: 1 means 100% of the instances. Write \`${key}Count: 1\` for one instance, or \`${key}: 100%\``,
      ]);
      const json = JSON.stringify({ name: 'web', command: 'serve', update: { [key]: 1 } });
      assert.equal(load(json, 'a.json').warnings.length, 1);
    });

    it(`${key}: 2 is refused with the key for a count, and so is a share beside a count`, () => {
      assert.throws(() => service(`${key}: 2`), new RegExp(`For a number of instances, use ${key}Count`));
      assert.throws(() => service(`${key}: 50%, ${key}Count: 2`), new RegExp(`does not go with ${key}`));
    });
  }

  it("the defaults, Marathon's default, a percentage and a count get no warning", () => {
    for (const update of ['', 'maxSurge: 100%, minHealthy: 100%', 'maxSurge: 1.0', 'maxSurgeCount: 1'])
      assert.deepEqual(service(update).warnings, [], update);
    const { update, warnings } = load('{"id": "web", "cmd": "serve"}', 'app.json');
    assert.deepEqual([update.maxSurge, warnings], [1, []]);
  });

  it("Marathon's API shows a count as a share, and replaces it only when that share is changed", () => {
    const update = { maxSurgeCount: 1, minHealthyCount: 9 };
    const current = parseSpec({ name: 'web', command: 'serve', instances: 10, update }) as ServiceSpec;
    const shown = toApp(current, 10);
    assert.deepEqual(shown['upgradeStrategy'], { minimumHealthCapacity: 0.9, maximumOverCapacity: 0.1 });
    const upgradeStrategy = { minimumHealthCapacity: 0.9, maximumOverCapacity: 0.5 };
    const { spec } = mergeMarathonUpdate(
      current,
      fromApp(shown),
      fromApp({ ...shown, instances: 20, upgradeStrategy }),
    );
    assert.deepEqual(spec?.update, { ...current.update, maxSurge: 0.5, maxSurgeCount: 'auto' });
  });
});
