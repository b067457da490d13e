import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { loadConfig } from '../../../../../lib/programs/node/config/load.js';
import {
  attributesFlag,
  attributesOf,
  resourcesFlag,
  resourcesOf,
} from '../../../../../lib/programs/node/config/resources.js';
import { agentSchema } from '../../../../../lib/programs/node/config/agent-schema.js';
import type { AgentConfig } from '../../../../../lib/programs/node/config/agent-config.js';
import { formatResources, formatValue } from '../../../../../lib/base/resources/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const HOST = { cpus: 1, mem: 100, disk: 0 };

function load(yaml: string, flags: { resources?: string; attributes?: string } = {}): AgentConfig {
  const directory = tempDirectory();
  try {
    const file = path.join(directory.path, 'agent.yaml');
    fs.writeFileSync(file, yaml);
    const resources = resourcesFlag(flags.resources ?? '');
    const attributes = attributesFlag(flags.attributes ?? '');
    return loadConfig(agentSchema, file, {
      id: 'a1',
      dataDir: '/d',
      masters: ['m:1'],
      resources,
      attributes,
    });
  } finally {
    directory.remove();
  }
}

const offered = (config: AgentConfig): string => formatResources(resourcesOf(config.resources, HOST));
const typed = (config: AgentConfig): string[] =>
  attributesOf(config.attributes).map((one) => `${one.name} ${one.type} ${formatValue(one)}`);

describe("an agent's resources", () => {
  for (const [yaml, expected] of [
    ['{}', 'ports:[31000-32000]'],
    ['{ports: 8000-8099}', 'ports:[8000-8099]'],
    ['{ports: [8000-8099, 80]}', 'ports:[80-80,8000-8099]'],
    ['{ports: "[80-81, 90-91]"}', 'ports:[80-81,90-91]'],
    ['{ports: 8080}', 'ports:[8080-8080]'],
    ['{ports: [], gpus: 2, tpus: "0.50"}', 'gpus:2;tpus:0.5'],
    ['{ports: off, a: [1-4, 8], b: 1-4, c: "[1-4]"}', 'a:[1-4,8-8];b:[1-4];c:[1-4]'],
    ['{ports: false, a: {x, y}, b: [x, y], c: "{x,y}", d: {0, 1}}', 'a:{x,y};b:{x,y};c:{x,y};d:{0,1}'],
  ] as const) {
    it(`are read from ${yaml}`, () => {
      assert.equal(offered(load(`resources: ${yaml}`)), `cpus:1;mem:100;${expected}`);
    });
  }

  it('come from the flag, else the file, else the host, name by name', () => {
    const resources = 'cpus(*):2; cpus:2.5;ports:[80-81];ports:[90-90];gpus:0;cards:{a}';
    const config = load('resources: {cpus: 8, disk: 1G, gpus: 2, cards: {x, y}}', { resources });
    assert.equal(offered(config), 'cpus:4.5;mem:100;disk:1024;cards:{a};ports:[80-81,90-90]');
    assert.equal(offered(load('', { resources: 'ports:[]' })), 'cpus:1;mem:100');
  });

  for (const [yaml, message] of [
    ['{gpus: -1}', /line 1: resources.gpus: has scalar.value -1/],
    ['{gpus: .nan}', /resources.gpus: must be a number, ranges/],
    ['{gpus: two}', /resources.gpus: must be a number, ranges/],
    ['{ports: [1-10, 5-20]}', /resources.ports: has overlapping ranges/],
    ['{ports: 9-1}', /resources.ports: .* from 9 to 1/],
    ['{ports: 65000-66000}', /resources.ports: must be between 1 and 65535/],
    ['{ports: http}', /resources.ports: has the range "http"/],
    ['{slots: [1-4, x]}', /resources.slots: has the range "x"/],
    ['{cards: [a, a]}', /resources.cards: repeats an item/],
    ['{cards: {a: 1}}', /resources.cards: .*write a set as/],
    ['{cpu: 4}', /resources.cpu: .*write cpus/],
    ['{memory: 4096}', /resources.memory: .*write mem/],
    ['{cpus(-web): 4}', /resources.cpus\(-web\): .*role/],
    ['{"mem(web)": [1-4]}', /must be a number/],
  ] as const) {
    it(`are refused as ${yaml}`, () => {
      assert.throws(() => load(`resources: ${yaml}`), { code: 'CONFIG', message });
    });
  }

  it('are reserved for the role in parentheses, which turns the default amount off', () => {
    const config = load('resources: {mem(web): 64}', {
      resources: 'cpus(web):2;cpus(web):1;cpus(*):4;ports(a/b):[80]',
    });
    assert.deepEqual(offered(config).split(';').sort(), [
      'cpus(web):3',
      'cpus:4',
      'mem(web):64',
      'ports(a/b):[80-80]',
    ]);
  });

  for (const [resources, message] of [
    ['cpus=4', /--resources: resource "cpus=4": write name:value/],
    ['a:1;a:{x}', /--resources: resource "a" is given with two types/],
    ['cpus:[1-2]', /resources.cpus: must be .* \(set by a flag or variable\)/],
    ['ports:{a}', /resources.ports: has the range/],
  ] as const) {
    it(`are refused as --resources ${resources}`, () => {
      assert.throws(() => load('', { resources }), { code: 'CONFIG', message });
    });
  }
});

describe("an agent's attributes", () => {
  const TYPED = ['rack TEXT r1', 'level SCALAR 2', 'slots RANGES [1-4]', 'cards SET {0,1}'];

  it('have the same types in the file and in the flag', () => {
    assert.deepEqual(typed(load('attributes: {rack: r1, level: 2, slots: [1-4], cards: {0, 1}}')), TYPED);
    assert.deepEqual(typed(load('', { attributes: 'rack:r1;level:2;slots:[1-4];cards:{0,1}' })), TYPED);
  });

  it('stay text if they are strings in the file, or numbers that would lose their spelling', () => {
    const config = load(
      'attributes: {a: "2", b: "[1-4]", c: 1-4, d: "{x}", e: "", f: 007, g: 1.10, h: true}',
    );
    const texts = ['a TEXT 2', 'b TEXT [1-4]', 'c TEXT 1-4', 'd TEXT {x}', 'e TEXT '];
    assert.deepEqual(typed(config), [...texts, 'f TEXT 007', 'g TEXT 1.10', 'h TEXT true']);
  });

  it('are replaced whole by the flag, which takes each name once', () => {
    const config = load('attributes: {a: {x, y}, b: text, c: kept}', { attributes: 'a:{z};b:{z}' });
    assert.deepEqual(typed(config), ['a SET {z}', 'b SET {z}', 'c TEXT kept']);
    assert.throws(() => load('', { attributes: 'a:1;a:2' }), /--attributes: attribute "a" is given twice/);
  });

  it('load again, with the resources, from the effective configuration', () => {
    const flags = { attributes: 'level:2;slots:[1-4];cards:{0,1}', resources: 'gpus:2;ports:[1-2];z:{a}' };
    const config = load('attributes: {rack: "2"}', flags);
    assert.deepEqual(load(stringify(config)), config);
  });
});
