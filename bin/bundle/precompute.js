'use strict';
// Works out for the client commands what follows from the schemas alone. lib/base/precomputed.ts reads it.
const { readdirSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { serialize } = require('node:v8');
const { bundleFile, root } = require('./manifest.js');

/** For the top of each file of the bundle. An older Node may be unable to read what a newer one has serialized. */
const READER = `
const readPrecomputed = (name) => {
  try {
    return require('node:v8').deserialize(require('node:fs').readFileSync(__sourcePath(name + '.bin')));
  } catch {}
};`;

function schemaFiles() {
  const directory = path.join(root, 'protos');
  return readdirSync(directory, { recursive: true })
    .filter((file) => file.endsWith('.proto'))
    .map((file) => path.join(directory, file));
}

/** Returns the files that it wrote. */
function precompute() {
  const built = (file) => require(path.join(root, 'dist', 'lib', file));
  const { shapeOfKind } = built('spec/parse.js');
  const { methodLayouts } = built('wire/protos.js');
  const layoutsOf = ({ methods }) =>
    new Map(
      Object.values(methods)
        .flatMap((method) => methodLayouts(method.path))
        .map((one) => [one.fullName, one]),
    );
  const values = [
    ...['service', 'job', 'volume'].map((kind) => [`shape-${kind}`, shapeOfKind(kind)]),
    ...Object.values(built('wire/generated/services.js'))
      .filter(({ name }) => name.startsWith('tepui.v1.'))
      .map((service) => [service.name, layoutsOf(service)]),
  ];
  return values.map(([name, value]) => {
    const file = bundleFile('client', `${name}.bin`);
    writeFileSync(file, serialize(value));
    return file;
  });
}

module.exports = { READER, precompute, schemaFiles };
