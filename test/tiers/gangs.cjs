// `npm test -- gangs`: Open MPI, PyTorch, Ray and Dask on two agents with three masters. Needs root on Debian 12.
// Each test installs only its own program, so `--grep MPI` is cheap.
const { common, under } = require('./options.cjs');

module.exports = { ...common, spec: [under('gangs')], timeout: 1_800_000, slow: 600_000 };
