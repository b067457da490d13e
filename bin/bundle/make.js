'use strict';
// Puts the thousand files of a master into one, with V8's compiled code beside it; other commands use it too. The build runs this in a process of its own.
const { readFileSync, rmSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { pathToFileURL } = require('node:url');
const { loadBundle } = require('./load.js');
const {
  codeFile,
  compiledFile,
  folder,
  orchestratorFile,
  parserFile,
  root,
  stampOf,
  writeManifest,
} = require('./manifest.js');

/** Code finds schemas and programs beside itself: it is told where it came from. */
function placed(code, file) {
  return code
    .replaceAll('import.meta.url', () => JSON.stringify(pathToFileURL(file).href))
    .replaceAll(/\b__dirname\b/g, () => JSON.stringify(path.dirname(file)));
}

async function make() {
  const { build } = await import('rolldown');
  const sources = [];
  const note = (file) => sources.push([file, stampOf(file)]);
  const load = (file) => {
    if (!path.isAbsolute(file)) return null;
    note(file);
    return file.endsWith('js') ? placed(readFileSync(file, 'utf8'), file) : null;
  };
  rmSync(folder, { recursive: true, force: true });
  const common = {
    platform: 'node',
    // It has native code.
    external: ['classic-level'],
    preserveEntrySignatures: 'allow-extension',
    plugins: [{ name: 'sources', load }],
    checks: { eval: false, ineffectiveDynamicImport: false, pluginTimings: false },
  };
  const output = { format: 'cjs', strict: true, comments: false };
  await build({
    ...common,
    input: path.join(root, 'dist', 'lib', 'main', 'master-main.js'),
    output: { ...output, dir: folder, entryFileNames: path.basename(codeFile), chunkFileNames: '[name].cjs' },
  });
  // Threads start while a client or a new leader waits, and use little of the modules that they import.
  for (const [input, file] of [
    ['orchestrator/worker/main.js', orchestratorFile],
    ['node/parser-main.js', parserFile],
  ]) {
    await build({
      ...common,
      input: path.join(root, 'dist', 'lib', input),
      treeshake: {
        moduleSideEffects: (id) => id.includes(`${path.sep}node_modules${path.sep}`) && undefined,
      },
      output: { ...output, file, codeSplitting: false },
    });
  }
  // After it has run: V8 compiles a function when it is first called.
  writeFileSync(compiledFile, loadBundle(undefined).script.createCachedData());
  for (const file of [__filename, codeFile, compiledFile, orchestratorFile, parserFile]) note(file);
  writeManifest(sources);
}

make().catch((error) => {
  console.error(`tepui: commands will start without a bundle, which takes them longer: ${error.message}`);
});
