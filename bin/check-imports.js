'use strict';
// Holds the imports of lib against lib/modules.json: `node bin/check-imports.js [DIRECTORY]`.
const { readFileSync, readdirSync } = require('node:fs');
const path = require('node:path');

/** A relative path after `from`, `import`, `import(` or `require(`. */
const IMPORT = /\b(from|import|import\s*\(|require\s*\()\s*['"`](\.[^'"`]*)['"`]/g;

/**
 * A module may name only modules above it in the table, so the table cannot allow a cycle.
 * @param {Record<string, string[]>} table
 * @returns {string[]}
 */
function tableFaults(table) {
  const names = Object.keys(table);
  return names.flatMap((name, i) =>
    table[name]
      .filter((other) => !names.slice(0, i).includes(other))
      .map(
        (other) => `modules.json: ${name} may import only modules that are listed before it, not ${other}`,
      ),
  );
}

/**
 * @param {Record<string, string[]>} table
 * @param {string} file relative to lib
 * @param {string} text
 * @returns {string[]}
 */
function importFaults(table, file, text) {
  const [own] = file.split('/');
  if (!Object.hasOwn(table, own)) return [`${file}: add the module ${own} to modules.json`];
  return [...text.matchAll(IMPORT)].flatMap(({ 1: keyword, 2: specifier, index }) => {
    const target = path.posix.join(path.posix.dirname(file), specifier);
    const [other] = target.split('/');
    if (other === own) return [];
    const place = `${file}:${text.slice(0, index).split('\n').length}`;
    if (!table[own].includes(other))
      return [
        `${place}: ${own} may not import ${target}; its list in modules.json is [${table[own].join(', ')}]`,
      ];
    // These exist to load one program, and nothing else of its module.
    if (keyword !== 'from' || target.endsWith('/index.js')) return [];
    return [`${place}: import ${target} through an index.ts of ${other}`];
  });
}

const lib = process.argv[2] ?? path.join(__dirname, '..', 'lib');
const table = JSON.parse(readFileSync(path.join(lib, 'modules.json'), 'utf8'));
const faults = [
  ...tableFaults(table),
  ...readdirSync(lib, { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file))
    .sort()
    .flatMap((file) => importFaults(table, file, readFileSync(path.join(lib, file), 'utf8'))),
];
for (const fault of faults) console.error(fault);
process.exitCode = faults.length > 0 ? 1 : 0;
