'use strict';
// `npm run build`.
const { build, needCompiler } = require('./ensure-built.js');

needCompiler();
process.exitCode = build();
