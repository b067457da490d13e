import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { encodeSpec, parseSpec } from '../../../../lib/workloads/spec/index.js';
import { formatSpec, parseText } from '../../../../lib/workloads/spec-files/text/index.js';

const NO_VERDICT = { refusal: '', warnings: [] };
const COMPOSE = 'name: shop\nservices:\n  web:\n    image: nginx\n';
const READABLE = fileURLToPath(import.meta.url);

describe("an editor's text", () => {
  const problems = (text: string) => parseText(text, NO_VERDICT).problems;

  it('may have several specs, with units', () => {
    const text = 'name: a\ncommand: run\nmem: 1G\n---\nkind: job\nname: b\ncommand: run\n';
    const { specs, problems: none } = parseText(text, NO_VERDICT);
    assert.deepEqual([specs.map(({ kind }) => kind), specs[0]!.mem, none], [['service', 'job'], 1024, []]);
  });

  it('gives no spec of a Compose file until its images are read, and then keeps their volumes', () => {
    const { specs, unread } = parseText(COMPOSE, NO_VERDICT);
    assert.deepEqual([specs, unread.map(({ name }) => name)], [[], ['shop/web']]);
    const imageVolumes = { 'shop/web': ['/data'] };
    const read = parseText(COMPOSE, NO_VERDICT, { imageVolumes });
    assert.deepEqual(read.specs.map(({ name }) => name).sort(), ['shop/volumes/web/data', 'shop/web']);
    const running = parseText(COMPOSE, NO_VERDICT, { imageVolumes, pathsInContainers: imageVolumes });
    assert.equal(running.specs.length, 1);
    assert.match(running.problems[0]!.message, /VOLUME \/data has no volume/);
  });

  it('may be a Compose file, whose warnings have their lines', () => {
    const text = `${COMPOSE}    environment: {V: 3.10}\n  debug: {image: x, profiles: [a]}\n`;
    const { specs, problems: found } = parseText(text, NO_VERDICT, { imageVolumes: { 'shop/web': [] } });
    assert.deepEqual(
      specs.map(({ name, env }) => [name, env['V']]),
      [['shop/web', '3.1']],
    );
    assert.deepEqual(
      found.map(({ line, warning }) => [line, warning]),
      [
        [5, true],
        [0, true],
      ],
    );
    assert.match(found[1]!.message, /left out: debug/);
  });

  for (const [what, text, line, message] of [
    ['Compose without a name', 'services:\n  web: {image: x}\n', 1, /needs a name here/],
    ["Compose's bind of a file", `${COMPOSE}    volumes: [./a.conf:/a.conf]\n`, 5, /only the command line/],
    ["Compose's build", `${COMPOSE}    build: .\n`, 5, /only the command line/],
    [
      "Compose's config from a file",
      `${COMPOSE}    configs: [a]\nconfigs:\n  a: {file: ${READABLE}}\n`,
      5,
      /only the command line/,
    ],
    [
      "Compose's secret from a variable",
      `${COMPOSE}    secrets: [a]\nsecrets:\n  a: {environment: PATH}\n`,
      7,
      /write `external: true`/,
    ],
    ['an unknown key', 'name: a\ncommand: run\nreplicas: 2\n', 3, /^unknown key "replicas": write instances/],
    ['a tab', 'name: a\nenv:\n\tA: b\n', 3, /^not YAML: the line is indented with a tab/],
    ['no spec', '# nothing\n', 0, /no service or job/],
    ['more than 1 MiB', `# ${'x'.repeat(1 << 20)}`, 0, /larger than 1 MiB/],
    [
      'a local file',
      `name: a\ncommand: run\nfiles:\n  - path: x\n    from: ${READABLE}\n`,
      5,
      /names a local file, which only the command line can read/,
    ],
  ] as const) {
    it(`is refused for ${what}, at line ${line}`, () => {
      const { specs, problems: found } = parseText(text, NO_VERDICT);
      assert.deepEqual([specs, found.map((one) => [one.line, one.warning])], [[], [[line, false]]]);
      assert.match(found[0]!.message, message);
    });
  }

  it("gets a master's refusal and warnings at their lines, and each warning once", () => {
    const text = 'name: a\ncommand: run\ndependsOn: [db]\nupdate:\n  maxSurge: 0\n';
    const [own] = problems(text);
    const warnings = [
      { kind: 'service', name: 'a', key: 'update.maxSurge', message: own!.message.replace(/^\S+ /, '') },
      { kind: 'service', name: 'a', key: 'command', message: 'is odd' },
    ];
    assert.deepEqual(parseText(text, { refusal: 'service a: dependsOn: no such db', warnings }).problems, [
      { line: 3, message: 'service a: dependsOn: no such db', warning: false },
      { line: 5, message: own!.message, warning: true },
      { line: 2, message: 'command: is odd', warning: true },
    ]);
  });
});

describe('a spec as YAML', () => {
  it('has only what differs from the defaults', () => {
    const spec = parseSpec({ name: 'a', command: 'run', instances: 2 });
    assert.equal(formatSpec(spec), 'name: a\ninstances: 2\ncommand: run\n');
  });

  const VALUES = ['007', 'no', '', 'null', '1e3', '*x', 'a: b', 'a #b', '${HOME}', '${{ X }}', '<<', '---'];
  const TEXTS = ['a\r\nb\r\n', ' a\n\n', 'a\n\u00a0b\n', 'a\n---\nb', '\ta\n', '```\n', '\u{fffd}\u2028'];
  for (const value of [...VALUES, ...TEXTS]) {
    it(`is read as the same spec with the value ${JSON.stringify(value)}`, () => {
      const files = [{ path: 'f', content: value, template: false }];
      const spec = parseSpec({ kind: 'job', name: 'a', command: 'run', env: { V: value }, files });
      assert.deepEqual(parseText(formatSpec(spec), NO_VERDICT).specs.map(encodeSpec), [encodeSpec(spec)]);
    });
  }
});
