'use strict';
const { readFileSync } = require('node:fs');
const Module = require('node:module');
const { Script } = require('node:vm');
const { codeFile } = require('./manifest.js');

/**
 * As `require` of the bundle, which in Node 20 takes no `compiled` code. V8 does without it if it was started with other flags.
 * Returns the exports, and the script.
 */
function loadBundle(compiled) {
  const script = new Script(Module.wrap(readFileSync(codeFile, 'utf8')), {
    filename: codeFile,
    cachedData: compiled,
  });
  const bundle = new Module(codeFile);
  // The parts that are read only when needed ask for this one.
  require.cache[codeFile] = bundle;
  script.runInThisContext()(bundle.exports, Module.createRequire(codeFile), bundle);
  bundle.loaded = true;
  return { exports: bundle.exports, script };
}

module.exports = { loadBundle };
