'use strict';
// Builds lib/ui into static files in dist/lib/ui. The build runs this; it does nothing while the files are current.
const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const { gzipSync } = require('node:zlib');
const { root, stampOf } = require('./bundle/manifest.js');

const SOURCE = path.join(root, 'lib', 'ui');
const OUTPUT = path.join(root, 'dist', 'lib', 'ui');
const STAMP_FILE = path.join(root, 'dist', 'ui.stamp');
const FONT = '@fontsource-variable/inter/files/inter-latin-wght-normal.woff2';
const LIBRARIES = ['preact', '@tanstack/virtual-core', 'uplot', '@fontsource-variable/inter'];

/** @param {...string} parts */
const read = (...parts) => fs.readFileSync(path.join(...parts), 'utf8');
/** @param {string} file */
const installed = (file) => path.join(root, 'node_modules', file);

/** Changes whenever a source file, this script or a dependency does. */
function stamp() {
  const sources = fs.readdirSync(SOURCE, { recursive: true }).map((file) => path.join(SOURCE, file));
  return [...sources, __filename, path.join(root, 'package.json')].map(stampOf).join('\n');
}

async function script() {
  const { build } = await import('rolldown');
  const { output } = await build({
    input: path.join(SOURCE, 'main.tsx'),
    platform: 'browser',
    tsconfig: false,
    transform: {
      target: 'es2022',
      jsx: { runtime: 'automatic', importSource: 'preact' },
      define: { 'process.env.NODE_ENV': '"production"' },
    },
    write: false,
    // One file: the master that served the page may be dead by the time a second one is needed.
    output: { format: 'iife', minify: true, codeSplitting: false, comments: false },
  });
  return output[0].code;
}

/** @param {string} fontName */
function styles(fontName) {
  const own = fs.readdirSync(path.join(SOURCE, 'styles')).sort();
  const sheets = [
    read(installed('uplot/dist/uPlot.min.css')),
    ...own.map((file) => read(SOURCE, 'styles', file)),
  ];
  return sheets.join('\n').replace('inter.woff2', fontName);
}

/** @param {string} name @param {string | Uint8Array} content */
function write(name, content) {
  fs.writeFileSync(path.join(OUTPUT, name), content);
  if (/\.(js|css)$/.test(name))
    fs.writeFileSync(path.join(OUTPUT, `${name}.gz`), gzipSync(content, { level: 9 }));
}

/** Names the file after its content, so that browsers may cache it for good. @param {string} name @param {string | Uint8Array} content */
function asset(name, content) {
  const hashed = name.replace('.', `-${createHash('sha256').update(content).digest('hex').slice(0, 10)}.`);
  write(hashed, content);
  return hashed;
}

async function buildUi() {
  const now = stamp();
  const page = path.join(OUTPUT, 'index.html');
  if (fs.existsSync(page) && fs.existsSync(STAMP_FILE) && read(STAMP_FILE) === now) return;
  const code = await script();
  fs.rmSync(OUTPUT, { recursive: true, force: true });
  fs.mkdirSync(OUTPUT, { recursive: true });
  const assets = {
    'app.js': asset('app.js', code),
    'app.css': asset('app.css', styles(asset('inter.woff2', fs.readFileSync(installed(FONT))))),
    'icon.svg': asset('icon.svg', read(SOURCE, 'icon.svg')),
  };
  write(
    'licenses.txt',
    LIBRARIES.map((name) => `${name}\n\n${read(installed(name), 'LICENSE')}`).join('\n\n'),
  );
  write(
    'index.html',
    read(SOURCE, 'index.html').replaceAll(/(?<="ui\/)[^"]+/g, (name) => assets[name]),
  );
  fs.writeFileSync(STAMP_FILE, now);
}

buildUi().catch((error) => {
  console.error(`tepui: the web UI was not built: ${error.message}`);
  process.exitCode = 1;
});
