'use strict';
// What the parser thread starts with: its bundle, or else the files that the bundle is made of.
const { isCurrent, parserFile } = require('./manifest.js');

if (isCurrent()) require(parserFile);
else void import('../../dist/lib/node/parser-main.js');
