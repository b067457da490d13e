'use strict';
// The memory of an agent or a load balancer is taken from the host's tasks. Options in the environment would reach those, so V8 is set up from within.
const { subscribe } = require('node:diagnostics_channel');
const { setFlagsFromString } = require('node:v8');

const CALM_MS = 10_000;

function favourSize(isOn) {
  // The young generation stays small, where it would grow to 16 or 32 MiB.
  setFlagsFromString(`--semi-space-growth-factor=${isOn ? 1 : 2}`);
  // Buffers count towards the old generation's limit. With V8's own margin, every 20 MiB of them cause a full collection.
  setFlagsFromString(`--heap-growing-percent=${isOn ? 0 : 200}`);
}

/** Call it before the command's code is loaded. */
function keepHeapSmall() {
  favourSize(true);
  // With a small heap, collecting the garbage of many tasks, many log lines or a volume costs more than the work itself.
  let calm;
  subscribe('tepui:bulk-work', () => {
    clearTimeout(calm);
    favourSize(false);
    calm = setTimeout(() => favourSize(true), CALM_MS).unref();
  });
}

module.exports = { keepHeapSmall };
