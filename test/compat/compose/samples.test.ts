import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { LOCAL_FILES, defaultFiles } from '../../../lib/workloads/spec-files/compose/load/index.js';
import { ruleFor } from '../../../lib/workloads/spec-files/compose/map/check-keys.js';
import { KEY_RULES } from '../../../lib/workloads/spec-files/compose/map/keys.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

const README = new URL('../../../../test/README.md', import.meta.url);
const { TEPUI_COMPOSE_SAMPLES: samples, TEPUI_COMPOSE_SPEC: specification } = process.env;

interface Schema {
  readonly $ref?: string;
  readonly items?: Schema;
  readonly oneOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly definitions?: Readonly<Record<string, Schema>>;
  readonly $defs?: Readonly<Record<string, Schema>>;
}

function keysIn(root: Schema, node: Schema = root, at: readonly string[] = []): string[] {
  if (node.$ref !== undefined)
    return keysIn(root, (root.definitions ?? root.$defs)![node.$ref.split('/').at(-1)!], at);
  const named = Object.entries(node.patternProperties ?? {}).flatMap(([key, one]) =>
    key === '^x-' ? [] : one,
  );
  return [
    ...(node.oneOf ?? []).flatMap((one) => keysIn(root, one, at)),
    ...[...named, ...(node.items ? [node.items] : [])].flatMap((one) => keysIn(root, one, [...at, '*'])),
    ...Object.entries(node.properties ?? {}).flatMap(([key, one]) => [
      [...at, key].join('.'),
      ...keysIn(root, one, [...at, key]),
    ]),
  ];
}

if (specification !== undefined)
  describe('the Compose Specification in TEPUI_COMPOSE_SPEC', () => {
    it('has the keys that have rules, and no others', () => {
      const file = path.join(specification, 'schema/compose-spec.json');
      const keys = keysIn(JSON.parse(readFileSync(file, 'utf8')) as Schema);
      const ruled = Object.values(KEY_RULES).flatMap((rules) => rules.flatMap((one) => one.keys));
      const isSection = (key: string): boolean => ruled.some((one) => one.startsWith(`${key}.`));
      const unruled = keys.filter((key) => ruleFor(key) === undefined && !isSection(key));
      assert.deepEqual([unruled, ruled.filter((key) => !keys.includes(key))], [[], []]);
    });
  });

if (samples !== undefined)
  describe('awesome-compose in TEPUI_COMPOSE_SAMPLES', () => {
    const home = tempDirectory();
    after(() => home.remove());

    it('has at least 34 projects that pass --validate, and test/README.md lists the others', async function () {
      this.timeout(600_000);
      const projects = readdirSync(samples).filter(
        (name) => defaultFiles(path.resolve(samples, name), LOCAL_FILES).length > 0,
      );
      const sections = readFileSync(README, 'utf8').split(/^### /m);
      const rows = sections.find((section) => section.startsWith('Refused samples'))!.split('\n');
      const listed = new Map(
        rows.flatMap((row) => {
          const [, names = '', reason = ''] = row.split('|');
          const cause = /`(.+?)`/.exec(reason)?.[1] ?? '';
          return [...names.matchAll(/`(.+?)`/g)].map(([, name]) => [name!, cause] as const);
        }),
      );
      for (const name of projects) {
        const args: string[] = ['apply', '--validate', '-f', path.resolve(samples, name)];
        const { code, stderr } = await new TepuiProcess(args, { env: { HOME: home.path } }).whenEnded;
        assert.equal(code !== 0, listed.has(name), `${name}: ${stderr}`);
        assert.ok(
          stderr.includes(listed.get(name) ?? ''),
          `${name} is refused for another reason: ${stderr}`,
        );
      }
      assert.ok(projects.filter((name) => !listed.has(name)).length >= 34);
    });
  });
