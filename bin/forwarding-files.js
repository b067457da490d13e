'use strict';
// An upgrade replaces the package's files while older processes keep running, and those processes start programs by path.
// The build therefore writes a file at each released path, which loads the program from its present place.
const { mkdirSync, readFileSync, writeFileSync } = require('node:fs');
const path = require('node:path');

/** From the released path to the present one, both below dist/lib. A row stays while a process of the previous release names it. */
const FORWARDED = {
  // A task supervisor of 0.6.0 or earlier starts these two for as long as it runs. They go with SUPERVISOR_EXPIRY in gates.ts.
  'agent/holder/main.js': 'agent/tasks/supervisor/main.js',
  'agent/holder/exec/main.js': 'agent/tasks/supervisor/exec/main.js',
};

/** @param {string} file */
function textOf(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}

/** @param {string} root the package's directory */
function writeForwardingFiles(root) {
  for (const [released, present] of Object.entries(FORWARDED)) {
    const file = path.join(root, 'dist', 'lib', released);
    const text = `import './${path.posix.relative(path.posix.dirname(released), present)}';\n`;
    // A process may be loading the file, so leave it alone if it is current.
    if (textOf(file) === text) continue;
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}

module.exports = { writeForwardingFiles };
