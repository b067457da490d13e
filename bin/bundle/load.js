'use strict';
// Loads a bundle's files with V8's compiled code, which `require` of Node 20 does not take.
const { existsSync, openSync, readFileSync, renameSync, writeFileSync } = require('node:fs');
const Module = require('node:module');
const path = require('node:path');
const { Script } = require('node:vm');
const { bundleFile } = require('./manifest.js');

/**
 * Returns the exports of the entry, and `saveCompiled`, which stores the code of the files that were loaded without any.
 * V8 does without the compiled code if it was started with other flags.
 */
function loadBundle(bundle, { id, deferred = {} }) {
  const uncompiled = new Map();
  // An upgrade may replace the files long before a process needs a deferred one.
  const opened = new Map();
  const load = (file) => {
    if (require.cache[file] !== undefined) return require.cache[file].exports;
    // V8 compares only the length of the source, and compiled code fits one build of Node.
    const compiledFile = `${file}.${id}-${process.version}-${process.arch}.v8`;
    const cachedData = readIfPossible(compiledFile);
    const script = new Script(Module.wrap(readFileSync(opened.get(file) ?? file, 'utf8')), {
      filename: file,
      cachedData,
    });
    if (cachedData === undefined) uncompiled.set(compiledFile, script);
    const part = new Module(file);
    require.cache[file] = part;
    script.runInThisContext()(part.exports, requireInBundle, part, file, path.dirname(file));
    part.loaded = true;
    return part.exports;
  };
  const requireOutside = Module.createRequire(bundleFile(bundle));
  const requirePart = (name) => {
    const file = bundleFile(bundle, name);
    if (!Object.hasOwn(deferred, name)) return load(file);
    if (!opened.has(file)) opened.set(file, openSync(file));
    const getters = deferred[name].map((key) => [key, { enumerable: true, get: () => load(file)[key] }]);
    return Object.defineProperties({}, Object.fromEntries(getters));
  };
  const requireInBundle = Object.assign(
    (name) => (/^\.\/[^/]+\.cjs$/.test(name) ? requirePart(name) : requireOutside(name)),
    requireOutside,
  );
  const saveCompiled = () => {
    // A system package owns every file of its directory.
    if (uncompiled.size === 0 || existsSync(bundleFile(bundle, 'frozen'))) return;
    try {
      for (const [file, script] of uncompiled) {
        writeFileSync(`${file}.${process.pid}.v8`, script.createCachedData(), { mode: 0o644 });
        renameSync(`${file}.${process.pid}.v8`, file);
      }
    } catch {
      // An installation that this user may not write to starts without compiled code.
    }
  };
  return { exports: load(bundleFile(bundle)), saveCompiled };
}

function readIfPossible(file) {
  try {
    return readFileSync(file);
  } catch {
    return undefined;
  }
}

module.exports = { loadBundle };
