// Tags: slow, ci
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { build } from 'rolldown';
import * as sdk from '../../../../lib/client/index.js';
import { DevCluster } from '../../../support/dev-cluster.js';
import { blocksOf } from '../../../support/document.js';
import { Program } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { npmPackage } from '../../frameworks/install.js';

const EXAMPLE = blocksOf('clients/typescript/README.md').find(({ language }) => language === 'js')!.text;

/** Uses each kind of codec in the SDK. It has no top-level `await`, which CommonJS lacks. */
const BUNDLED = `async function main(name) {
  const options = connectionFromEnv();
  const [tree, operator] = [new Tree(options), new Operator(options)];
  await tree.put('/' + name, 'stored');
  const scheduler = await Scheduler.start({ ...options, name, user: 'nobody' });
  const { state } = await scheduler.run({ id: 'a', command: 'true', cpus: 0.1, memMb: 32 });
  console.log((await tree.get('/' + name)).text(), state, (await operator.services.list()).items.length);
  await Promise.all([scheduler.finish(), tree.close(), operator.close()]);
}
main(process.argv[2]);`;

/** The flag that the README gives for esbuild's ES modules. */
const REQUIRE_BANNER = /--banner:js="(.*)"/.exec(readFileSync('clients/typescript/README.md', 'utf8'))![1]!;

describe('the package tepui-client, installed outside the checkout', function () {
  this.timeout(300_000);
  let directory: ReturnType<typeof tempDirectory>;
  let cluster: DevCluster;

  async function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const { code, stdout, stderr } = await new Program(command, args, { cwd: directory.path, env }).whenEnded;
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  }

  before(async () => {
    directory = tempDirectory();
    writeFileSync(path.join(directory.path, 'package.json'), '{ "type": "module" }');
    writeFileSync(path.join(directory.path, 'example.js'), EXAMPLE);
    const file = await run(process.execPath, [path.resolve('clients/typescript/build.mjs'), '.']);
    await run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline', file]);
    cluster = await DevCluster.start({ masters: 1, agents: 1, secure: true });
  });

  after(async () => {
    await cluster?.stop();
    directory.remove();
  });

  it('has no native module and no code of a server', () => {
    const files = readdirSync(path.join(directory.path, 'node_modules'), {
      recursive: true,
      encoding: 'utf8',
    });
    assert.deepEqual(
      files.filter((file) => /\.node$|binding\.gyp$/.test(file)),
      [],
    );
    const own = files.filter((file) => /^tepui-client\/dist\/.*\.js$/.test(file));
    assert.ok(own.length > 0);
    assert.deepEqual(
      own.filter(
        (file) =>
          !/lib\/(base|client|protocol\/(files|net|wire)|workloads\/spec)\//.test(file) ||
          /server/.test(file),
      ),
      [],
    );
  });

  it('exports the same names as tepui', async () => {
    const script = "console.log(Object.keys(await import('tepui-client')).join())";
    assert.equal(await run(process.execPath, ['--input-type=module', '-e', script]), Object.keys(sdk).join());
  });

  it('has complete declarations', async () => {
    writeFileSync(path.join(directory.path, 'example.ts'), EXAMPLE);
    const flags = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2023', '--types', 'node'];
    await run(path.resolve('node_modules/.bin/tsc'), [
      ...flags,
      '--typeRoots',
      path.resolve('node_modules/@types'),
      'example.ts',
    ]);
  });

  it("runs its README's example on a secure cluster, and repeats nothing in a second run", async () => {
    const token = (await cluster.runCli(['tokens', 'create', 'ann', '--policy', 'framework'])).stdout.trim();
    const env = { ...cluster.env, TEPUI_TOKEN: token };
    for (let i = 0; i < 2; i++)
      assert.equal(
        await run(process.execPath, ['example.js'], env),
        'a TASK_FINISHED\nb TASK_FINISHED\nc TASK_FINISHED',
      );
    assert.equal((await cluster.tasks()).length, 3);
    const script = `import { Operator, connectionFromEnv } from 'tepui-client';
      const operator = new Operator(connectionFromEnv());
      console.log((await operator.agents()).items.length, (await operator.services.list()).items.length);
      operator.close();`;
    assert.equal(await run(process.execPath, ['--input-type=module', '-e', script], cluster.env), '1 0');
  });

  describe('in a program that is bundled into one file and moved', () => {
    before(() => symlinkSync(path.resolve('.'), path.join(directory.path, 'node_modules/tepui')));

    const bundlers = {
      esbuild: (input: string, file: string, format: 'esm' | 'cjs'): Promise<unknown> =>
        run(path.join(npmPackage('esbuild@0.28.2'), '.bin/esbuild'), [
          input,
          '--bundle',
          '--platform=node',
          `--format=${format}`,
          `--outfile=${file}`,
          ...(format === 'esm' ? [`--banner:js=${REQUIRE_BANNER}`] : []),
        ]),
      rolldown: (input: string, file: string, format: 'esm' | 'cjs'): Promise<unknown> =>
        build({ input, platform: 'node', output: { file, format } }),
    };

    for (const from of ['tepui-client', 'tepui'])
      for (const [bundler, bundle] of Object.entries(bundlers))
        for (const format of ['esm', 'cjs'] as const)
          it(`works from ${from}, with ${bundler} as ${format}`, async () => {
            const input = path.join(directory.path, 'program.js');
            writeFileSync(
              input,
              `import { Operator, Scheduler, Tree, connectionFromEnv } from '${from}';\n${BUNDLED}`,
            );
            const elsewhere = tempDirectory();
            try {
              const file = path.join(elsewhere.path, format === 'esm' ? 'program.mjs' : 'program.cjs');
              await bundle(input, file, format);
              const name = `${from}-${bundler}-${format}`;
              assert.equal(await run(process.execPath, [file, name], cluster.env), 'stored TASK_FINISHED 0');
            } finally {
              elsewhere.remove();
            }
          });
  });

  it("has the project's version", () => {
    const manifest = path.join(directory.path, 'node_modules/tepui-client/package.json');
    const versionOf = (file: string): unknown =>
      (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
    assert.equal(versionOf(manifest), versionOf('package.json'));
  });
});
