// `npm test -- deploy`: packages, configuration management and cloud templates. Needs root on Debian 12.
const { common, filesUnder, share } = require('./options.cjs');

module.exports = { ...common, spec: share(filesUnder('deploy')), timeout: 1_800_000, slow: 120_000 };
