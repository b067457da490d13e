'use strict';
// glibc keeps freed memory unless it lies at the end of its heap. V8's compilers and ended threads leave much of that.

const INTERVAL_MS = 20_000;
/** Trimming holds up the event loop, for longer the more there is to return. */
const LARGEST_RESIDENT_BYTES = 512 * 2 ** 20;
/** A busier process would soon take the memory again. */
const QUIET_CORES = 0.1;

/** From now on, returns free memory to the kernel while this process is small and quiet. */
function trimMallocWhenQuiet() {
  if (process.platform !== 'linux') return;
  let trim;
  let before = process.cpuUsage();
  const timer = setInterval(() => {
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    if ((user + system) / 1000 > QUIET_CORES * INTERVAL_MS) return;
    try {
      if (process.memoryUsage.rss() > LARGEST_RESIDENT_BYTES) return;
      trim ??= require('koffi').load(null).func('int malloc_trim(size_t pad)');
      trim(0);
    } catch {
      // Other C libraries have no such function.
      if (trim === undefined) clearInterval(timer);
    }
  }, INTERVAL_MS).unref();
}

module.exports = { trimMallocWhenQuiet };
