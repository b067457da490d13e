'use strict';
// What the orchestrator's thread starts with: its bundle, or else the files that the bundle is made of.
const { isCurrent, orchestratorFile } = require('./manifest.js');

if (isCurrent()) require(orchestratorFile);
else void import('../../dist/lib/orchestrator/worker/main.js');
