import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseSpec, type ServiceSpec } from '../../../../lib/workloads/spec/index.js';
import {
  escapeVariables,
  loadSpecFiles,
  type SpecLoadOptions,
} from '../../../../lib/workloads/spec-files/read/index.js';
import { formatSpec, parseText } from '../../../../lib/workloads/spec-files/text/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const WEB = 'name: web\ncommand: serve\n';

describe('a spec file', () => {
  let dir: ReturnType<typeof tempDirectory>;
  beforeEach(() => (dir = tempDirectory()));
  afterEach(() => dir.remove());

  function write(name: string, content: string | Buffer): string {
    const file = path.join(dir.path, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, content);
    return file;
  }
  const load = (text: string, options?: SpecLoadOptions) => loadSpecFiles([write('a.yaml', text)], options);
  const service = (text: string, ...pairs: string[]): ServiceSpec =>
    load(text, { var: pairs }).loaded[0]!.spec as ServiceSpec;

  describe('with variables', () => {
    it('fills text, numbers, sizes, booleans and lists, also inside brackets and through anchors', () => {
      const spec = service(
        `x-env: &env { TAG: $(var.tag), N: $(var.n) }
name: $(var.stage)/web
command: [serve, --tag=$(var.tag)]
instances: $(var.n)
mem: $(var.mem:-1G)
update: { autoRollback: $(var.back) }
dependsOn: $(var.needs)
env: *env
labels: *env`,
        'stage=test',
        'tag=1.10',
        'n=3',
        'back=false',
        'needs=db,cache',
      );
      const { name, command, instances, mem, update, dependsOn, env, labels } = spec;
      assert.deepEqual(
        [name, command, instances, mem, update.autoRollback, dependsOn],
        ['test/web', ['serve', '--tag=1.10'], 3, 1024, false, ['db', 'cache']],
      );
      for (const one of [env, labels]) assert.deepEqual(one, { TAG: '1.10', N: '3' });
    });

    it('keeps a value a value, and reads it only once', () => {
      const value = 'x"\nprivileged: true # $(var.b) $& {a: [b]} = *c';
      const spec = service(`${WEB}x-e: &e { A: $(var.a) }\nenv: *e`, `a=${value}`);
      assert.deepEqual([spec.env, spec.privileged], [{ A: value }, false]);
    });

    it("leaves a shell's and a template's forms, and escaped text, as they are", () => {
      const command = 'echo ${X} $X $(date) $$ {{ a }} ${{ var.X }} ${var.X} $(variable)';
      assert.equal(service(`name: web\ncommand: ${command}`, 'X=1').command, command);
      const literal = '$(var.X) $$(var.X) $(var.';
      assert.equal(service(`name: web\ncommand: ${escapeVariables(literal)}`, 'X=1').command, literal);
    });

    it("keeps a stored spec's text through an editor, which knows only defaults", () => {
      const parsed = (text: string) => parseText(text, { refusal: '', warnings: [] }).specs[0];
      const spec = parseSpec({ name: 'web', command: 'echo $(var.a) $$(var.b)' });
      assert.equal(parsed(formatSpec(spec))?.command, spec.command);
      assert.equal(parsed('name: web\ncommand: $(var.a:-serve)')?.command, 'serve');
    });

    it('takes the default for a variable that is unset or empty', () => {
      const text = `${WEB}env: { A: $(var.a:-f(x)), B: $(var.b:-b), C: $(var.c:-), D: $(var.b) }`;
      assert.deepEqual(service(text, 'b=').env, { A: 'f(x)', B: 'b', C: '', D: '' });
    });

    it("fills a Marathon app's numbers", () => {
      assert.equal(service('{"id": "/web", "cmd": "serve", "instances": "$(var.n)"}', 'n=4').instances, 4);
    });

    const FAULTS: readonly (readonly [line: string, pair: string, fault: RegExp])[] = [
      [
        'instances: $(var.count)',
        'Count=1',
        /instances: the variable count is not set, but Count is\. Give its value \(CLI: --var/,
      ],
      ['instances: $(var.n)', 'n=many', /instances: must be .*, not "many"/],
      ['instances: $(var.n)', 'n=', /instances: must be .*, not ""/],
      ['image: $(var.n)', 'n=', /image: must not be empty/],
      ['user: $(var.n', 'n=1', /user: write a variable as/],
      ['user: $(var.a:-$(var.n))', 'n=1', /user: write a variable as/],
      ['env: { $(var.n): 1 }', 'n=1', /env: a variable can stand in a value, but not in a key/],
    ];
    for (const [line, pair, fault] of FAULTS) {
      it(`is refused with file and line for ${line} and ${pair}`, () => {
        const message = new RegExp(`a\\.yaml: line 3: ${fault.source}`);
        assert.throws(() => service(WEB + line, pair), { code: 'BAD_SPEC', message });
      });
    }

    it('takes --var over a later file over an earlier one, and reads no file of variables as a spec', () => {
      write('a.yaml', `${WEB}env: { A: $(var.a), B: $(var.b), C: $(var.c) }`);
      const varFile = [write('one.yaml', 'a: 1.10\nb: 1\nc: 1'), write('two.env', 'b=2\nc=2')];
      const { loaded } = loadSpecFiles([dir.path], { varFile, var: ['c=3'] });
      assert.deepEqual(loaded[0]!.spec.env, { A: '1.10', B: '2', C: '3' });
    });

    it("warns of an unused --var, and of a file's variable only if it looks misspelt", () => {
      const varFile = [write('v.env', 'replica=5\nother=1')];
      const { warnings } = load(`${WEB}instances: $(var.replicas:-1)`, { varFile, var: ['tag=1'] });
      assert.deepEqual(warnings, [
        `${varFile[0]}: no spec has $(var.replica); did you mean replicas?`,
        '--var tag: no spec has $(var.tag)',
      ]);
    });

    it('refuses a --var without a value, and a file of variables with a section', () => {
      assert.throws(() => service(WEB, 'tag'), { code: 'USAGE', message: /must be NAME=VALUE/ });
      const varFile = [write('v.yaml', 'a: 1\ndb:\n  host: x')];
      assert.throws(() => load(WEB, { varFile }), { message: /v\.yaml: line 2: db must be one value/ });
    });
  });

  describe('with envFile', () => {
    it('adds the files in order, below env and secrets, for each container', () => {
      write('conf/base.env', Buffer.from('\ufeffA=ä\r\nB=1\r\nC=1\r\nS=plain\r\n', 'utf16le'));
      write('conf/test.env', '\ufeffB=${A}2\nC=2');
      const spec = service(
        `${WEB}envFile: [conf/base.env, conf/$(var.stage).env, { path: local.env, required: false }]
env: [C=3]
secrets: { S: db }
sidecars: [{ name: side, command: run, envFile: { path: conf/base.env, format: raw } }]`,
        'stage=test',
      );
      assert.deepEqual(spec.env, { A: 'ä', B: 'ä2', C: '3' });
      assert.deepEqual(spec.sidecars[0]!.env, { A: 'ä', B: '1', C: '1', S: 'plain' });
      assert.deepEqual(spec.env, parseSpec(JSON.stringify(spec)).env);
    });

    it('names the lines of both files for a fault, and refuses a missing file', () => {
      write('app.env', 'A=1\nB');
      assert.throws(() => service(`${WEB}envFile: app.env`), {
        message: /a\.yaml: line 3: envFile: app\.env: line 2: must be NAME=value/,
      });
      assert.throws(() => service(`${WEB}envFile: none.env`), {
        message: /line 3: envFile: .*cannot be read/,
      });
    });

    it('is refused by the API, which has no files', () => {
      assert.throws(
        () => parseSpec({ name: 'web', command: 'x', envFile: 'a.env' }),
        /only `tepui apply` reads/,
      );
    });
  });

  it('is refused for a working directory that cannot be what was meant', () => {
    for (const [lines, message] of [
      ['workingDir: ../other', /must not contain \.\./],
      ['workingDir: $HOME/app', /not read by a shell/],
      ['workingDir: /./proc/self/fd/7', /must not be in \/proc/],
      ['workingDir: app\nimage: busybox', /must be an absolute path with an image/],
      ['working_dir: /app', /write workingDir/],
    ] as const)
      assert.throws(() => service(WEB + lines), { message });
  });
});
