'use strict';
// The memory of an agent or a load balancer is taken from the host's tasks. Options in the environment would reach those, so V8 is set up from within.
const { setFlagsFromString } = require('node:v8');

/** Long enough for the start, whose parsers run hot once and never again. */
const START_MS = 5000;

/** Call it before the command's code is loaded. */
function keepHeapSmall() {
  // The young generation stays at 2 MiB, where it would grow to 16 or 32.
  setFlagsFromString('--semi-space-growth-factor=1');
  setFlagsFromString('--optimize-for-size');
  // Baseline code is several times the size of its bytecode, and V8 never discards it.
  setFlagsFromString('--no-sparkplug');
  // The optimising compiler's threads never return the 5 MiB that they would use meanwhile.
  setFlagsFromString('--no-opt');
  setTimeout(() => setFlagsFromString('--opt'), START_MS).unref();
}

module.exports = { keepHeapSmall };
