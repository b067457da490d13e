'use strict';
const { setFlagsFromString } = require('node:v8');

/**
 * Node 24 frees short-lived buffers only in full collections, so a transfer piles them up. With this flag, V8
 * collects the young generation after every 16 MiB of buffers. Other versions of V8 do not need the flag, or do not know it.
 */
function collectBuffersYoung() {
  if (process.versions.v8.startsWith('13.')) setFlagsFromString('--scavenger-max-new-space-capacity-mb=4');
}

module.exports = { collectBuffersYoung };
