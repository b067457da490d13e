// `npm test -- copies`: volumes with copies, on real btrfs. Needs root on Debian 12, and loop devices.
const { common, filesUnder, share } = require('./options.cjs');

module.exports = { ...common, spec: share(filesUnder('copies')), timeout: 600_000, slow: 120_000 };
